import { expect, it } from 'vitest';
import { changesOn, describe } from '../../source/changes';
import type { PerformableChange } from '../../source/engine/change';
import type { Secret } from '../../source/engine/secret';
import { FakeHost } from '../support/fake-host';

const url = 'https://10.0.0.1:6443/api/v1/namespaces/n/secrets/s';
const change: PerformableChange = {
  ...{ kind: 'merge', title: 'Store it', request: { url } },
  content: {
    template: '{"data":{"key":"{{key}}"}}',
    files: { key: { path: '/key', encoding: 'base64', secret: true } },
  },
};
const value = Buffer.from('a key').toString('base64');

async function perform(host: FakeHost) {
  const messages: string[] = [];
  const secrets: Secret[] = [];
  await changesOn(host).perform(change, {
    output: (_, line) => messages.push(line),
    note: line => messages.push(line),
    secret: secret => secrets.push(secret),
  });
  return { told: messages, secrets };
}

it('a merge sends the content of secret files, and never shows it', async () => {
  const taken: object[] = [];
  const host = new FakeHost({ '/key': 'a key' }).accept((_, patch) => void taken.push(patch));
  const { told, secrets } = await perform(host);
  expect(taken).toEqual([{ data: { key: value } }]);
  expect(secrets.map(secret => secret.reveal())).toEqual([value]);
  expect(JSON.stringify([told, describe(change)])).not.toContain(value);
  expect(describe(change).detail).toEqual([`PATCH ${url}`, '{"data":{"key":"[secret]"}}']);
});

it('a merge fails with the error message of the API', async () => {
  const body = '{"kind":"Status","message":"etcdserver: request timed out"}';
  const refusal = { status: 500, headers: {}, body, roundTripMs: 1 };
  const host = new FakeHost({ '/key': 'a key' }).accept(() => refusal);
  await expect(perform(host)).rejects.toMatchObject({
    report: {
      code: 'object-not-stored',
      message: 'Store it: HTTP 500: etcdserver: request timed out.',
    },
  });
});
