import { beforeAll, expect, it, vi } from 'vitest';
import { doctor } from '../../../source/commands/doctor';
import type { ProcessContext } from '../../../source/run/process-context';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { given } from '../../run/ports';
import { DoctorHost } from './doctor-host';
import { doctorRequest } from '../../../source/commands/requests';

const args = { ...given, command: 'doctor', metrics: '/srv/cluster.prom' };
const contextOf = (print: ProcessContext['print']) => ({ root: true, print }) as ProcessContext;
let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

it('doctor writes its metrics, except with --plan', async () => {
  const host = new DoctorHost(made);
  await doctor(doctorRequest({ ...args, planOnly: true }), contextOf(vi.fn()), host);
  expect(host.changes).toEqual([]);
  await doctor(doctorRequest(args), contextOf(vi.fn()), host);
  expect(host.text(args.metrics)).toContain('kube_el7_install_problems');
});

it('doctor prints its report even if a full disk refuses the metrics', async () => {
  const host = new DoctorHost(made);
  host.write = () => Promise.reject(new Error('ENOSPC'));
  const print = vi.fn();
  await expect(doctor(doctorRequest(args), contextOf(print), host)).rejects.toThrow('ENOSPC');
  expect(print).toHaveBeenCalledWith(expect.stringContaining('etcd members'));
});
