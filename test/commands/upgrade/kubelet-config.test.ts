import { beforeAll, expect, it } from 'vitest';
import { KUBEADM_CONFIG_MAP, kubeadmPhases } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { settingsAt } from '../../../source/inputs/settings-at';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { steps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** A host on which kubeadm has upgraded everything, but could not create one kind of the kubelets' objects. */
async function without(kind: string) {
  const host = new UpgradeHost(installed);
  const all = await steps(host, '1.21.14');
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  const { writes } = kubeadmPhases(settingsAt(installed.settings, '1.21.14').facts).kubelet;
  const path = writes.find(one => one.includes(`/${kind}/`)) ?? '';
  host.objects.delete(path);
  return { host, path };
}

it.each(['configmaps', 'roles', 'rolebindings'])(
  "kubeadm runs again if the kubelets' %s lack the new one",
  async kind => {
    const { host, path } = await without(kind);
    expect(await apply(await steps(host, '1.21.14'), host)).toContain('upgrade-apply');
    expect(host.objects.has(path)).toBe(true);
    expect(JSON.stringify(host.objects.get(KUBEADM_CONFIG_MAP))).toContain('kubernetesVersion: v1.21.14');
    expect(await apply(await steps(host, '1.21.14'), host)).toEqual([]);
  },
);

it('kubeadm does not run again if a feature gate gives the ConfigMap another name', async () => {
  const { host } = await without('configmaps');
  const { data } = host.objects.get(KUBEADM_CONFIG_MAP) as { data: { ClusterConfiguration: string } };
  data.ClusterConfiguration += 'featureGates:\n  UnversionedKubeletConfigMap: true\n';
  expect(await apply(await steps(host, '1.21.14'), host)).not.toContain('upgrade-apply');
});
