import { expect, it } from 'vitest';
import { examineCluster } from '../../../source/commands/doctor';
import { SNAPSHOTS } from '../../../source/hosts/paths';
import { certified } from '../renew/certified';
import { DoctorHost } from './doctor-host';

it('doctor does not call the API silent if only the list of nodes is too slow', async () => {
  const host = new DoctorHost(await certified({ age: 0 }));
  host.respond(/\/api\/v1\/nodes$/, { error: 'no answer within 8 s' });
  const { findings, notExamined, verdict } = await examineCluster(host);
  expect(findings.filter(({ level }) => level !== 'ok')).toEqual([]);
  expect(notExamined.map(({ examination }) => examination)).toEqual(
    expect.arrayContaining(['nodes', 'pods', 'versions']),
  );
  expect(verdict).not.toBe('ok');
}, 120_000);

it('doctor advises no restore if a damaged key keeps it from reaching etcd', async () => {
  const host = new DoctorHost(await certified({ age: 0 }));
  host.put('/etc/kubernetes/pki/etcd/healthcheck-client.key', '\0');
  host.respond(/:23(?:79|80|81)\//, { error: 'PEM routines:get_name:no start line' });
  const found = (await examineCluster(host)).findings.find(({ examination }) => examination === 'members');
  expect(found?.message).toMatch(/^This host cannot tell whether etcd works/);
  expect(found?.fix).not.toContain('restore');
}, 120_000);

it('doctor cannot tell whether snapshots are missing without the nodes, which give the age of the cluster', async () => {
  const host = new DoctorHost(await certified({ age: 0 }));
  for (const name of (await host.list(SNAPSHOTS)) ?? []) host.drop(`${SNAPSHOTS}/${name}`);
  host.respond(/\/api\/v1\/nodes$/, { error: 'no answer within 8 s' });
  const { notExamined } = await examineCluster(host);
  expect(notExamined.map(({ examination }) => examination)).toContain('snapshots');
}, 120_000);
