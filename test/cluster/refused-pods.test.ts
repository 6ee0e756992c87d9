import { expect, it } from 'vitest';
import { withRefusals } from '../../source/cluster/refused-pods';
import { FakeHost } from '../support/fake-host';

const JOB = 'kube-el7-install-swap-master2';
const REASON = `pods "${JOB}-" is forbidden: failed quota: site: must specify cpu`;
const TIMEOUT = { code: 'timed-out', message: 'Timed out.' } as const;

function explained({ name = JOB, uid = '1', podAt = '', spec = {}, reason = REASON }) {
  const answer = (body: object) => ({ status: 200, headers: {}, roundTripMs: 1, body: JSON.stringify(body) });
  const event = (message: string, time: string) => ({
    involvedObject: { kind: 'Job', namespace: 'kube-system', name, uid: '1' },
    message: `Error creating: ${message}`,
    lastTimestamp: `2026-12-29T${time}:00Z`,
  });
  const pod = { metadata: { ownerReferences: [{ name }], creationTimestamp: `2026-12-29T${podAt}:00Z` } };
  const host = new FakeHost()
    .respond(/kube-flannel\/events/, answer({ items: [] }))
    .respond(
      /kube-system\/events/,
      answer({ items: [event(reason, '12:05'), event(`${reason}, earlier`, '12:00')] }),
    )
    .respond(/batch\/v1\/namespaces\/kube-system\/jobs\//, answer({ metadata: { uid }, spec }))
    .respond(/\/pods$/, answer({ items: podAt === '' ? [] : [pod] }));
  return withRefusals(host, { own: { hostname: 'master1', address: '10.0.0.1' } }, TIMEOUT);
}

it.each([{}, { podAt: '12:01' }])('a timeout shows the latest refusal of a pod: %j', async cluster => {
  const { message, seen } = await explained(cluster);
  expect(message).toContain(`the Job kube-system/${JOB}`);
  expect(seen).toEqual([REASON]);
});

it.each([
  ['a pod was admitted since', { podAt: '12:06' }],
  ['it was of an earlier Job with that name', { uid: '2' }],
  ['the workload wants no pods any more', { spec: { replicas: 0 } }],
  ['the apiserver was only down', { reason: 'connection refused' }],
  ["the workload is the site's", { name: 'backup' }],
])('a timeout shows no refusal if %s', async (_, cluster) => {
  expect(await explained(cluster)).toEqual(TIMEOUT);
});
