import { beforeAll, expect, it } from 'vitest';
import { newPods } from '../../../source/steps/upgrade/new-pods';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { MASTER } from '../../commands/install/cluster-host';

let settings: Settings;

beforeAll(async () => {
  settings = await settingsOf({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\n' });
});

/** `ready`: for how many seconds it has been, or false. */
const pod = (generation: string, image: string, ready: number | false) => () => ({
  metadata: { name: `kube-proxy-${generation}`, labels: { 'pod-template-generation': generation } },
  spec: { containers: [{ image }] },
  status: {
    conditions: [
      {
        ...{ type: 'Ready', status: ready === false ? 'False' : 'True' },
        lastTransitionTime: new Date(Date.now() - Number(ready) * 1000).toISOString(),
      },
    ],
  },
});
const OLD = pod('1', 'old', 3600);

/** A cluster without flannel, whose kube-proxy has a new template. */
function run(pods: readonly (() => object)[], type = 'RollingUpdate', desiredNumberScheduled = 2) {
  const annotations = { 'deprecated.daemonset.template.generation': '2' };
  const daemon = {
    metadata: { name: 'kube-proxy', namespace: 'kube-system', annotations },
    spec: {
      updateStrategy: { type },
      selector: { matchLabels: { 'k8s-app': 'kube-proxy' } },
      template: { spec: { containers: [{ image: 'new' }] } },
    },
    status: { desiredNumberScheduled },
  };
  const host = new FakeHost()
    .respond(/daemonsets\/kube-flannel-ds$/, answer({}, 404))
    .respond(/daemonsets\/kube-proxy$/, answer(daemon))
    .respond(/kube-system\/pods\?labelSelector=k8s-app%3Dkube-proxy$/, () =>
      answer({ items: pods.map(one => one()) }),
    );
  return apply([newPods({ settings, here: MASTER })], host);
}

it.each([
  ['has not been created', [OLD]],
  ['does not start', [OLD, pod('2', 'new', false)]],
  ['is Ready only for a moment after each start', [OLD, pod('2', 'new', 1)]],
])('an upgrade stops if the new kube-proxy %s, although an old one runs', async (_, pods) => {
  await expect(run(pods)).rejects.toThrow('a new pod of kube-proxy runs');
});

it.each([
  ['one new pod runs', () => run([OLD, pod('2', 'new', 60)])],
  ['a webhook has changed its image', () => run([OLD, pod('2', 'mirror/new', 60)])],
  ['it is from an earlier attempt', () => run([pod('0', 'new', 60)])],
  ['the clock of its node is an hour ahead', () => run([pod('2', 'new', -3600)])],
  ['the site replaces the pods itself', () => run([OLD], 'OnDelete')],
  ['the site has switched kube-proxy off', () => run([], 'RollingUpdate', 0)],
])('an upgrade does not wait if %s', async (_, upgrade) => {
  expect(await upgrade()).toEqual([]);
});
