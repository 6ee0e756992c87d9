import { beforeAll, expect, it, vi } from 'vitest';
import { renewCertificates } from '../../../source/commands/certs/renew/start';
import { LEASE_NAME } from '../../../source/steps/shared/lease-object';
import type { ProcessContext } from '../../../source/run/process-context';
import type { Installed } from '../readd/installed';
import { given } from '../../run/ports';
import { certified } from './certified';
import { RenewHost } from './renew-host';

const args = { ...given, command: 'certs renew' };
const context = { root: true, print: vi.fn() } as Partial<ProcessContext> as ProcessContext;
const start = () => Promise.reject(new Error('the checks begin'));
let young: Installed;

beforeAll(async () => {
  // Certificates from the last second count as renewed.
  young = await certified({ age: 1 });
}, 120_000);

it('while another master has the lease, certs renew succeeds only if nothing is to be renewed', async () => {
  let version = 0;
  const host = new RenewHost(young).respond(new RegExp(`/${LEASE_NAME}$`), () => {
    version += 1;
    const lease = { metadata: { resourceVersion: String(version) }, spec: { holderIdentity: 'master2' } };
    return { status: 200, headers: {}, body: JSON.stringify(lease), roundTripMs: 1 };
  });
  expect(await renewCertificates(args, context, { start }, host)).toBe(0);
  await expect(renewCertificates({ ...args, all: true }, context, { start }, host)).rejects.toThrow(
    'the checks begin',
  );
});
