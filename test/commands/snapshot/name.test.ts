import { expect, it } from 'vitest';
import { newName } from '../../../source/commands/snapshot/name';
import { ownSnapshots } from '../../../source/steps/teardown/clear';
import { REFUSED } from '../../support/http-answer';
import { SnapshotHost } from './snapshot-host';

const HERE = { hostname: 'master1', address: '10.0.0.1' };
const NOW = new Date('2026-01-01T00:00:00Z');

it("names a snapshot with the cluster's UID, and differently from one of the same second", async () => {
  const host = new SnapshotHost();
  const first = await newName(host, HERE, NOW);
  expect([first, await newName(host.withSnapshot(first), HERE, NOW)]).toEqual([
    '20260101T000000Z-0a1b2c3d4e5f-saved',
    '20260101T000000Z-2-0a1b2c3d4e5f-saved',
  ]);
});

it('names a snapshot without the API', async () => {
  expect(await newName(new SnapshotHost().respond(/6443/, REFUSED), HERE, NOW)).toBe(
    '20260101T000000Z-saved',
  );
});

it('lets `reset` recognize the names with and without a UID', () => {
  const files = (...names: readonly string[]) => names.map(name => `20260101T000000Z-${name}.json`);
  const own = files(
    'saved',
    '2-0a1b2c3d4e5f-saved',
    'scheduled-k8s-api-7',
    'scheduled-k8s-api-7-0a1b2c3d4e5f',
  );
  expect(ownSnapshots([...own, ...files('scheduled-k8s-api-8-0a1b2c3d4e5f', 'my-saved')], '7')).toEqual(own);
});
