import { beforeAll, expect, it } from 'vitest';
import { snapshotBefore, upgradeBack } from '../../../source/commands/upgrade/back';
import { forgetBefore } from '../../../source/commands/upgrade/steps/backup';
import { stamp } from '../../../source/engine/format';
import { TRUST_ANNOTATION } from '../../../source/cluster/authorities';
import { SNAPSHOTS } from '../../../source/hosts/paths';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../renew/certified';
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

it('an upgrade that starts again after undo saves its own snapshot; one that continues does not', async () => {
  const host = new UpgradeHost(installed);
  await upgradeUntil(host, 'upgrade-apply');
  const earlier = stamp(new Date(Date.now() - 20 * 60 * 60_000));
  for (const name of (await host.list(SNAPSHOTS)) ?? []) {
    host.put(`${SNAPSHOTS}/${name.replace(/^\w+/, earlier)}`, host.text(`${SNAPSHOTS}/${name}`) ?? '');
    host.drop(`${SNAPSHOTS}/${name}`);
  }
  expect(await upgradeUntil(host, 'upgrade-apply')).not.toContain('upgrade-save');
  await apply([...(await backSteps(host)), forgetBefore], host);
  expect(await upgradeUntil(host, 'upgrade-apply')).toContain('upgrade-save');
  expect((await snapshotBefore(host))?.path).not.toContain(earlier);
});

it('undo of an upgrade is refused while the CAs are being replaced', async () => {
  const host = new UpgradeHost(installed);
  await upgradeUntil(host, 'upgrade-keep');
  const items = [{ metadata: { name: 'master1', annotations: { [TRUST_ANNOTATION]: 'ca-1' } }, status: {} }];
  host
    .answer(/^(?:rpm|yum|lsattr) /, '')
    .respond(/:5000\//, { error: 'ECONNREFUSED' })
    .respond(/\/api\/v1\/nodes$/, {
      status: 200,
      headers: {},
      body: JSON.stringify({ items }),
      roundTripMs: 1,
    });
  expect(await upgradeBack(host)).toContainEqual(
    expect.objectContaining({ level: 'fatal', fix: expect.stringContaining('certs rotate-ca') as string }),
  );
});
