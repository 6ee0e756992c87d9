import { beforeAll, describe, expect, it } from 'vitest';
import { installRecipe } from '../../../source/commands/install/recipe';
import { addRecipe, removeRecipe } from '../../../source/commands/masters/recipe';
import { migrateRecipe } from '../../../source/commands/migrate/recipe';
import { readdRecipe } from '../../../source/commands/readd/recipe';
import { resetRecipe } from '../../../source/commands/reset/recipe';
import { restoreRecipe } from '../../../source/commands/restore/recipe';
import { rotateRecipe } from '../../../source/commands/certs/rotate/recipe';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { JOIN_WORKER } from '../../../source/hosts/paths';
import type { Arguments, Recipe } from '../../../source/installer';
import { installed, type Installed } from '../readd/installed';
import { threeMasters } from './grow-host';
import { renewRecipe } from '../../../source/commands/certs/renew/recipe';

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

/** The fatal findings on master1, whose recorded address is 10.0.0.1. */
async function refusals(recipe: Recipe, addresses: readonly string[]) {
  const host = threeMasters(made)
    .put(JOIN_WORKER, 'kubeadm join')
    .answer(/^ping /)
    .answer('ip -4 -o addr show', addresses.map(one => `2: eth0    inet ${one}/24 scope global\n`).join(''));
  const given = {
    command: recipe.command,
    answers: {},
    words: [],
    rollBackData: true,
  } as unknown as Arguments;
  const checks = await recipe.checks(made.settings, new Map(), given);
  const [check] = checks.filter(({ id }) => id === (recipe === installRecipe ? 'masters' : 'other-run'));
  return (await check?.run(host))?.filter(({ level }) => level === 'fatal');
}

describe.each([
  ...[installRecipe, addRecipe, removeRecipe, readdRecipe, restoreRecipe],
  ...[renewRecipe, rotateRecipe, upgradeRecipe, migrateRecipe],
])('$command', recipe => {
  it('refuses on a copy of a master', async () => {
    expect(await refusals(recipe, ['10.0.0.77'])).toMatchObject([
      {
        message: expect.stringContaining('does not have its address 10.0.0.1') as string,
        fix: expect.stringMatching(/copy of master1.* original cluster.* readd-member/) as string,
      },
    ]);
  });

  it.each([[['10.0.0.77', '10.0.0.1']], [[]]])('accepts the addresses %j', async addresses => {
    expect(await refusals(recipe, addresses)).toEqual([]);
  });
});

it('reset accepts a copy of a master', async () => {
  expect(await refusals(resetRecipe, ['10.0.0.77'])).toEqual([]);
});
