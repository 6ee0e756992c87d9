import { beforeAll, expect, it } from 'vitest';
import { COREDNS, KUBEADM_CONFIG_MAP } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { apply } from '../../support/apply';
import { StalledHost } from '../install/stalled-host';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { revertWork } from './revert-work';
import { backSteps, steps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

async function halfUpgraded(version: string): Promise<UpgradeHost> {
  const host = new UpgradeHost(installed);
  const all = await steps(host, version);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  return host;
}

it.each([
  ['1.22.17', ['10.0.0.3'], true],
  ['1.22.17', [], false],
  ['1.20.15', ['10.0.0.3'], false],
])('undo of an upgrade to %s without %j says that etcd is not reverted: %s', async (version, lost, says) => {
  const host = await halfUpgraded(version);
  host.respond(/:2379\/version$/, {
    status: 200,
    headers: {},
    body: '{"etcdcluster":"3.4.0"}',
    roundTripMs: 1,
  });
  for (const address of lost)
    host.respond(({ url }) => url.includes(`//${address}:`), { error: 'no route to host' });
  const { stages, notes = [] } = await revertWork(host);
  expect(stages).not.toEqual([]);
  expect(notes.some(note => /etcd .* not reverted .* master3/.test(note))).toBe(says);
});

it('undo asks again for an object that it keeps a copy of, if the apiserver is not ready', async () => {
  const host = await halfUpgraded('1.21.14');
  const step = (await backSteps(host)).find(({ id }) => id === 'upgrade-restore-objects');
  const request = host.request.bind(host);
  let asked = 0;
  // The first request is for the comparison, the second one for the copy.
  host.request = one =>
    one.url.endsWith(COREDNS) && ++asked === 2 ? Promise.resolve({ error: 'socket hang up' }) : request(one);
  expect(JSON.stringify(await step?.probe(host))).toContain('objects.json');
  expect(asked).toBe(3);
});

it('undo does not wait for a broken kube-proxy while a node is down', async () => {
  const all = await backSteps(await halfUpgraded('1.20.15'));
  const stalled = Object.assign(new StalledHost(), { broken: ['worker1'] });
  expect(
    await apply(
      all.filter(({ id }) => id === 'roll-outs'),
      stalled,
    ),
  ).toEqual(['roll-outs']);
});

it("undo keeps the masters in kubeadm's ConfigMap, which another master has changed since", async () => {
  const host = new UpgradeHost(installed);
  const dataOf = (version: string, address: string) => ({
    ClusterConfiguration: `apiServer:\n  certSANs:\n  - master3\n  - ${address}\nkubernetesVersion: v${version}\n`,
    ClusterStatus: `apiEndpoints:\n  master3:\n    advertiseAddress: ${address}\n`,
  });
  const map = host.objects.get(KUBEADM_CONFIG_MAP) as object;
  host.objects.set(KUBEADM_CONFIG_MAP, { ...map, data: dataOf('1.20.2', '10.0.0.3') });
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  host.objects.set(KUBEADM_CONFIG_MAP, { ...map, data: dataOf('1.20.15', '10.0.0.33') });
  await apply(await backSteps(host), host);
  expect(host.objects.get(KUBEADM_CONFIG_MAP)).toMatchObject({ data: dataOf('1.20.2', '10.0.0.33') });
});

it.each([1, Infinity])(
  "undo does not replace kubeadm's ConfigMap without its present masters, if %d requests are refused",
  async refused => {
    const host = await halfUpgraded('1.20.15');
    const step = (await backSteps(host)).find(({ id }) => id === 'upgrade-restore-objects');
    const request = host.request.bind(host);
    let asked = 0;
    host.request = one =>
      ++asked <= refused ? Promise.resolve({ error: 'connect ECONNREFUSED' }) : request(one);
    expect(step?.plan(await step.probe(host))).toMatchObject([{ kind: 'await' }]);
  },
);
