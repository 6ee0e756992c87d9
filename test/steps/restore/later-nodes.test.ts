import { beforeAll, expect, it } from 'vitest';
import { laterNodes } from '../../../source/steps/restore/later-nodes';
import { recorded, recordOf } from '../../diagnosis/recorded';
import { FakeHost } from '../../support/fake-host';

beforeAll(recorded);

it('says that later nodes were not checked if the API does not answer', async () => {
  const host = new FakeHost().respond(/:6443\//, { error: 'connect ECONNREFUSED' });
  const source = { id: '/a.db', revision: 5, time: '2026-01-01T00:00:00Z', loss: '' };
  expect(JSON.stringify(await laterNodes(host, recordOf(3), source))).toMatch(
    /which nodes joined .* the API does not answer/,
  );
});
