import { expect, it } from 'vitest';
import { ownSettings } from '../../../source/commands/upgrade/site-changes';
import { BEFORE_UPGRADE, KUBELET_CONFIG } from '../../../source/hosts/paths';
import { FakeHost } from '../../support/fake-host';

const check = ownSettings({ kubeVersion: '1.21.14' });

const SHARED = 'kind: KubeletConfiguration\nclusterDNS:\n- 10.96.0.10\nmaxPods: 110\n';

it.each([
  ['as in the cluster', SHARED, undefined],
  ['in another order', `maxPods: 110\n${SHARED.replace('maxPods: 110\n', '')}`, undefined],
  ['with more pods', SHARED.replace('110', '250'), /set maxPods in/],
  ['with a setting of its own', `${SHARED}evictionHard:\n  memory.available: 1Gi\n`, /set evictionHard in/],
])('only kubelet settings that differ are a loss: a configuration %s', async (_, own, expected) => {
  const host = new FakeHost({ '/var/lib/kubelet/config.yaml': own })
    .answer('kubelet --version', 'Kubernetes v1.20.2\n')
    .answer(/^kubectl .* get configmap kubelet-config-1\.20 /, JSON.stringify({ data: { kubelet: SHARED } }));
  const [finding] = await check.run(host);
  expect(finding?.code ?? finding?.level).toBe(expected === undefined ? 'ok' : 'data-loss');
  if (expected !== undefined) expect(finding?.message).toMatch(expected);
});

const NEWER = `${SHARED}shutdownGracePeriod: 0s\n`;

it.each([
  ['stopped before kubeadm ran', '1.20.2', undefined],
  ['stopped after kubeadm ran', '1.20.2', NEWER],
  ['was finished on another master', '1.21.2', NEWER],
])('warns about settings that were changed after an upgrade that %s', async (_, kubelet, newer) => {
  const note = { from: '1.20.2', to: '1.21.2', since: '2026-01-01T00:00:00.000Z', images: {} };
  const map = (text?: string) =>
    text === undefined ? { code: 1 } : JSON.stringify({ data: { kubelet: text } });
  const host = new FakeHost({ [`${BEFORE_UPGRADE}/upgrade.json`]: JSON.stringify(note) })
    .answer('kubelet --version', `Kubernetes v${kubelet}\n`)
    .answer(/^kubectl .* get configmap kubelet-config-1\.20 /, map(SHARED))
    .answer(/^kubectl .* get configmap kubelet-config-1\.21 /, map(newer));
  const own = newer ?? SHARED;
  expect(await check.run(host.put(KUBELET_CONFIG, own))).toMatchObject([{ level: 'ok' }]);
  const [finding] = await check.run(host.put(KUBELET_CONFIG, own.replace('110', '250')));
  expect(finding?.message).toMatch(/set maxPods in/);
  expect(finding?.fix).toContain(`configmap kubelet-config-1.${newer === undefined ? 20 : 21}\``);
});

it('edits are no loss if the kubelet stays as it is', async () => {
  const host = new FakeHost({ [KUBELET_CONFIG]: 'maxPods: 250\n' }).answer(
    'kubelet --version',
    'Kubernetes v1.21.14\n',
  );
  expect(await check.run(host)).toMatchObject([{ level: 'ok' }]);
});

it.each(['', '\0\0: ['])('the configuration %j is not checked', async own => {
  const host = new FakeHost({ [KUBELET_CONFIG]: own })
    .answer('kubelet --version', 'Kubernetes v1.20.2\n')
    .answer(/^kubectl .* get configmap /, JSON.stringify({ data: { kubelet: SHARED } }));
  expect(await check.run(host)).toMatchObject([{ code: 'not-checked' }]);
});
