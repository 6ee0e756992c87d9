import { expect, it } from 'vitest';
import { ownSettings } from '../../../source/commands/upgrade/site-changes';
import { FakeHost } from '../../support/fake-host';

const SHARED = 'kind: KubeletConfiguration\nclusterDNS:\n- 10.96.0.10\nmaxPods: 110\n';

it.each([
  ['as in the cluster', SHARED, undefined],
  ['in another order', `maxPods: 110\n${SHARED.replace('maxPods: 110\n', '')}`, undefined],
  ['with more pods', SHARED.replace('110', '250'), /set maxPods in/],
  ['with a setting of its own', `${SHARED}evictionHard:\n  memory.available: 1Gi\n`, /set evictionHard in/],
])('warns only about kubelet settings that differ: a configuration %s', async (_, own, expected) => {
  const host = new FakeHost({ '/var/lib/kubelet/config.yaml': own })
    .answer('kubelet --version', 'Kubernetes v1.20.2\n')
    .answer(/^kubectl .* get configmap kubelet-config-1\.20 /, JSON.stringify({ data: { kubelet: SHARED } }));
  const [finding] = await ownSettings.run(host);
  expect(finding?.level).toBe(expected === undefined ? 'ok' : 'warning');
  if (expected !== undefined) expect(finding?.message).toMatch(expected);
});
