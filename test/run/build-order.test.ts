import { beforeAll, describe, expect, it } from 'vitest';
import { buildIn, isNewer, orderOf, type Build } from '../../source/engine/build';
import type { Event } from '../../source/engine/event';
import { step } from '../../source/engine/step';
import { write } from '../../source/engine/change';
import { KEPT_PROGRAM_MARK, KUBELET_CONF, LAUNCHER, NEWEST_BUILD } from '../../source/hosts/paths';
import type { Recipe } from '../../source/installer';
import { thisBuild } from '../../source/package-root';
import { openInstaller } from '../../source/run/installation';
import { keepProgram } from '../../source/steps/renewal/kept-program';
import { mastersCurrent } from '../../source/steps/stored-files/masters-daemon';
import { certified } from '../commands/certs/certified';
import { MASTERS } from '../commands/install/etcd-host';
import type { Installed } from '../commands/readd/installed';
import { UpgradeHost } from '../commands/upgrade/upgrade-host';
import { apply } from '../support/apply';
import { FakeHost } from '../support/fake-host';
import { LEASE } from '../fakes/api';
import { answer } from '../support/http-answer';
import { fileStep, fine, given, portsOn, recipeOf } from './ports';

const OLDER = { version: '0.1.9', committed: 1_900_000_000 };
const NEWER = { ...thisBuild, committed: 1_798_761_600 };
const RECORD = /configmaps\/kube-el7-install-build$/;
const markOf = (build: Build) => `${orderOf(build)}-20270101T000000Z sum\n`;
const textOf = (build: Build, more = {}) =>
  JSON.stringify({ v: 1, ...build, host: 'master2', program: LAUNCHER, ...more });

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** A master whose cluster has this record. Like the API, it refuses a patch for another version of the object. */
function master(text?: string) {
  const api = { text, version: 1, silent: /^$/, refuses: false };
  const host = new UpgradeHost(installed)
    .answer(/^sh -c set -e; umask 077\s+rm -rf "\$3\.new"/)
    .respond(RECORD, ({ url }) => {
      if (api.silent.test(url)) return { error: 'connect ECONNREFUSED' };
      const metadata = { resourceVersion: String(api.version) };
      return api.text === undefined
        ? answer('', 404)
        : answer({ metadata, data: { 'build.json': api.text } });
    })
    .accept((path, { metadata, data }) => {
      if (!RECORD.test(path)) return undefined;
      if (api.refuses) return answer('etcdserver: mvcc: database space exceeded', 500);
      if (api.text !== undefined && metadata.resourceVersion !== String(api.version)) return answer('', 409);
      Object.assign(api, { text: data['build.json'], version: api.version + 1 });
      return undefined;
    });
  return { host, api, recorded: () => JSON.parse(api.text ?? '{}') };
}

/** What was changed. Every run that may change the cluster writes the lease. */
const besidesLease = (host: FakeHost) =>
  host.changes.map(({ what }) => what).filter(what => !what.endsWith(LEASE));

/** The checks and the run of a command, each on its own. */
async function command(host: FakeHost, more: Partial<Recipe> = {}, steps = [fileStep('/etc/made', 'x\n')]) {
  const settings = { ...installed.settings, others: [] };
  const recipe = { ...recipeOf([fine], steps), changes: 'cluster', ...more } as const;
  const { installer } = await openInstaller(given, recipe, portsOn(host));
  const seen: Event[] = [];
  const listener = (event: Event) => seen.push(event);
  return {
    findings: async () => {
      await installer.preflight(settings, listener);
      return seen.flatMap(one => (one.type === 'check-finished' && one.id === 'build' ? one.findings : []));
    },
    run: () =>
      installer.run(settings, {
        listener,
        ask: () => Promise.resolve('quit'),
        signal: new AbortController().signal,
      }),
  };
}

it('orders builds by their version as numbers, then by the time of their commit', () => {
  const all = [
    { version: '0.2.0', committed: 0 },
    { version: '0.2.0', committed: 999_999_999 },
    { version: '0.2.0', committed: 1_798_761_600 },
    { version: '0.9.10', committed: 1 },
    { version: '0.10.0', committed: 0 },
  ];
  for (const [at, one] of all.entries()) {
    expect(all.map(other => isNewer(one, other))).toEqual(all.map((_, place) => place < at));
    expect(buildIn(markOf(one))).toEqual(one);
  }
});

