import { expect, it } from 'vitest';
import { policyRefusal, withRefusals } from '../../../source/cluster/causes/refused-pods';
import { APISERVER_MANIFEST } from '../../../source/hosts/paths';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { podText } from '../../support/pod-text';

const JOB = 'kube-el7-install-swap-master2';
const REASON = `pods "${JOB}-" is forbidden: failed quota: site: must specify cpu`;
const TIMEOUT = { code: 'timed-out', message: 'Timed out.' } as const;

const OWN = { own: { hostname: 'master1', address: '10.0.0.1' } };

function refusing({ name = JOB, uid = '1', podAt = '', spec = {}, reason = REASON }) {
  const event = (message: string, time: string) => ({
    involvedObject: { kind: 'Job', namespace: 'kube-system', name, uid: '1' },
    message: `Error creating: ${message}`,
    lastTimestamp: `2026-12-29T${time}:00Z`,
  });
  const pod = { metadata: { ownerReferences: [{ name }], creationTimestamp: `2026-12-29T${podAt}:00Z` } };
  return new FakeHost()
    .answer(/^journalctl /, '')
    .respond(/kube-flannel\/events/, answer({ items: [] }))
    .respond(
      /kube-system\/events/,
      answer({ items: [event(reason, '12:05'), event(`${reason}, earlier`, '12:00')] }),
    )
    .respond(/batch\/v1\/namespaces\/kube-system\/jobs\//, answer({ metadata: { uid }, spec }))
    .respond(/\/pods$/, answer({ items: podAt === '' ? [] : [pod] }));
}

const explained = (cluster: Parameters<typeof refusing>[0]) => withRefusals(refusing(cluster), OWN, TIMEOUT);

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

const PLUGIN = podText({ flags: ['--enable-admission-plugins=NodeRestriction,PodSecurityPolicy'] });
const LEVEL = podText({ flags: ['--admission-control-config-file=/etc/kubernetes/admission.yaml'] });

it.each([
  [LEVEL, 'violates PodSecurity "baseline:latest": host namespaces', 'enforce=privileged'],
  [PLUGIN, 'unable to validate against any pod security policy: []', 'system:nodes'],
  [PLUGIN, 'PodSecurityPolicy: unable to admit pod: []', 'system:nodes'],
  [PLUGIN, 'no providers available to validate pod request', 'system:nodes'],
])('with %j, the refusal %j gets its own advice, during a wait and after it', async (flag, why, advice) => {
  const reason = `pods "${JOB}-" is forbidden: ${why}`;
  const host = refusing({ reason }).put(APISERVER_MANIFEST, flag);
  expect((await withRefusals(host, OWN, TIMEOUT)).hint).toContain(advice);
  expect(await policyRefusal(host, OWN, { existed: false })).toEqual([
    expect.stringContaining(JOB),
    reason,
    expect.stringContaining(advice),
  ]);
});

it.each([
  [
    'E0831 12:57:50.411795    1912 kubelet.go:1635] Failed creating a mirror pod for "etcd-cluster-master1_kube-system(8f)": pods "etcd-cluster-master1" is forbidden: PodSecurityPolicy: unable to admit pod: []',
    'system:nodes',
  ],
  [
    'E0225 18:06:44.793870    4417 kubelet.go:1701] "Failed creating a mirror pod for" err="pods \\"kube-apiserver-master1\\" is forbidden: violates PodSecurity \\"baseline:latest\\": host namespaces" pod="kube-system/kube-apiserver-master1"',
    'enforce=privileged',
  ],
])("a refused mirror pod is found in the kubelet's log: %s", async (line, advice) => {
  const later = [1, 2, 3, 4, 5].map(at => `E0225 18:06:45.000000    4417 kubelet.go:1] error ${at}`);
  const host = refusing({ name: 'backup' })
    .put(APISERVER_MANIFEST, PLUGIN)
    .answer(/^journalctl /, [line, ...later].join('\n'));
  expect((await withRefusals(host, OWN, TIMEOUT)).hint).toContain(advice);
  expect((await policyRefusal(host, OWN, { existed: false })).join()).toContain('mirror pods of master1');
});

it('a wait asks nothing in a new cluster without a policy for pods', async () => {
  const host = refusing({ reason: 'is forbidden: PodSecurityPolicy: unable to admit pod' });
  expect(await policyRefusal(host, OWN, { existed: false })).toEqual([]);
});
