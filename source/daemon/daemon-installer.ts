import { appendFile, mkdir, readFile, rm, rmdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Listener } from '../engine/event';
import { type RunPosition, newRunId } from '../engine/events';
import { Failure } from '../engine/failure';
import { stepIds } from '../engine/schedule';
import type { OwnProcess, OwnProgram } from '../hosts/unit';
import type { Settings } from '../inputs/settings';
import type { Answers, Arguments, Installer } from '../installer';
import { EngineConnection, follow } from './connection';
import { peek } from './last-run';
import { engineLog, requestFile, runSocket } from './protocol';
import { writeRequest } from './request';

const PAUSE_MS = 25;
/** The interval of checks with systemd, which are more expensive than those of the socket. */
const TRIES_PER_LOOK = 20;
const LAST_LINES = 20;

/** Where and how engines are started. */
export interface DaemonOptions {
  readonly directory: string;
  readonly logDirectory: string;
  readonly product: string;
  /** The command line that starts this program, without arguments. */
  readonly program: readonly string[];
  readonly workingDirectory: string;
  /** The sources of the settings. */
  readonly environment: Readonly<Record<string, string>>;
  readonly home: string;
  start(program: OwnProgram): Promise<OwnProcess>;
}

/**
 * The same installer, except that `run` is performed by a separate process, which survives its terminal.
 * Its command line contains no secrets: its input is in a file that only root can read.
 */
export function daemonInstaller(
  installer: Installer,
  args: Arguments,
  { ...ports }: DaemonOptions,
): Installer {
  const answered = new WeakMap<Settings, Answers>();
  const positions = new WeakMap<Settings, RunPosition>();
  const planned = new WeakMap<Settings, readonly string[]>();
  let implied: Answers = {};
  return {
    ...installer,
    async saveAnswers(answers, replace) {
      const result = await installer.saveAnswers(answers, replace);
      // The engine will read the new file, so the values of the old one have to reach it as answers.
      const { KUBE_VERSION, DOCKER_REGISTRY } = installer.defaults;
      if (result.kind === 'saved') implied = { KUBE_VERSION, DOCKER_REGISTRY };
      return result;
    },
    async settings(given) {
      const answers = { ...implied, ...given };
      const loaded = await installer.settings(answers);
      if ('settings' in loaded) answered.set(loaded.settings, answers);
      return loaded;
    },
    preflight(settings, listener) {
      // A copy, because each preflight check starts its own run.
      return installer.preflight({ ...settings }, event => {
        positions.set(settings, { run: event.run, seq: event.seq });
        listener(event);
      });
    },
    async plan(settings) {
      const plan = await installer.plan(settings);
      planned.set(settings, stepIds(plan.stages));
      return plan;
    },
    async run(settings, options) {
      const { run, seq } = positions.get(settings) ?? { run: newRunId(new Date()), seq: 0 };
      positions.delete(settings);
      const steps = planned.get(settings);
      const listener: Listener = event => {
        // The next run continues this one, so its steps may differ.
        if (event.type === 'run-started') planned.delete(settings);
        options.listener(event);
      };
      const request = requestFile(ports.directory, run);
      const log = await writableLog(ports, run);
      await writeRequest(request, {
        v: 1,
        product: ports.product,
        run,
        seq,
        args: { ...args, logins: installer.ssh?.logins ?? [] },
        values: settings.values,
        ...(steps === undefined ? {} : { steps }),
        asks: args.output === 'screens',
        answers: answered.get(settings) ?? {},
        workingDirectory: ports.workingDirectory,
        environment: ports.environment,
      });
      let left = false;
      try {
        const process = await ports.start({
          name: run,
          title: `kube-el7-install, run ${run}`,
          log,
          words: [...ports.program, 'engine', request],
          environment: { HOME: ports.home },
        });
        const connection = await met(runSocket(ports.directory, run), process, log);
        const outcome = await follow(connection, { ...options, listener }, () => lastOutput(log)).catch(
          waiting(ports.directory),
        );
        left = outcome === 'left';
        return outcome;
      } finally {
        await rm(request, { force: true });
        if (!left) await tidy(log);
      }
    },
  };
}

/** Creates the engine's log: beside its socket if /var/log is full or read-only, because a repair must not depend on it. */
async function writableLog({ logDirectory, directory }: DaemonOptions, run: string): Promise<string> {
  const create = async (base: string): Promise<string> => {
    const log = engineLog(base, run);
    await mkdir(dirname(log), { recursive: true, mode: 0o700 });
    await appendFile(log, '', { mode: 0o600 });
    return log;
  };
  return create(logDirectory).catch(() => create(directory));
}

async function met(socket: string, process: OwnProcess, log: string): Promise<EngineConnection> {
  for (let tries = 1; ; tries += 1) {
    const connection = await EngineConnection.to(socket);
    if (connection !== undefined) return connection;
    const end = tries % TRIES_PER_LOOK === 0 ? await process.ended() : undefined;
    if (end !== undefined) {
      throw new Failure({
        code: 'engine-not-started',
        message: `The process of the run exited before the run started (${end}); nothing was changed.`,
        hint: 'The lines below are its output. Run the same command again; if the error repeats, report a bug with these lines.',
        seen: await lastOutput(log),
      });
    }
    await delay(PAUSE_MS);
  }
}

/** Another run may still be in progress because it waits for an answer. */
function waiting(directory: string): (error: unknown) => Promise<never> {
  return async error => {
    if (!(error instanceof Failure) || error.report.code !== 'locked') throw error;
    const { question } = (await peek(directory)) ?? {};
    if (question === undefined) throw error;
    throw new Failure({
      ...error.report,
      hint: 'The run waits for an answer. Run kube-el7-install attach in a terminal to give it.',
      seen: [question.text],
    });
  };
}

async function lastOutput(log: string): Promise<readonly string[]> {
  const text = await readFile(log, 'utf8').catch(() => '');
  return text
    .split('\n')
    .filter(line => line !== '')
    .slice(-LAST_LINES);
}

/** Deletes the empty log of an engine without output, and its empty directory. */
async function tidy(log: string): Promise<void> {
  try {
    if ((await stat(log)).size > 0) return;
    await rm(log);
    await rmdir(dirname(log));
  } catch {
    // The directory contains the run's own logs.
  }
}
