import { describe, expect, it } from 'vitest';
import { ask } from '../../../source/engine/condition';
import { listCondition } from '../../../source/kubernetes/api/api';
import { clusterPodRuns } from '../../../source/kubernetes/etcd/swap';
import { FakeHost } from '../../support/fake-host';
import { nodeReady } from '../../../source/kubernetes/masters/node';

const ACCESS = { address: '10.0.0.1', caFile: 'ca', certFile: 'cert', keyFile: 'key' };

function answering(body: object, status = 200): FakeHost {
  return new FakeHost().respond(/^https:\/\/10\.0\.0\.1:6443\//, {
    ...{ status, headers: {}, roundTripMs: 1 },
    body: JSON.stringify(body),
  });
}

describe('a condition on an API list', () => {
  const anything = listCondition(
    'there is one',
    ACCESS,
    { path: '/apis/x/things', query: { fieldSelector: 'a=b,c!=d' } },
    items => (items.length === 0 ? 'there is none' : undefined),
  );

  it('lists the objects, then watches from that revision with the client certificate', async () => {
    const host = answering({ metadata: { resourceVersion: '42' }, items: [] });
    const unmet = await ask(host, anything, 1000);
    const base = 'https://10.0.0.1:6443/apis/x/things?fieldSelector=a%3Db%2Cc!%3Dd';
    expect(host.calls.map(({ what }) => what)).toEqual([`GET ${base}`]);
    expect(unmet).toMatchObject({
      error: 'there is none',
      next: {
        request: {
          ...{ caFile: 'ca', certFile: 'cert', keyFile: 'key', firstLine: true },
          url: `${base}&watch=1&resourceVersion=42&timeoutSeconds=10`,
        },
      },
    });
  });

  it('is checked again after an object event, but not after an error or an empty line', async () => {
    const unmet = await ask(answering({ metadata: { resourceVersion: '1' }, items: [] }), anything, 1000);
    const pattern = new RegExp(unmet?.next?.matches ?? '^$');
    const events = [
      '{"type":"ADDED","object":{}}',
      '{"type":"MODIFIED","object":{}}',
      '{"type":"DELETED","object":{}}',
      '{"type":"ERROR","object":{"kind":"Status","code":410,"reason":"Expired"}}',
      '{"kind":"Status","status":"Failure"}',
      '',
    ];
    expect(events.map(event => pattern.test(event))).toEqual([true, true, true, false, false, false]);
  });

  it('is not watched without a revision, is met if nothing is missing, and reports errors', async () => {
    expect(await ask(answering({ items: [] }), anything, 1000)).toEqual({
      error: 'there is none',
      length: 12,
    });
    expect(
      await ask(answering({ metadata: { resourceVersion: '1' }, items: [1] }), anything, 1000),
    ).toBeUndefined();
    const refused = answering({ kind: 'Status', message: 'etcd is away' }, 500);
    expect(await ask(refused, anything, 1000)).toEqual({ error: 'HTTP 500: etcd is away' });
  });
});

describe('the condition that a node is Ready is met', () => {
  const node = (name: string, status?: string) => ({
    metadata: { name },
    status: status === undefined ? {} : { conditions: [{ type: 'Ready', status, message: 'no network' }] },
  });

  it.each([
    ['where its condition says so', [node('a', 'True')], undefined],
    ['not where it says that it is not', [node('a', 'False')], 'no network'],
    [
      'not where its kubelet is silent',
      [node('a', 'Unknown')],
      expect.stringMatching(/^a has joined, but has not reported/) as string,
    ],
    ['not before it has said anything', [node('a')], 'it has not reported it yet'],
    ['not before it is there', [], 'there is no such node yet'],
    ['not where another one is', [node('b', 'True')], 'there is no such node yet'],
  ])('%s', async (_, items, error) => {
    const host = answering({ items });
    expect((await ask(host, nodeReady(ACCESS, 'a'), 1000))?.error).toEqual(error);
    expect(host.calls[0]?.what).toMatch(/\/api\/v1\/nodes\?fieldSelector=metadata\.name%3Da$/);
  });
});

describe("the condition that etcd's cluster pod runs is met", () => {
  const pod = (name: string, phase = 'Running') => ({ metadata: { name }, status: { phase } });
  const own = 'etcd-cluster-a';

  it.each([
    ['by itself', [pod(own)], true],
    ['beside the init pod, which is listed still', [pod('etcd-init-a'), pod(own)], true],
    ['not while it is made', [pod(own, 'Pending')], false],
    ['not where the init pod does', [pod('etcd-init-a')], false],
    ['not where that of another master is listed', [pod('etcd-cluster-ab')], false],
    ['not where nothing is listed', [], false],
  ])('%s', async (_, items, runs) => {
    const question = clusterPodRuns(ACCESS, { hostname: 'a', address: '10.0.0.2' });
    expect((await ask(answering({ items }), question, 1000)) === undefined).toBe(runs);
  });

  it('or else lists the etcd pods of that master with their phases', async () => {
    const host = answering({ items: [pod('etcd-init-a'), pod(own, 'Pending')] });
    const unmet = await ask(host, clusterPodRuns(ACCESS, { hostname: 'a', address: '10.0.0.2' }), 1000);
    expect(unmet?.error).toBe('etcd-init-a Running, etcd-cluster-a Pending');
    expect(host.calls[0]?.what).toMatch(
      /kube-system\/pods\?labelSelector=component%3Detcd&fieldSelector=spec\.nodeName%3Da$/,
    );
  });
});
