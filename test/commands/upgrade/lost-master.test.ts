import { beforeAll, expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { mastersHealthy } from '../../../source/commands/upgrade/master-checks';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { settingsAt } from '../../../source/inputs/settings-at';
import type { Master } from '../../../source/inputs/master';
import { sharedStages } from '../../../source/steps/upgrade/shared-stages';
import type { Upgrade } from '../../../source/steps/upgrade/upgrade';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { given } from '../../run/ports';
import { revertWork } from './revert-work';
import { steps, UpgradeHost } from './upgrade-host';
import { unfinishedUpgrade } from '../../../source/commands/doctor/examinations/upgrade';
import { BEFORE_UPGRADE, UPGRADE_NOTE } from '../../../source/hosts/paths';
import { forgetBefore, keptObjects, lostManifests } from '../../../source/steps/upgrade/backup';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** An upgrade that has stopped after the first master. */
async function interrupted() {
  const host = new UpgradeHost(installed);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  return { host, settings: settingsAt((await recordOf(host)).settings, '1.20.15') };
}

it('upgrade --ssh needs to reach the other masters, except a lost one', async () => {
  const { host, settings } = await interrupted();
  host.broken.add('master3');
  const off = new FakeHost().answer('hostname', () => {
    throw new Error('No route to host');
  });
  const reached = new Map(settings.others.map(({ hostname }) => [hostname, off]));
  const checks = await upgradeRecipe.checks(settings, reached, given);
  const found = (name: string) => checks.find(({ id }) => id === `ssh-${name}`)?.run(host);
  await expect(found('master2')).rejects.toThrow('No route to host');
  expect(await found('master3')).toMatchObject([{ level: 'warning', code: 'not-checked' }]);
  const ssh = { user: 'root' };
  expect((await steps(host, '1.20.15', { ssh })).filter(one => one.host !== undefined)).toEqual([]);
});

it('no etcd member is restarted for a new image while a master is lost', async () => {
  const record = await recordOf(new UpgradeHost(installed));
  const { settings: before } = record;
  const upgrade = {
    ...record,
    before,
    settings: { ...before, images: { ...before.images, etcd: 'r/etcd:3.5.6-0' } },
  };
  const restarts = (lost: readonly Master[]) =>
    sharedStages(upgrade as Upgrade, lost)[1].steps.filter(({ id }) => id.startsWith('upgrade-etcd-')).length;
  expect([restarts([]), restarts(before.others.slice(1))]).toEqual([3, 0]);
});

it('the checks say that the upgrade does not wait for a master only if that is true', async () => {
  const { host, settings } = await interrupted();
  host.respond(/^https:\/\/10\.0\.0\.3:6443\//, { error: 'connect ECONNREFUSED' });
  const said = async () =>
    (await mastersHealthy(settings).run(host)).map(({ level, message }) => `${level}: ${message}`).join();
  expect(await said()).toMatch(/^warning: the upgrade waits for master3/);
  await expect(apply(await steps(host), host)).rejects.toThrow(/the apiserver on master3 is healthy/);
  host.broken.add('master3');
  expect(await said()).toMatch(/^warning: the upgrade does not wait for master3/);
  await apply(await steps(host), host);
});

async function doctorSays(host, kubelet = '1.20.2') {
  const record = await recordOf(host);
  const status = { nodeInfo: { kubeletVersion: `v${kubelet}` } };
  const nodes = record.masters.map(({ hostname }) => ({ metadata: { name: hostname }, status }));
  return (await unfinishedUpgrade.run(host, { record, nodes })).map(({ code }) => code);
}

it('an upgrade that leaves a lost master out keeps its copies, and is reported until it is finished', async () => {
  const { host } = await interrupted();
  host.broken.add('master3');
  await apply(await steps(host), host);
  expect(host.text(`${BEFORE_UPGRADE}/kube-apiserver.yaml`)).toContain('v1.20.2');
  expect(await doctorSays(host)).toEqual(['upgrade-unfinished']);
  // Another master has finished it.
  expect(await doctorSays(host, '1.20.15')).toEqual([]);
  host.broken.delete('master3');
  await apply(await steps(host), host);
  expect(host.text(UPGRADE_NOTE)).toBeUndefined();
  expect(await doctorSays(host)).toEqual([]);
});

it('the copies are not put back once the new version is recorded', async () => {
  const { host } = await interrupted();
  host.broken.add('master3');
  await apply(await steps(host), host);
  host.put('/etc/kubernetes/manifests/kube-scheduler.yaml', '');
  expect(await lostManifests(host)).toEqual([]);
  expect(await keptObjects(host)).toEqual([]);
});

it.each([
  ['{"from":"1.20.2","to":{"version":"1.20.15"}}', '"to" is not'],
  ['{"from":"1.2', 'it is not'],
  ['', 'it is not'],
])('the note %j is refused, and nothing is deleted', async (note, cause) => {
  const { host } = await interrupted();
  host.put(UPGRADE_NOTE, note);
  const report = { code: 'upgrade-note-unreadable', message: expect.stringContaining(cause) };
  await expect(steps(host)).rejects.toMatchObject({ report });
  await expect(revertWork(host)).rejects.toMatchObject({ report });
  await expect(forgetBefore.probe(host)).rejects.toMatchObject({ report });
  expect(await doctorSays(host)).toEqual(['upgrade-unfinished']);
});
