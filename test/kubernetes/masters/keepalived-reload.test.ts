import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import type { Master } from '../../../source/inputs/master';
import { keepalivedFiles } from '../../../source/kubernetes/masters/keepalived';
import { lookedUpHost, settings as settingsOf } from '../../inputs/load-settings';
import { startScript } from '../../support/container-script';
import { temporaryDirectory } from '../../support/temporary-directory';

const masters = (...numbers: readonly number[]): readonly Master[] =>
  numbers.map(number => ({ hostname: `master${number}`, address: `10.0.0.${number}` }));

/** keepalived's template and manifest on master2. */
async function filesFor(all: readonly Master[], text = '') {
  const given = { vip: '10.0.0.100', masters: 'master1,master2,master3', host: lookedUpHost() };
  const settings = await settingsOf({ text: `DOCKER_REGISTRY=10.0.0.5:5000\n${text}`, ...given });
  const index = all.findIndex(({ hostname }) => hostname === 'master2');
  const [template, , , manifest] = keepalivedFiles(settings, all, index).map(({ content }) => content);
  if (typeof template !== 'string') throw new Error('the template is no text');
  return { template, manifest };
}

let folder: string;

const path = (name: string): string => join(folder, name);
const textOf = (name: string): string => (existsSync(path(name)) ? readFileSync(path(name), 'utf8') : '');
const environment = () => ({ PATH: `${path('bin')}:/usr/bin:/bin`, WORK: path('work'), EVERY: '0.1' });
const script = (...words: readonly string[]) =>
  spawnSync('sh', words, { cwd: folder, env: environment(), encoding: 'utf8' });
const reloads = (): number => textOf('reloads').length;
const eventually = (read: () => unknown) => expect.poll(read, { timeout: 60_000, interval: 20 });

/** Sets the modification time explicitly, because shells may compare only seconds. */
function store(template: string, time: number): void {
  writeFileSync(path('keepalived.conf.template'), template);
  utimesSync(path('keepalived.conf.template'), time, time);
}

beforeEach(async () => {
  folder = temporaryDirectory();
  for (const name of ['bin', 'work']) mkdirSync(path(name));
  copyFileSync('templates/keepalived-start.sh', path('start.sh'));
  copyFileSync('templates/keepalived-check.sh', path('check-apiserver.sh'));
  const programs = {
    ip: 'case "$*" in *addr*) echo "2: eth0 inet 10.0.0.2/24 x" ;; *) echo "10.0.0.100 dev eth0" ;; esac',
    curl: '',
    // A stand-in that counts its reloads.
    keepalived: `[ $1 != --version ] || exit; trap 'printf x >>reloads' HUP; echo yes >runs; while :; do sleep 0.05; done`,
  };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(path(`bin/${name}`), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  store((await filesFor(masters(1, 2, 3))).template, 2000);
  const words = ['10.0.0.100', '10.0.0.2', path('keepalived.conf.template'), path('work/keepalived.conf')];
  startScript('sh', ['start.sh', ...words], { cwd: folder, env: environment() });
  await eventually(() => textOf('runs')).toBe('yes\n');
});

describe('a changed list of masters', () => {
  it('is reloaded once, with the interfaces, and leaves the manifest as it is', async () => {
    const [before, after] = [await filesFor(masters(1, 2, 3)), await filesFor(masters(2, 3, 14, 15))];
    expect(after.manifest).toEqual(before.manifest);
    expect(script('start.sh', 'loaded').status).toBe(0);
    store(after.template, 3000);
    expect(script('start.sh', 'loaded').status).toBe(1);
    expect(['reload', 'reload', 'loaded'].map(action => script('start.sh', action).status)).toEqual([
      0, 0, 0,
    ]);
    await eventually(reloads).toBe(1);
    expect(textOf('work/keepalived.conf')).toMatch(/interface eth0\n[^]*priority 250\n[^]* 10\.0\.0\.15\n/);
  });

  it('is reloaded between a single master, which uses multicast, and several', async () => {
    const [single, several] = [await filesFor(masters(2)), await filesFor(masters(2, 3, 4))];
    expect(several.manifest).toEqual(single.manifest);
    for (const { template } of [single, several]) {
      store(template, 3000);
      expect(script('start.sh', 'reload').status).toBe(0);
    }
    expect(textOf('work/keepalived.conf')).toContain('unicast_src_ip 10.0.0.2');
  });

  it.each([3000, 1000])(
    "is reloaded by keepalived's check, if the file has the time %i instead of 2000",
    async time => {
      store((await filesFor(masters(1, 2, 13))).template, time);
      expect(script(path('check-apiserver.sh')).status).toBe(0);
      await eventually(reloads).toBe(1);
      expect(textOf('work/keepalived.conf')).toContain('10.0.0.13');
    },
  );
});

describe('nothing is reloaded', () => {
  it('by a check while the template is unchanged', () => {
    writeFileSync(path('start.sh'), 'echo started');
    expect(script(path('check-apiserver.sh'))).toMatchObject({ status: 0, stdout: '' });
  });

  it('if more than the masters changed, which restarts the pod, or the file is truncated', async () => {
    const running = textOf('work/keepalived.conf');
    const [before, other] = [
      await filesFor(masters(1, 2, 3)),
      await filesFor(masters(1, 2, 3), 'VIP_ROUTER_ID=7\n'),
    ];
    expect(other.manifest).not.toEqual(before.manifest);
    for (const template of [other.template, before.template.split('10.0.0.3\n')[0] ?? '', '']) {
      store(template, 3000);
      const { status, stderr } = script('start.sh', 'reload');
      expect([status, stderr]).toEqual([1, expect.stringContaining('more than the list of masters')]);
      expect(textOf('work/keepalived.conf')).toBe(running);
    }
  });
});
