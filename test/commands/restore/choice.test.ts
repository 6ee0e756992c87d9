import { expect, it, vi } from 'vitest';
import { restore } from '../../../source/commands/restore';
import { FakeHost } from '../../support/fake-host';

const found = vi.hoisted(() => ({ role: {}, healthy: false }));

vi.mock('../../../source/hosts/local', () => ({
  LocalHost: function () {
    return new FakeHost().answer(/^readlink/, { code: 1 });
  },
}));
vi.mock('../../../source/cluster/record/role', () => ({ readRole: () => found.role }));
vi.mock('../../../source/cluster/record/record', () => ({
  recordOf: () => ({ here: { hostname: 'master1' } }),
}));
vi.mock('../../../source/snapshots/live-peers', () => ({ findLivePeers: () => found }));

const HOSTS = {
  'a new host': { role: { kind: 'prepared', maker: 'unknown' }, healthy: false },
  'a master with a quorum': { role: { kind: 'master', maker: 'ours' }, healthy: true },
  'a master without a quorum': { role: { kind: 'master', maker: 'ours' }, healthy: false },
};

/** The arguments of the run that `snapshot restore` starts. */
function started(host: keyof typeof HOSTS, flags: object) {
  Object.assign(found, HOSTS[host]);
  const context = { root: true, workingDirectory: '/root' };
  const table = { start: (args: unknown) => args };
  return restore({ command: 'snapshot restore', ...flags } as never, context as never, table as never);
}

const words = ['etcd.db'];
const snapshot = '/root/etcd.db';

it.each([
  ['a master without a quorum', {}, { command: 'readd-member' }],
  ['a master without a quorum', { words }, { command: 'readd-member', snapshot }],
  ['a new host', { words }, { command: 'snapshot restore', snapshot }],
  [
    'a master with a quorum',
    { words, rollBackData: true },
    { command: 'snapshot restore', snapshot, rollBackData: true },
  ],
] as const)('snapshot restore on %s with %j starts %j', async (host, flags, run) => {
  expect(await started(host, flags)).toEqual(run);
});

it.each([
  ['a new host', {}, 'no-cluster'],
  ['a master with a quorum', { words }, 'quorum-not-lost'],
  ['a master with a quorum', { rollBackData: true }, 'no-snapshot'],
] as const)('snapshot restore on %s with %j fails with %s', async (host, flags, code) => {
  await expect(started(host, flags)).rejects.toMatchObject({ report: { code } });
});
