import { beforeAll, expect, it } from 'vitest';
import { readRecord } from '../../../source/cluster/record/record';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { settingsAt } from '../../../source/inputs/settings-at';
import { CLUSTER_CA, CLUSTER_SIGNER, STATIC_PODS } from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { apply } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { ofUpgrade, UpgradeHost } from './upgrade-host';
import { rotationWork } from '../certs/work';

const MANAGER = `${STATIC_PODS}/kube-controller-manager.yaml`;
const NO_ARGUMENTS = {} as Arguments;

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** A cluster whose masters up to `last` have both CAs. */
async function rotating(last: string): Promise<UpgradeHost> {
  const host = new UpgradeHost(installed);
  const all = (await rotationWork(host, NO_ARGUMENTS)).stages.flatMap(({ steps }) => steps);
  await apply(all.slice(0, all.findIndex(({ id }) => id === `renew-store-${last}`) + 1), host);
  return host;
}

async function upgradeByHand(host: UpgradeHost, version: string): Promise<void> {
  host.packages.set('kubeadm', version);
  await host.query({ file: 'kubeadm', args: ['upgrade', 'apply', `v${version}`] });
}

async function settingsFor(host: UpgradeHost, version: string) {
  return settingsAt((await readRecord(host))?.settings ?? installed.settings, version);
}

async function checked(host: UpgradeHost, version: string) {
  const checks = await upgradeRecipe.checks(await settingsFor(host, version), new Map(), NO_ARGUMENTS);
  return checks.find(({ id }) => id === 'ca-rotation')?.run(host);
}

it('while the CAs are replaced, only an upgrade that kubeadm has begun is allowed', async () => {
  const host = await rotating('master3');
  expect(await checked(host, '1.20.15')).toMatchObject([{ level: 'fatal' }]);
  await upgradeByHand(host, '1.20.15');
  expect(await checked(host, '1.20.15')).toMatchObject([{ level: 'warning' }]);
  expect(await checked(host, '1.21.14')).toMatchObject([
    { level: 'fatal', fix: expect.stringContaining('upgrade 1.20.15') as string },
  ]);
});

it.each([
  ['1.20.15', 'master3', CLUSTER_SIGNER],
  ['1.20.15', 'master2', CLUSTER_CA.certPath],
  ['1.28.15', 'master3', CLUSTER_SIGNER],
])(
  'an upgrade to %s leaves each master a signer that it has, with both CAs up to %s',
  async (version, last, third) => {
    const host = await rotating(last);
    await upgradeByHand(host, version);
    const { stages } = await upgradeRecipe.work(await settingsFor(host, version), host, NO_ARGUMENTS);
    await apply(ofUpgrade(stages.filter(({ id }) => ['here', 'masters', 'addons'].includes(id))), host);
    const signers = MASTERS.map(
      ({ hostname }) => /--cluster-signing-cert-file=(.*)/.exec(host.disk(hostname, MANAGER))?.[1],
    );
    expect(signers).toEqual([CLUSTER_SIGNER, CLUSTER_SIGNER, third]);
    expect(host.versions('master3')).toEqual([version]);
  },
);
