import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { downloaded } from '../../artifacts/conda';
import { Builder } from '../../artifacts/part';
import { perform } from '../../hosts/command';
import { Lab, type LabHost } from '../../lab';
import { alarms } from '../alarms';
import { expectWorkingMaster } from '../cluster';
import { complaint, freshHost, home, install } from '../support';
import { enginesOf, InstallUnderWay } from '../under-way';

/** Replaces the first occurrence of a path in a program with one that is not longer. */
function replacePath(program: string, from: string, to: string): void {
  const bytes = readFileSync(program);
  bytes.write(to.padEnd(from.length, '\0'), bytes.indexOf(`${from}\0`));
  writeFileSync(program, bytes);
}

/**
 * Gives the archive's Node.js EL7's glibc in /lib64, where Debian's programs do not look.
 * libstdc++ is gcc 7's, because conda-forge lacks EL7's 4.8.
 */
async function linkWithOldGlibc(lab: Lab, host: LabHost): Promise<void> {
  const builder = new Builder({ cache: lab.instance.cache, report: console.log });
  const [glibc, gcc] = await Promise.all([
    builder.make(downloaded('sysroot_linux-64', '2.17', { folder: 'x86_64-conda-linux-gnu/sysroot/lib64' })),
    builder.make(downloaded('gcc', '7.5.0', { packages: ['libstdcxx-ng', 'libgcc-ng'], folder: 'lib' })),
  ]);
  const folder = join(host.rootPath, 'usr/lib64');
  await perform('cp', ['--archive', '--no-clobber', `${glibc}/.`, folder]);
  await perform('cp', [join(gcc, 'libstdc++.so.6'), join(gcc, 'libgcc_s.so.1'), folder]);
  // The cache lists Debian's libraries.
  replacePath(join(folder, 'ld-2.17.so'), '/etc/ld.so.cache', '/etc/none');
  replacePath(
    join(host.rootPath, home, 'runtime/bin/node'),
    '/lib64/ld-linux-x86-64.so.2',
    '/lib64/ld-2.17.so',
  );
}

test("the archive's Node.js installs and maintains a master on glibc 2.17", async () => {
  const lab = await Lab.open(undefined, console.log);
  // A registry with a name, because glibc loads its resolvers only when they are needed.
  const registry = lab.registry.plain.replace(/^[^:]*/, 'mirror.lab');
  const master = await freshHost(lab, 'master1', { variables: { DOCKER_REGISTRY: registry } });
  await linkWithOldGlibc(lab, master);

  const installer = InstallUnderWay.start(master);
  await installer.reaches('its first change', event => event.type === 'change-started');
  const loaded = readFileSync(`/proc/${String(enginesOf(master)[0])}/maps`, 'utf8');
  expect(new Set(loaded.match(/\/libc[-.].*/g))).toEqual(new Set(['/libc-2.17.so']));
  expect(complaint(await installer.ended())).toBe('');
  await expectWorkingMaster(master, { tiller: false });

  for (const command of ['snapshot save', 'certs renew --all'])
    expect(complaint(await install(master, `${command} --yes --output json`))).toBe('');
  expect(await alarms(master, ['pod-restarts'])).toEqual([]);
});
