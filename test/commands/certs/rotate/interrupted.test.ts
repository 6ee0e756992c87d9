import { beforeAll, expect, it } from 'vitest';
import { noRotation } from '../../../../source/preflight/rotation';
import type { Rotation } from '../../../../source/commands/certs/rotate/rotation';
import { rotateEnd } from '../../../../source/commands/certs/rotate/steps/authorities';
import { CLUSTER_CA, CLUSTER_SIGNER, STATIC_PODS } from '../../../../source/hosts/paths';
import type { Arguments } from '../../../../source/installer';
import { apply } from '../../../support/apply';
import { MASTERS } from '../../install/etcd-host';
import type { Installed } from '../../readd/installed';
import { certified } from '../certified';
import { RotateHost } from './rotate-host';
import { rotationWork, renewalWork } from '../work';
import { whyNotFromHere } from '../../../../source/steps/renewal/reachable';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 10 });
}, 600_000);

it("during a CA rotation, install is refused and renewal sets the controller's signer", async () => {
  const kept = (key: string): string => installed.secrets.get('master1')?.get(key) ?? '';
  const host = new RotateHost(installed, {
    trust: kept('pki.ca.crt'),
    certificate: kept('pki.apiserver.crt'),
  });
  const run = async (work: typeof renewalWork, ids: readonly string[]) => {
    const { stages } = await work(host, {} as Arguments);
    await apply(
      stages.flatMap(({ steps }) => steps).filter(({ id }) => ids.includes(id)),
      host,
    );
  };
  expect(await noRotation.run(host)).toMatchObject([{ level: 'ok' }]);
  await run(rotationWork, ['rotate-authorities', 'renew-own']);
  expect(await noRotation.run(host)).toMatchObject([{ level: 'fatal' }]);
  await run(renewalWork, ['renew-control-plane']);
  expect(host.text(`${STATIC_PODS}/kube-controller-manager.yaml`)).toContain(`-file=${CLUSTER_SIGNER}\n`);
});

it("the masters' annotations, which mark the last run as unfinished, are removed after the workers'", async () => {
  const host = new RotateHost(installed, { trust: '', certificate: '' });
  for (const name of host.nodes.keys()) host.told.set(name, 'mark');
  const left: string[] = [];
  const end = rotateEnd({ here: MASTERS[0], masters: MASTERS } as unknown as Rotation);
  await apply([end], host, () => left.push([...host.told.keys()].join(' ')));
  expect(left).toEqual(['master1 master2 master3 worker1', 'master1 master2 master3']);
});

it('a run that is already complete sets the signer again, which kubeadm upgrade has reset', async () => {
  const host = new RotateHost(installed, { trust: '', certificate: '' });
  const run = async (ids: readonly string[]) => {
    const { stages } = await rotationWork(host, {} as Arguments);
    await apply(
      stages.flatMap(({ steps }) => steps).filter(({ id }) => ids.includes(id)),
      host,
    );
  };
  await run(['rotate-authorities', 'renew-own', 'renew-control-plane', 'renew-end']);
  const path = `${STATIC_PODS}/kube-controller-manager.yaml`;
  host.put(path, (host.text(path) ?? '').replace(CLUSTER_SIGNER, CLUSTER_CA.certPath));
  await run(['renew-control-plane']);
  expect(host.text(path)).toContain(`-file=${CLUSTER_SIGNER}\n`);
});

it('a master whose etcd is silent for a moment still gets the CAs', async () => {
  const host = new RotateHost(installed, { trust: '', certificate: '' });
  const all = (await rotationWork(host, {} as Arguments)).stages.flatMap(({ steps }) => steps);
  host.respond('https://10.0.0.2:2379/version', { error: 'no answer within 5 s' });
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'renew-store-master2') + 1), host);
  expect(host.disk('master2', CLUSTER_CA.certPath)).toBe(host.text(CLUSTER_CA.certPath));
});

it('another master is not blamed for a request that the API here has failed', async () => {
  const host = new RotateHost(installed, { trust: '', certificate: '' });
  let late = 2;
  host.respond(({ url }) => url.endsWith('/nodes/master2') && late-- > 0, { error: 'no answer within 10 s' });
  expect(await whyNotFromHere(host, { here: MASTERS[0] }, MASTERS[1])).toMatch(/^the apiserver on master1 /);
  expect((await rotationWork(host, {} as Arguments)).refused).toBeUndefined();
});
