import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runEngine } from '../../source/daemon/main';
import { daemonInstaller, type DaemonOptions } from '../../source/daemon/daemon-installer';
import { takeRequest } from '../../source/daemon/request';
import type { Answers, Arguments, Recipe } from '../../source/installer';
import type { Event } from '../../source/engine/event';
import { Failure } from '../../source/engine/failure';
import { openInstaller, type Ports } from '../../source/run/installation';
import { portsOf, type ProcessContext } from '../../source/run/process-context';
import { openedSnapshot } from '../../source/snapshots/opened';
import { withOverrides } from '../../source/engine/host';
import type { OwnProgram } from '../../source/hosts/unit';
import { FakeHost } from '../support/fake-host';
import { fileStep, fine, given, portsOn, recipeOf, TOKEN } from '../run/ports';
import { folder } from './places';

const FILES = { '/site/variables': 'DOCKER_REGISTRY=10.0.0.5:5000\n' };
const PRODUCT = 'kube-el7-install test';

interface Options {
  readonly host?: FakeHost;
  readonly given?: Partial<Arguments>;
  readonly recipe?: Recipe;
  readonly answers?: Answers;
  /** Answers that are saved as ./variables first; the file's text is a stand-in. */
  readonly saved?: Answers;
  /** Replaces the start of the engine. */
  readonly start?: DaemonOptions['start'];
  readonly product?: string;
  /** Gets the signal that stops the engine. */
  readonly onOpen?: (stop: AbortSignal) => void;
  /** Ctrl-C in the front. */
  readonly signal?: AbortSignal;
}

/** An installer whose engine is started as in production, but in this process. */
async function installing(options: Options = {}) {
  const { host = new FakeHost(FILES), recipe = recipeOf() } = options;
  const commandLine = { ...given, ...options.given };
  const ports: Ports = portsOn(host);
  const directory = folder();
  const started: { readonly program: OwnProgram; readonly request: string; readonly mode: number }[] = [];
  let code: Promise<number> | undefined;
  const start: DaemonOptions['start'] = program => {
    const file = program.words[program.words.length - 1] ?? '';
    started.push({ program, request: readFileSync(file, 'utf8'), mode: statSync(file).mode & 0o777 });
    code = runEngine({
      file,
      product: options.product ?? PRODUCT,
      signal: new AbortController().signal,
      open: (request, stop) => {
        options.onOpen?.(stop);
        const { args, run, seq } = request;
        return openInstaller(args, recipe, { ...ports, ...request }, { run, seq });
      },
      complain: () => undefined,
      exit: () => undefined,
    });
    return Promise.resolve({ ended: () => Promise.resolve(undefined) });
  };
  const { installer } = await openInstaller(commandLine, recipe, ports);
  const saveAnswers = async (answers: Answers) => {
    const path = '/site/variables';
    await host.write(path, Buffer.from(`DOCKER_REGISTRY=${answers.DOCKER_REGISTRY}\n`), 0o600);
    return { kind: 'saved', path } as const;
  };
  const wrapped = daemonInstaller({ ...installer, saveAnswers }, commandLine, {
    ...{ directory, logDirectory: ports.directories.logDirectory, product: PRODUCT },
    program: ['node', 'program.cjs'],
    ...{ workingDirectory: '/site', environment: {}, home: '/root' },
    start: options.start ?? start,
  });
  if (options.saved !== undefined) await wrapped.saveAnswers(options.saved, true);
  const loaded = await wrapped.settings(options.answers ?? {});
  if (!('settings' in loaded)) throw new Error('no settings');
  const { settings } = loaded;
  const seen: Event[] = [];
  const run = (ask = (): Promise<string> => Promise.resolve('quit')) =>
    wrapped.run(settings, {
      listener: event => seen.push(event),
      ask,
      signal: options.signal ?? new AbortController().signal,
    });
  const preflight = () => wrapped.preflight(settings, event => seen.push(event));
  return {
    host,
    ports,
    directory,
    started,
    seen,
    run,
    preflight,
    plan: () => wrapped.plan(settings),
    code: () => code,
  };
}

