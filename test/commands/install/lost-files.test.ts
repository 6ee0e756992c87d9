import { beforeAll, describe, expect, it } from 'vitest';
import { stages } from '../../../source/commands/install';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply, ordered } from '../../support/apply';
import { ClusterHost, MASTER } from './cluster-host';

let settings: Settings;
let finished: ClusterHost;

beforeAll(async () => {
  settings = await settingsOf({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\n', token: 'abcdef.0123456789abcdef' });
  finished = new ClusterHost();
  await apply(ordered(stages(settings, MASTER)), finished);
}, 60_000);

describe('a finished master that has lost files', () => {
  it.each<[string, RegExp]>([
    ['the key of its CA', /pki\/ca\.key$/],
    ['its CA', /pki\/ca\./],
    ["the key of etcd's CA", /pki\/etcd\/ca\.key$/],
    ["etcd's CA", /pki\/etcd\/ca\./],
    ['the keys of its service accounts', /pki\/sa\./],
    ['everything', /^\/etc\/kubernetes\//],
    ["etcd's CA and its records", /pki\/etcd\/ca\.|^\/var\/lib\/kube-el7-install\//],
  ])('creates no new keys for a control plane that has run and lost %s', async (_, lost) => {
    const host = finished.copy();
    for (const [path] of host.modes()) if (lost.test(path)) host.drop(path);
    await expect(apply(ordered(stages(settings, MASTER)), host)).rejects.toThrow(/cannot be used any more/);
    expect(host.changes).toEqual([]);
  });

  it.each(['/var/lib/kube-el7-install/', '/var/lib/kube-el7-install/kubeadm-init.yaml'])(
    'writes its records again if %s was emptied, and changes nothing else',
    async place => {
      const host = finished.copy();
      for (const [path] of host.modes()) {
        if (path === place) host.put(path, '', 0o600);
        else if (path.startsWith(place)) host.drop(path);
      }
      await apply(ordered(stages(settings, MASTER)), host);
      expect(host.text('/var/lib/kube-el7-install/kubeadm-init.yaml')).toContain('kind: ');
      expect(
        host.changes.filter(
          ({ what }) =>
            /kubeadm|\/etc\/kubernetes/.test(what) && !what.startsWith('/var/lib/kube-el7-install'),
        ),
      ).toEqual([]);
    },
  );
});
