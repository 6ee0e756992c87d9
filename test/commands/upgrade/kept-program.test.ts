import { beforeAll, expect, it } from 'vitest';
import { KEPT_PROGRAM } from '../../../source/hosts/paths';
import { product } from '../../../source/package-root';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { backSteps, steps, UpgradeHost } from './upgrade-host';

const MADE = `${KEPT_PROGRAM}/made`;
const EARLIER = '20200101T000000Z another\n';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** A master with this file of another build, which answers `--version` with that text. */
function keeping(path: string, version: string): UpgradeHost {
  return new UpgradeHost(installed)
    .put(path, EARLIER)
    .answer(`sh ${KEPT_PROGRAM}/templates/launcher.sh --version`, version)
    .answer(/^sh -c set -e; umask 077\s+rm -rf "\$3\.new"/);
}

it.each([
  ['is older', MADE, 'kube-el7-install 0.0.9\n'],
  ['is another build of this version', MADE, `${product}\n`],
  ['was removed by an interrupted run', `${KEPT_PROGRAM}.new/made`, ''],
])('an upgrade first replaces a kept program that %s, once', async (_, path, version) => {
  const host = keeping(path, version);
  const done = await apply(await steps(host), host);
  expect(done.slice(2, 5)).toEqual(['lease', 'keep-program', 'upgrade-kubeadm']);
  // The later time makes this master send it to the others.
  expect((host.text(MADE) ?? '') > EARLIER).toBe(true);
  expect(await apply(await steps(host), host)).toEqual([]);
});

it.each([
  ['a newer kept program', MADE],
  ['a master without a kept program', '/root/made'],
])('an upgrade leaves %s as it is', async (_, path) => {
  const host = keeping(path, 'kube-el7-install 999.0.0\n');
  expect(await apply(await steps(host), host)).not.toContain('keep-program');
});

it.each([
  [product, false],
  ['kube-el7-install 0.0.9', true],
])("the npm package replaces the archive's copy only if that is older: %s", async (version, replaces) => {
  const host = keeping(MADE, `${version}\n`).put(`${KEPT_PROGRAM}/kube-el7-install`, '#!/bin/sh\n');
  expect((await apply(await steps(host), host)).includes('keep-program')).toBe(replaces);
});

it('undo of an upgrade keeps the new program', async () => {
  const host = keeping(MADE, `${product}\n`);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  await apply(await backSteps(host), host);
  expect(host.text(MADE)).toMatch(/ [0-9a-f]{64}\n$/);
});
