import { beforeAll, expect, it } from 'vitest';
import { restore } from '../../../source/commands/restore';
import { FakeHost } from '../../support/fake-host';
import { installed, type Installed } from '../readd/installed';
import { threeOf } from './three';

let made: Installed;

beforeAll(async () => {
  made = await installed();
});

const HOSTS = {
  'a new host': () => new FakeHost(),
  'a master with a quorum': () => threeOf(made),
  'a master without a quorum': () => threeOf(made).respond(/\/health$/, { error: 'ECONNREFUSED' }),
};

/** The arguments of the run that `snapshot restore` starts. */
function started(name: keyof typeof HOSTS, flags: object) {
  const host = HOSTS[name]().answer(/^readlink/, { code: 1 });
  const context = { root: true, workingDirectory: '/root' };
  const table = { start: (args: unknown) => args };
  return restore({ command: 'snapshot restore', ...flags } as never, context as never, table as never, host);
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
