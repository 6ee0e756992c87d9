import { expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { restoreSafety } from '../../../source/steps/restore/begin';
import { SNAPSHOTS } from '../../../source/hosts/paths';
import { apply } from '../../support/apply';
import { installed } from '../readd/installed';
import { SNAPSHOT } from '../../steps/restore/restore-host';
import { threeOf } from './three';

const [FIRST, SECOND] = ['20200102T030405Z', '20200102T040405Z'];
const CUT_OFF = `${FIRST}-before-restore.db`;

it.each([
  ['is removed by the next attempt', SNAPSHOT, []],
  ['stays if it is the source of the next attempt', `${SNAPSHOTS}/${CUT_OFF}`, [CUT_OFF]],
])('a snapshot of the present data that was cut off %s', async (_, source, left) => {
  const host = threeOf(await installed());
  const record = await recordOf(host);
  const safety = (id: string) => [restoreSafety(record, { id, source, revision: 1, known: 1, own: '' })];
  const killed = apply(safety(FIRST), host, change => {
    if (change.kind === 'run' && change.title.startsWith('Verify')) throw new Error('killed');
  });
  await expect(killed).rejects.toThrow('killed');
  host.put(`${SNAPSHOTS}/${CUT_OFF}.part`, '');
  await apply(safety(SECOND), host);
  expect((await host.list(SNAPSHOTS))?.filter(name => name.startsWith('2020')).sort()).toEqual([
    ...left,
    ...['db', 'json'].map(end => `${SECOND}-before-restore.${end}`),
  ]);
});