describe('an older build', () => {
  it.each([
    ['the cluster', () => master(textOf(NEWER)).host],
    [
      'the cluster, through another master',
      () => {
        const { host, api } = master(textOf(NEWER));
        api.silent = new RegExp(MASTERS[0].address);
        return host;
      },
    ],
    ['this master', () => master(textOf(OLDER)).host.put(NEWEST_BUILD, textOf(NEWER))],
    ['a worker', () => new FakeHost({ [KUBELET_CONF]: '', [NEWEST_BUILD]: textOf(NEWER) })],
  ])('is refused before any change if %s has recorded a newer one', async (_, make) => {
    const host = make();
    const { findings, run } = await command(host);
    expect(await findings()).toEqual([
      {
        level: 'fatal',
        code: 'older-build',
        message: expect.stringContaining(`${NEWER.version} of 2027-01-01 00:00:00 UTC`),
        fix: expect.stringContaining('On master2, it is `/usr/bin/kube-el7-install`'),
      },
    ]);
    await expect(run()).rejects.toMatchObject({ report: { code: 'older-build' } });
    expect(besidesLease(host)).toEqual([]);
  });

  it('is refused without the API if the kept program is newer', async () => {
    const { host, api } = master();
    const { run } = await command(host.put(KEPT_PROGRAM_MARK, markOf(NEWER)));
    api.silent = /./;
    await expect(run()).rejects.toMatchObject({ report: { code: 'older-build' } });
  });

  it('runs a command that changes only the host, such as snapshot save, and records nothing', async () => {
    const { host } = master(textOf(NEWER));
    const { findings, run } = await command(host, { command: 'snapshot save', changes: 'host' });
    expect(await findings()).toEqual([]);
    expect(await run()).toBe('succeeded');
    expect(besidesLease(host)).toEqual(['/etc/made']);
  });

  it('may install a host that is in no cluster any more', async () => {
    const host = new FakeHost({ [NEWEST_BUILD]: textOf(NEWER) }).answer(/hostname|uname/, 'master1\n');
    expect(await (await command(host)).run()).toBe('succeeded');
    expect(JSON.parse(host.text(NEWEST_BUILD) ?? '')).toMatchObject(thisBuild);
  });

  it('replaces neither the kept program nor its launcher', async () => {
    const launcher = '#!/bin/sh\n# Written by kube-el7-install: a newer one\n';
    const host = new FakeHost({ [KEPT_PROGRAM_MARK]: markOf(NEWER), [LAUNCHER]: launcher });
    expect(await apply([keepProgram()], host)).toEqual([]);
  });

  it("stops before it replaces the masters' scripts, if it began without the API", async () => {
    const scripts = answer({ data: { 'make-master.sh': 'of another build' } });
    const changes = (build: Build) => {
      const host = master(textOf(build)).host.respond(/configmaps\/kube-el7-install-masters$/, scripts);
      return mastersCurrent(host, installed.settings, MASTERS[0]);
    };
    expect(await changes(OLDER)).not.toEqual([]);
    await expect(changes(NEWER)).rejects.toMatchObject({ report: { code: 'older-build' } });
  });
});

describe('a run that changes the cluster', () => {
  const changing = (path: string, meanwhile: () => void) =>
    step({
      id: 'one-file',
      title: 'Write a file',
      probe: async host => (await host.stat(path)) !== undefined,
      plan: done => (done ? (meanwhile(), []) : write(path, 'x\n', 0o644)),
    });

  it.each([
    ['no record, as 0.1.0 leaves it', undefined],
    ['a damaged record', '{"version": 5'],
    ['an older build', textOf(OLDER)],
  ])('records its build before its first change, in a cluster with %s', async (_, text) => {
    const { host, recorded } = master(text);
    expect(await (await command(host)).run()).toBe('succeeded');
    expect(recorded()).toMatchObject({ v: 1, ...thisBuild, host: 'master1' });
    expect(JSON.parse(host.text(NEWEST_BUILD) ?? '')).toEqual(recorded());
    expect(besidesLease(host).at(-1)).toBe('/etc/made');
  });

  it.each([
    ['replaces the kept program of 0.1.0', undefined, '20270101T000000Z sum\n'],
    ['keeps its program on a master without one, because older ones are now refused', textOf(OLDER), ''],
  ])('%s', async (_, text, mark) => {
    const { host, recorded } = master(text);
    if (mark !== '') host.put(KEPT_PROGRAM_MARK, mark);
    await (await command(host)).run();
    expect(buildIn(host.text(KEPT_PROGRAM_MARK) ?? '')).toEqual(thisBuild);
    expect(recorded().program).toBe(LAUNCHER);
  });

  it('says so in its checks if it supersedes another build', async () => {
    const { findings } = await command(master(textOf(OLDER)).host);
    expect(await findings()).toEqual([{ level: 'ok', message: expect.stringContaining('0.1.9 of 2030') }]);
  });

  it("leaves the cluster's record if its program cannot be kept", async () => {
    const { host, recorded } = master(textOf(OLDER));
    host.answer(/copy-program\.sh/, { code: 1, stderr: 'cp: No space left on device' });
    expect(await (await command(host)).run()).toBe('succeeded');
    expect(recorded()).toMatchObject(OLDER);
  });

  it('records nothing if it has nothing to do', async () => {
    const { host } = master(textOf(OLDER));
    expect(await (await command(host.put('/etc/made', 'x\n'))).run()).toBe('succeeded');
    expect(besidesLease(host)).toEqual([]);
  });

  it.each(['reset', 'undo'] as const)('records nothing if it removes the program: %s', async name => {
    const { host, recorded } = master(textOf(OLDER));
    expect(await (await command(host, { command: name })).run()).toBe('succeeded');
    expect(recorded()).toMatchObject(OLDER);
  });

  it('records its build at its end if it has brought back the API', async () => {
    const { host, api, recorded } = master(textOf(OLDER));
    api.silent = /./;
    await (await command(host, {}, [changing('/etc/made', () => (api.silent = /^$/))])).run();
    expect(recorded()).toMatchObject(thisBuild);
  });

  it("keeps a newer build's record that it has restored", async () => {
    const { host, api, recorded } = master();
    await (await command(host, {}, [changing('/etc/made', () => (api.text = textOf(NEWER)))])).run();
    expect(recorded()).toMatchObject(NEWER);
  });

  it('repairs a cluster whose etcd refuses writes', async () => {
    const { host, api } = master();
    api.refuses = true;
    expect(await (await command(host)).run()).toBe('succeeded');
    expect(JSON.parse(host.text(NEWEST_BUILD) ?? '')).toMatchObject(thisBuild);
  });

  it('is refused by a record of a later format', async () => {
    const { findings } = await command(master('{"v": 2}').host);
    expect(await findings()).toMatchObject([{ level: 'fatal', code: 'later-format' }]);
  });
});
