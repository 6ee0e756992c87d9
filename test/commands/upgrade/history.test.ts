import { beforeAll, expect, it } from 'vitest';
import { snapshotBefore } from '../../../source/steps/upgrade/revert-state';
import { revertFindings } from '../../../source/commands/undo/upgrade-check';
import { forgetBefore } from '../../../source/steps/upgrade/backup';
import { stamp } from '../../../source/engine/format';
import { TRUST_ANNOTATION } from '../../../source/cluster/certificates/authorities';
import { SNAPSHOTS } from '../../../source/hosts/paths';
import { KUBEADM_CONFIG_MAP, PROXY } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { apply } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { revertWork } from './revert-work';
import { backSteps, steps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** Runs an upgrade that stops after this step, and returns the steps that changed something. */
async function upgradeUntil(host: UpgradeHost, last: string): Promise<readonly string[]> {
  const all = await steps(host);
  return apply(all.slice(0, all.findIndex(({ id }) => id === last) + 1), host);
}

it.each([1, 20 * 60])(
  'an upgrade that starts again %i minutes later saves its own snapshot only after undo',
  async minutes => {
    const host = new UpgradeHost(installed);
    await upgradeUntil(host, 'upgrade-apply');
    const earlier = stamp(new Date(Date.now() - minutes * 60_000));
    for (const name of (await host.list(SNAPSHOTS)) ?? []) {
      host.put(`${SNAPSHOTS}/${name.replace(/^\w+/, earlier)}`, host.text(`${SNAPSHOTS}/${name}`) ?? '');
      host.drop(`${SNAPSHOTS}/${name}`);
    }
    expect(await upgradeUntil(host, 'upgrade-apply')).not.toContain('upgrade-save');
    await apply([...(await backSteps(host)), forgetBefore], host);
    expect(await upgradeUntil(host, 'upgrade-apply')).toContain('upgrade-save');
    expect((await snapshotBefore(host))?.snapshotPath).not.toContain(earlier);
  },
);

it('undo of an upgrade is refused while the CAs are being replaced', async () => {
  const host = new UpgradeHost(installed);
  await upgradeUntil(host, 'upgrade-keep');
  const items = [{ metadata: { name: 'master1', annotations: { [TRUST_ANNOTATION]: 'ca-1' } }, status: {} }];
  host
    .answer(/^(?:rpm|yum|lsattr|ip) /, '')
    .respond(/:5000\//, { error: 'ECONNREFUSED' })
    .respond(/\/api\/v1\/nodes$/, {
      status: 200,
      headers: {},
      body: JSON.stringify({ items }),
      roundTripMs: 1,
    });
  expect(await revertFindings(host)).toContainEqual(
    expect.objectContaining({ level: 'fatal', fix: expect.stringContaining('certs rotate-ca') as string }),
  );
});

/** master2 has continued the upgrade that master1 began, and has stopped, too. */
async function continuedElsewhere(): Promise<readonly [UpgradeHost, UpgradeHost]> {
  const [first, second] = [new UpgradeHost(installed), new UpgradeHost(installed, MASTERS[1])];
  await upgradeUntil(first, 'upgrade-apply');
  shareObjects(first, second);
  await upgradeUntil(second, 'upgrade-apply');
  return [first, second];
}

function shareObjects(from: UpgradeHost, to: UpgradeHost): void {
  for (const path of [KUBEADM_CONFIG_MAP, PROXY]) to.objects.set(path, from.objects.get(path) ?? {});
}

it('undo on a master that only continued an upgrade does not bring the new objects back', async () => {
  const [first, second] = await continuedElsewhere();
  await apply(await backSteps(first), first);
  shareObjects(first, second);
  await apply(await backSteps(second), second);
  expect(second.packages.get('kubeadm')).toBe('1.20.2');
  for (const path of [KUBEADM_CONFIG_MAP, PROXY])
    expect(JSON.stringify(second.objects.get(path))).toContain('v1.20.2');
});

it('undo there says where the objects are reverted, and offers no snapshot from during the upgrade', async () => {
  const [first, second] = await continuedElsewhere();
  const notes = async (host: UpgradeHost) => (await revertWork(host)).notes?.join('\n');
  expect(await notes(second)).toContain('started on another master');
  expect(await notes(first)).not.toContain('started on another master');
  expect(await revertWork(second, true)).toMatchObject({ refused: { code: 'no-snapshot' } });
});
