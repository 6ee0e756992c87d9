import { beforeAll, expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { mastersHealthy } from '../../../source/commands/upgrade/master-checks';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { settingsAt } from '../../../source/inputs/settings-at';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { given } from '../../run/ports';
import { steps, UpgradeHost } from './upgrade-host';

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
  expect(await found('master3')).toMatchObject([{ level: 'ok' }]);
  const ssh = { user: 'root' };
  expect((await steps(host, '1.20.15', { ssh })).filter(one => one.host !== undefined)).toEqual([]);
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
