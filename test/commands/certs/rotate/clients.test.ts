import { expect, it } from 'vitest';
import { namespacesWithOldCa } from '../../../../source/commands/certs/rotate/clients';
import { FakeHost } from '../../../support/fake-host';
import { MASTERS } from '../../install/etcd-host';

it('a list of pods that does not arrive is not taken for an empty one', async () => {
  const empty = { status: 200, headers: {}, roundTripMs: 1, body: '{"items":[]}' };
  expect(await namespacesWithOldCa(new FakeHost().respond(/pods/, empty), MASTERS[0])).toEqual([]);
  const silent = new FakeHost().respond(/pods/, { error: 'no answer in 70 s' });
  expect(await namespacesWithOldCa(silent, MASTERS[0])).toBeUndefined();
});
