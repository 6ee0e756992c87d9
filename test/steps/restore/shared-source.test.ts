import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { snapshotProgramText } from '../../../source/cluster/etcd/etcdctl';
import { restoreStages } from '../../../source/steps/restore/stages';
import { giveUpStages } from '../../../source/steps/restore/give-up';
import { ETCD_MEMBER } from '../../../source/hosts/paths';
import { recorded, recordOf } from '../../diagnosis/recorded';
import { apply, RestoreHost, SNAPSHOT, withSnapshot } from './restore-host';

const nameOf = (day: number): string => `2026110${day}T000000Z-scheduled-lab-c1-0a1b2c3d4e5f`;

let root: string;
let shared: string;

beforeAll(recorded);
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'shared-source-'));
  shared = join(root, 'shared');
  mkdirSync(shared);
});
afterEach(() => {
  rmSync(root, { recursive: true });
});

/** Another master's schedule copies a snapshot to the shared directory, and keeps one. */
function schedule(day: number): string {
  const from = join(root, nameOf(day));
  writeFileSync(`${from}.db`, 'revision 500');
  writeFileSync(`${from}.json`, '{"hash":7,"revision":500}');
  // A disk with room, whatever this one has.
  writeFileSync(join(root, 'df'), '#!/bin/sh\necho "disk 9000 0 9000 0% /"\n', { mode: 0o755 });
  const PATH = `${root}:${process.env['PATH'] ?? ''}`;
  execFileSync('sh', ['-c', snapshotProgramText(), 'sh', 'copy', shared, from], {
    env: { PATH, ROOT: root, KEEP: '1' },
  });
  return join(shared, `${nameOf(day)}.db`);
}

it.each(['finished', 'aborted'])(
  "another master's schedule keeps the source of a restore until that is %s",
  async end => {
    const source = schedule(1);
    const host = new RestoreHost(recordOf(3))
      .put(source, 'revision 500')
      .answer(/\.restoring/, ({ file, args }) => ({ code: spawnSync(file, args).status ?? 1 }));
    const attempt = { id: '20261125T181553Z', source, revision: 500, known: 900, own: ETCD_MEMBER };
    const stages = restoreStages(host.record, { id: source }, { attempt });
    await apply(stages.slice(0, 1), host);
    schedule(2);
    expect(existsSync(source)).toBe(true);
    await apply(end === 'finished' ? stages : giveUpStages(host.record, attempt), host);
    schedule(3);
    expect(readdirSync(shared).filter(name => !name.startsWith(nameOf(3)))).toEqual([]);
  },
);

it('the source of an interrupted restore is released when another one is chosen', async () => {
  const source = schedule(1);
  const host = withSnapshot(new RestoreHost(recordOf(3)))
    .put(source, 'revision 500')
    .answer(/\.restoring/, ({ file, args }) => ({ code: spawnSync(file, args).status ?? 1 }));
  const first = { id: '20261125T181553Z', source, revision: 500, known: 900, own: ETCD_MEMBER };
  await apply(restoreStages(host.record, { id: source }, { attempt: first }).slice(0, 1), host);
  const attempt = { ...first, id: '20261125T191553Z', source: SNAPSHOT };
  await apply(restoreStages(host.record, { id: SNAPSHOT }, { attempt }).slice(0, 1), host);
  expect(readdirSync(shared).sort()).toEqual(['db', 'json', 'sha256'].map(end => `${nameOf(1)}.${end}`));
});
