import { expect, it } from 'vitest';
import { otherSettings } from '../../../source/steps/control-plane/created-with';
import type { Settings } from '../../../source/inputs/settings';
import { kubeadmConfig } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { settings } from '../../inputs/load-settings';

const HOST = { hostname: 'master1', address: '10.0.0.1', cgroupDriver: 'systemd' };
const base = await settings({ text: 'KUBE_VERSION=1.20.2\nDOCKER_REGISTRY=10.0.0.5:5000\n' });

function cluster(endpoint: string, address: string, second = '10.0.0.2'): Settings {
  return {
    ...base,
    vip: { endpoint, addresses: [address], mode: 'keepalived', routerId: 100, vrrpVersion: 3 },
    others: [{ hostname: 'master2', address: second }],
  };
}

function differences(now: Settings) {
  const created = kubeadmConfig(cluster('vip.lab', '10.0.0.100'), HOST);
  return otherSettings(now, kubeadmConfig(now, HOST), [created]);
}

it('names the VIP, not the masters, if its name resolves to another address now', () => {
  expect(differences(cluster('vip.lab', '10.0.0.100'))).toEqual([]);
  expect(differences(cluster('vip.lab', '10.0.0.101'))).toEqual([
    { name: 'the address of --vip', requested: '10.0.0.101', created: '10.0.0.100' },
  ]);
});

it.each([
  ['--vip', cluster('api.lab', '10.0.0.101')],
  ['--vip', cluster('10.0.0.101', '10.0.0.101')],
  ['--masters', cluster('vip.lab', '10.0.0.100', '10.0.0.3')],
])('names only %s if only that has changed (%#)', (flag, now) => {
  expect(differences(now).map(({ name }) => name)).toEqual([flag]);
});

it('names the value in the copy that all masters have, which a run on another master has updated', () => {
  const at = (address: string) => kubeadmConfig(cluster('vip.lab', '10.0.0.100', address), HOST);
  expect(otherSettings(base, at('10.0.0.9'), [at('10.0.0.2'), at('10.0.0.3')])).toMatchObject([
    { name: '--masters', created: expect.stringMatching(/master2, 10\.0\.0\.3$/) as string },
  ]);
});
