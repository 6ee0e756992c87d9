import { expect, it } from 'vitest';
import { rotateRecipe } from '../../../source/commands/certs/rotate/recipe';
import { given } from '../../run/ports';
import { certified } from './certified';
import { RenewHost } from './renew-host';
import { renewRecipe } from '../../../source/commands/certs/renew/recipe';

it('the warning about a damaged key advises certs renew, except in certs renew', async () => {
  const made = await certified({ age: 0 });
  const host = new RenewHost(made).put('/etc/kubernetes/pki/etcd/peer.key', '\0');
  const fixes = [rotateRecipe, renewRecipe].map(async recipe => {
    const checks = await recipe.checks(made.settings, new Map(), given);
    const findings = await checks.find(({ id }) => id === 'authorities')?.run(host);
    return findings?.map(({ fix }) => fix?.includes('certs renew'));
  });
  expect(await Promise.all(fixes)).toEqual([[true], [false]]);
}, 120_000);
