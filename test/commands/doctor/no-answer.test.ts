import { expect, it } from 'vitest';
import { examineCluster } from '../../../source/commands/doctor';
import { SNAPSHOTS } from '../../../source/hosts/paths';
import { examine } from '../../../source/diagnosis/examine';
import { certified } from '../certs/certified';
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

it('doctor cannot tell whether snapshots are missing without the nodes, which give the age of the cluster', async () => {
  const host = new DoctorHost(await certified({ age: 0 }));
  for (const name of (await host.list(SNAPSHOTS)) ?? []) host.drop(`${SNAPSHOTS}/${name}`);
  host.respond(/\/api\/v1\/nodes$/, { error: 'no answer within 8 s' });
  const { notExamined } = await examineCluster(host);
  expect(notExamined.map(({ examination }) => examination)).toContain('snapshots');
}, 120_000);

it('doctor reports a runtime that hangs together with systemd, and nothing about the units', async () => {
  const host = new DoctorHost(await certified({ age: 0 }));
  const services = async () => {
    const { findings, notExamined } = await examineCluster(host);
    return [...findings, ...notExamined].filter(({ examination }) => examination === 'services');
  };
  host.answer(/^systemctl /, { code: 124 });
  expect(await services()).toMatchObject([{ reason: 'systemctl does not answer on master1.' }]);
  host.answer(/^docker /, { code: 124 });
  expect(await services()).toMatchObject([{ code: 'runtime-down' }]);
}, 120_000);

it.each([
  ['healthcheck-client.key', 'etcd-certificate', /^this host's certificates/],
  ['ca.crt', 'etcd-certificate', /^this host's certificates/],
  // This host can ask the members, so their silence is real.
  ['server.key', 'etcd-quorum-lost', /^the error$/],
])(
  'if no member answers and %s is damaged, doctor reports %s, and advises no restore',
  async (name, code, row) => {
    const host = new DoctorHost(await certified({ age: 0 }));
    host.put(`/etc/kubernetes/pki/etcd/${name}`, '\0');
    host.respond(/:23(?:79|80|81)\//, { error: 'the error' });
    host
      .answer('ip -4 -o addr show', '')
      .put('/var/lib/etcd/member/wal/0000000000000000-0000000000000000.wal', '');
    const found = (await examineCluster(host)).findings.find(({ examination }) => examination === 'members');
    expect.soft(found?.code).toBe(code);
    expect(found?.message).toMatch(/^This host cannot tell whether etcd works/);
    expect(found?.fix).not.toContain('restore');
    expect((await examine(host))?.members.map(({ detail }) => detail)).toEqual(
      Array(3).fill(expect.stringMatching(row)),
    );
  },
  120_000,
);
