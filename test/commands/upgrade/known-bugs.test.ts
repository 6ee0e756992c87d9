import { expect, it } from 'vitest';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { settingsAt } from '../../../source/inputs/settings-at';
import { FakeHost } from '../../support/fake-host';
import { settingsWith } from '../../steps/node/el7';
import { given } from '../../run/ports';

const RESTART = 'systemctl restart kubelet';

it.each([
  ['1.18.5', '1.18.18', [RESTART]],
  // 1.19.5 has another bug.
  ['1.19.2', '1.19.15', [RESTART]],
  ['1.20.3', '1.20.11', ['']],
  ['1.22.7', '1.22.8', [RESTART]],
  ['1.23.0', '1.23.5', [RESTART]],
  ['1.16.9', '', []],
  ['1.23.5', '', []],
])('the checks of an upgrade to %s name the good release "%s", and %j', async (version, good, commands) => {
  const checks = await upgradeRecipe.checks(settingsAt(await settingsWith(), version), new Map(), given);
  const found = await checks.find(({ id }) => id === 'known-bugs')?.run(new FakeHost());
  const warnings = commands.map(command => ({
    level: 'warning',
    fix: expect.stringMatching(`^Upgrade to ${good} .*${command}`) as string,
  }));
  expect(found).toMatchObject(good === '' ? [{ level: 'ok' }] : warnings);
});
