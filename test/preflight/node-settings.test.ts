import { expect, it } from 'vitest';
import { kubeletAddress } from '../../source/steps/node/kubelet';
import { prepareRecipe } from '../../source/commands/install/recipe';
import {
  FLANNEL_SUBNET,
  KUBELET_CONF,
  KUBELET_CONFIG,
  KUBELET_FLAGS,
  KUBELET_SYSCONFIG,
} from '../../source/hosts/paths';
import type { Settings } from '../../source/inputs/settings';
import { FakeHost } from '../support/fake-host';
import { certified } from '../commands/certs/certified';
import { given } from '../run/ports';
import { UpgradeHost } from '../commands/upgrade/upgrade-host';
import { settingsWith } from '../steps/node/el7';
import { found } from './found';

const usual = await settingsWith();
const pause = (image: string) => ({ images: { ...usual.images, pause: image } });

function worker(prepared = usual): FakeHost {
  const host = new FakeHost({
    [KUBELET_CONF]: 'x',
    [KUBELET_CONFIG]: 'clusterDNS:\n- 10.96.0.10\n',
    [KUBELET_FLAGS]: 'KUBELET_KUBEADM_ARGS="--pod-infra-container-image=10.0.0.5:5000/pause:3.2"\n',
    [KUBELET_SYSCONFIG]: `KUBELET_EXTRA_ARGS=--pod-infra-container-image=${prepared.images.pause}\n`,
    [FLANNEL_SUBNET]: 'FLANNEL_NETWORK=10.244.0.0/16\n',
  });
  for (const one of kubeletAddress(prepared))
    if (one.kind === 'write' && typeof one.content === 'string') host.put(one.path, one.content);
  return host;
}

async function refusals(host: FakeHost, instead: Partial<Settings> = {}): Promise<string> {
  const all = await prepareRecipe.checks({ ...usual, ...instead }, new Map(), given);
  const findings = await Promise.all(
    all.filter(({ id }) => id === 'node-settings').map(one => found(one, host)),
  );
  return findings
    .flat()
    .flatMap(({ level, message }) => (level === 'fatal' ? message : []))
    .join('\n');
}

it.each([
  [pause('10.0.0.6:5000/pause:3.2'), /10\.0\.0\.5:5000\/pause.*10\.0\.0\.6:5000\/pause/],
  [{ podSubnet: '10.200.0.0/16' }, /^POD_SUBNET .*10\.244\.0\.0\/16/],
  [{ serviceSubnet: '10.32.0.0/16' }, /^SERVICE_SUBNET .*10\.96\.0\.0\/12/],
])("prepare refuses another cluster's settings on a node: %#", async (instead, message) => {
  const host = worker();
  expect(await refusals(host, instead)).toMatch(message);
  host.drop(KUBELET_CONF);
  expect(await refusals(host, instead)).toBe('');
});

it('accepts the same settings, also with a DNS cache on the node and another tag of the pause image', async () => {
  const host = worker().put(KUBELET_CONFIG, 'clusterDNS:\n- 169.254.20.10\n');
  expect(await refusals(host, pause('10.0.0.5:5000/pause:3.1'))).toBe('');
});

it("accepts the cluster's settings on a node that was prepared with wrong ones", async () => {
  const host = worker({ ...usual, ...pause('10.0.0.6:5000/pause:3.2'), serviceSubnet: '10.32.0.0/16' });
  expect(await refusals(host)).toBe('');
});

it('refuses a NODE_SUBNET that gives a master another address', async () => {
  const master = new UpgradeHost(await certified({ age: 1 })).put(KUBELET_CONF, 'x');
  expect(await refusals(master, { nodeSubnet: '10.9.0.0/16' })).toMatch(/^NODE_SUBNET .*10\.0\.0\.1\b/);
  expect(await refusals(master, { nodeSubnet: '10.0.0.0/24' })).toBe('');
  expect(await refusals(worker(), { nodeSubnet: '10.9.0.0/16' })).toBe('');
}, 600_000);