describe('a run in a separate engine process', () => {
  it('continues the event stream of its preflight, and leaves no temporary files', async () => {
    const { host, seen, run, preflight, directory, code, ports } = await installing();
    await preflight();
    expect(await run()).toBe('succeeded');
    expect(host.text('/etc/made')).toBe('x\n');
    expect(seen.map(event => event.seq)).toEqual(seen.map((_, index) => index + 1));
    expect(new Set(seen.map(event => event.run)).size).toBe(1);
    expect(seen[0]?.type).toBe('check-started');
    expect(seen[seen.length - 1]).toMatchObject({ type: 'run-finished', outcome: 'succeeded' });
    expect(await code()).toBe(0);
    expect(readdirSync(directory)).toEqual([]);
    const log = join(ports.directories.logDirectory, seen[0]?.run ?? '');
    expect(readdirSync(log)).not.toContain('engine.log');
  });

  it('gets a new ID each time, with or without a new preflight', async () => {
    const { seen, run, preflight } = await installing();
    await preflight();
    await run();
    await run();
    await preflight();
    await run();
    expect(new Set(seen.map(event => event.run)).size).toBe(3);
  });

  it('gets a token from a private file that it removes, not from arguments or environment', async () => {
    const { host, run, started, seen } = await installing({
      given: { token: TOKEN },
      recipe: recipeOf([fine], [fileStep('/etc/made', `token ${TOKEN}\n`)]),
    });
    expect(await run()).toBe('succeeded');
    expect(host.text('/etc/made')).toContain(TOKEN);
    const [{ program, request, mode } = { program: undefined, request: '', mode: 0 }] = started;
    expect(mode).toBe(0o600);
    expect(request).toContain(TOKEN);
    expect(JSON.stringify(program)).not.toContain(TOKEN);
    expect(JSON.stringify(seen)).not.toContain(TOKEN);
    expect(existsSync(program?.words[3] ?? '')).toBe(false);
  });

  it('asks about a failed step if it is interactive, and retries in the same run', async () => {
    const host = new FakeHost(FILES);
    const write = host.write.bind(host);
    host.write = () => Promise.reject(new Failure({ code: 'disk-full', message: 'Full.' }));
    const { seen, run } = await installing({ host, given: { yes: false, output: 'screens' } });
    const outcome = await run(() => {
      host.write = write;
      return Promise.resolve('retry');
    });
    expect(outcome).toBe('succeeded');
    expect(seen.filter(({ type }) => type === 'run-started')).toHaveLength(1);
    expect(seen.find(({ type }) => type === 'answer')).toMatchObject({ choice: 'retry' });
  });

  it('ends at the first Ctrl-C while it opens a copy of the data before its first step', async () => {
    const ctrlC = new AbortController();
    let stop: AbortSignal | undefined;
    const work: Recipe['work'] = async settings => {
      const local = portsOf({} as ProcessContext, stop).host();
      const slow = withOverrides(local, {
        query: (_, options) => local.query({ file: 'sleep', args: ['20'] }, options),
      });
      ctrlC.abort();
      await openedSnapshot(slow, { settings, here: { hostname: 'master1', address: '10.0.0.1' } }, '/a.db');
      throw new Error('the stopped program counts as a result');
    };
    const { run, code } = await installing({
      recipe: { ...recipeOf(), work },
      signal: ctrlC.signal,
      onOpen: signal => (stop = signal),
    });
    expect([await run(), await code()]).toEqual(['interrupted', 0]);
  });

  it('asks nothing with --yes', async () => {
    const host = new FakeHost(FILES);
    host.write = () => Promise.reject(new Failure({ code: 'disk-full', message: 'Full.' }));
    const { run } = await installing({ host });
    expect(await run(() => Promise.reject(new Error('asked')))).toBe('failed');
  });

  it('is refused with "locked" while the lock is held', async () => {
    const first = await installing();
    const { run, ports } = first;
    const { takeLock } = await import('../../source/engine/lock');
    const lock = await takeLock(join(ports.directories.stateDirectory, 'lock'));
    await expect(run()).rejects.toMatchObject({ report: { code: 'locked' } });
    await lock.release();
    expect(await run()).toBe('succeeded');
  });

  it('changes nothing if the values or the program version differ from the confirmed ones', async () => {
    const { host, run } = await installing();
    await host.write('/site/variables', Buffer.from('DOCKER_REGISTRY=other.example\n'), 0o644);
    const changed = host.changes.length;
    await expect(run()).rejects.toMatchObject({ report: { code: 'values-changed' } });
    expect(host.changes).toHaveLength(changed);
    const other = await installing({ product: 'kube-el7-install 9' });
    await expect(other.run()).rejects.toMatchObject({ report: { code: 'values-changed' } });
    expect(other.host.changes).toEqual([]);
  });

  it('runs if the confirmed values have only moved in their file', async () => {
    const { host, run } = await installing();
    await host.write('/site/variables', Buffer.from(`# Saved.\n${FILES['/site/variables']}`), 0o644);
    expect(await run()).toBe('succeeded');
  });

  it('runs with an answer that was taken back after it was saved', async () => {
    const { run } = await installing({ saved: { DOCKER_REGISTRY: 'other.example' } });
    expect(await run()).toBe('succeeded');
  });

  it.each([
    [{}, 'ssh', {}],
    [{ ssh: { user: 'admin' } }, 'ssh', { user: 'admin' }],
    [{ ssh: { user: 'admin' } }, 'command', undefined],
  ] as const)('joins masters as answered: flags %j, answer %s', async (flags, join, ssh) => {
    const used: unknown[] = [];
    const recipe: Recipe = {
      ...recipeOf(),
      work: (settings, ...rest) => {
        used.push(settings.ssh);
        return recipeOf().work(settings, ...rest);
      },
    };
    const { run } = await installing({ given: flags, answers: { join }, recipe });
    expect(await run()).toBe('succeeded');
    expect(used).toEqual([ssh]);
  });

  it('changes nothing if its steps differ from the plan that was shown', async () => {
    const steps = [fileStep('/etc/made', 'x\n')];
    const { host, plan, run } = await installing({ recipe: recipeOf([], steps) });
    await plan();
    steps.push({ ...fileStep('/etc/more', 'x\n'), id: 'more' });
    for (const attempt of ['first', 'repeated'])
      await expect(run(), attempt).rejects.toMatchObject({ report: { code: 'values-changed' } });
    expect(host.changes).toEqual([]);
    await plan();
    steps.reverse();
    expect(await run()).toBe('succeeded');
  });

  it('succeeds even if the log directory cannot be created', async () => {
    const { run, ports, directory } = await installing();
    writeFileSync(ports.directories.logDirectory, 'a file in its place');
    expect(await run()).toBe('succeeded');
    expect(readdirSync(directory)).toEqual([]);
  });

  it('reports a full disk as disk-full, not as a bug', async () => {
    const full = Object.assign(new Error('ENOSPC'), { code: 'ENOSPC', syscall: 'write' });
    const { run } = await installing({ recipe: { ...recipeOf(), work: () => Promise.reject(full) } });
    await expect(run()).rejects.toMatchObject({ report: { code: 'disk-full' } });
  });

  it("that hits a bug rethrows it in the client, with the engine's stack", async () => {
    const recipe = { ...recipeOf(), work: () => Promise.reject(new TypeError('a bug')) };
    const { run, code } = await installing({ recipe });
    const error: unknown = await run().catch((reason: unknown) => reason);
    expect(error).not.toBeInstanceOf(Failure);
    expect((error as Error).stack).toMatch(/TypeError: a bug\n\s+at /);
    expect(await code()).toBe(1);
  });

  it('whose process exits early fails with its output, and the request file is removed', async () => {
    const { run, directory } = await installing({
      start: async program => {
        const { writeFile } = await import('node:fs/promises');
        await writeFile(program.log, 'node: bad option\n');
        return { ended: () => Promise.resolve('exit code 9') };
      },
    });
    await expect(run()).rejects.toMatchObject({
      report: { code: 'engine-not-started', seen: ['node: bad option'] },
    });
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe('the request file of an engine', () => {
  const request = {
    ...{ v: 1, product: PRODUCT, run: 'a-run', seq: 3, args: given, answers: {}, values: [] },
    ...{ workingDirectory: '/', environment: { TOKEN }, asks: false },
  };

  it.each([
    ['"run" is missing', { ...request, run: undefined }],
    ['"run" is not', { ...request, run: '../a-run' }],
    ['"v" is not 1', { ...request, v: 2 }],
    ['"args" is not valid', { ...request, args: null }],
    ['"values.0.source" is missing', { ...request, values: [{ name: 'vip', value: 'x' }] }],
    ['"environment.TOKEN" is not string', { ...request, environment: { TOKEN: [TOKEN] } }],
    ['"v" is missing', [TOKEN]],
    ['it is not Object', TOKEN],
    ['it is not Object', undefined],
  ])('is rejected and kept if it is invalid: %s', async (wrong, value) => {
    const path = join(folder(), 'a-run.request');
    // undefined stands for a file that is not JSON.
    writeFileSync(path, value === undefined ? `{${TOKEN}` : JSON.stringify(value));
    const refused = await takeRequest(path).catch((error: unknown) => error);
    expect(refused).toMatchObject({
      report: { code: 'no-request', message: expect.stringContaining(`${path}: ${wrong}`) as string },
    });
    expect(JSON.stringify(refused)).not.toContain(TOKEN);
    expect(existsSync(path)).toBe(true);
  });

  it('is removed when it is read, and unknown fields are kept', async () => {
    const path = join(folder(), 'a-run.request');
    writeFileSync(path, JSON.stringify({ ...request, later: true }));
    expect(await takeRequest(path)).toEqual({ ...request, later: true });
    expect(existsSync(path)).toBe(false);
  });
});
