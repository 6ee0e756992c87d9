import { expect, it } from 'vitest';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { KUBELET_FLAGS } from '../../../source/hosts/paths';
import { FakeHost } from '../../support/fake-host';
import { settingsWith } from '../../steps/node/el7';
import { given } from '../../run/ports';

it.each([
  ['docker', '--network-plugin=cni', '/etc/docker/certs.d'],
  [
    'containerd',
    '--container-runtime-endpoint=unix:///run/containerd/containerd.sock',
    '/etc/containerd/certs.d',
  ],
])('upgrade --ssh looks for an image from a worker as its %s would', async (runtime, flags, certificates) => {
  const base = await settingsWith();
  const settings = {
    ...base,
    // This host may use plain HTTP, but the worker may not.
    registry: { ...base.registry, plainHttp: true },
    workers: [{ hostname: 'worker1', address: '10.0.0.9' }],
  };
  const ca = `${certificates}/${base.registry.address}/ca.crt`;
  const asked = new Set<string>();
  const worker = new FakeHost({ [KUBELET_FLAGS]: flags, [ca]: '' })
    .answer(/./, { code: 1 })
    .answer('hostname', 'worker1\n')
    .respond(/./, request => {
      asked.add(JSON.stringify(request));
      return { error: 'connect ECONNREFUSED' };
    });
  const checks = await upgradeRecipe.checks(settings, new Map([['worker1', worker]]), given);
  const found = await checks.find(({ id }) => id === 'ssh-worker1')?.run(new FakeHost());
  expect(found?.filter(({ message }) => message.includes('kube-proxy'))).toMatchObject([
    { level: 'warning' },
  ]);
  const requests = [...asked].join();
  expect(requests).toContain(ca);
  expect(requests).toContain(`"${runtime}/`);
  expect(requests).not.toContain('http://');
});
