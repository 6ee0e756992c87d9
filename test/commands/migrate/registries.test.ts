import { beforeEach, expect, it } from 'vitest';
import { nodeSettings } from '../../../source/commands/migrate/migration';
import { otherRegistries } from '../../../source/commands/migrate/recipe';
import type { Settings } from '../../../source/inputs/settings';
import type { Arguments } from '../../../source/installer';
import { useRuntime } from '../../../source/runtime';
import { MigratingHost } from './migrating-host';

beforeEach(() => useRuntime('docker'));

async function settingsOn(host: MigratingHost): Promise<Settings> {
  const loaded = await nodeSettings(host, {} as Arguments);
  if (!('settings' in loaded)) throw new Error(JSON.stringify(loaded.problems));
  useRuntime(loaded.settings.runtime);
  return loaded.settings;
}

function listing(spec: object) {
  const body = JSON.stringify({ items: [{ metadata: { name: 'pod' }, spec }] });
  return { status: 200, headers: {}, roundTripMs: 1, body };
}

it('runtime migrate warns of a registry that only an init container uses', async () => {
  const host = new MigratingHost().put('/etc/docker/certs.d/apps.example.org/ca.crt', 'a CA');
  const initContainers = [{ image: 'apps.example.org/init:1' }];
  host.respond(/\/api\/v1\/pods\?/, listing({ initContainers, containers: [] }));
  const [found] = await otherRegistries(await settingsOn(host)).run(host);
  expect(found?.message).toContain('pods here use apps.example.org,');
});

const PAUSE = 'base.example.org/pause:3.2';

function workerWith(kubeProxy: string): MigratingHost {
  return new MigratingHost()
    .put('/etc/sysconfig/kubelet', `KUBELET_EXTRA_ARGS="--pod-infra-container-image=${PAUSE}"\n`)
    .respond(/k8s-app%3Dkube-proxy&.*nodeName%3Dmaster1$/, listing({ containers: [{ image: kubeProxy }] }));
}

it("a worker takes the cluster's registry from kube-proxy, and keeps a pause image of another one", async () => {
  const host = workerWith('10.0.0.5:5000/k8s/kube-proxy:v1.20.2');
  host.put('/etc/docker/certs.d/base.example.org/ca.crt', 'a CA');
  const settings = await settingsOn(host);
  expect(settings.registry).toEqual({ address: '10.0.0.5:5000/k8s', plainHttp: true });
  expect(settings.images.pause).toBe(PAUSE);
  const [found] = await otherRegistries(settings).run(host);
  expect(found?.message).toContain('pods here use base.example.org,');
});

it('a worker takes the registry from the pause image if kube-proxy shows none', async () => {
  const silent = workerWith('').respond(/:6443\//, { error: 'connect ECONNREFUSED' });
  for (const host of [silent, workerWith('mirror/kube-proxy:v1.20.2')])
    expect((await settingsOn(host)).registry.address).toBe('base.example.org');
});
