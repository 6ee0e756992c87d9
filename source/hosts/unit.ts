import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { open, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonIn } from '../engine/answer';
import { Failure } from '../engine/failure';
import { runProgram } from './program';

/** A program that must survive the process that starts it. */
export interface OwnProgram {
  /** Unique; letters, digits and hyphens. */
  readonly name: string;
  /** The description in systemctl. */
  readonly title: string;
  readonly words: readonly string[];
  /** The file for its standard error. */
  readonly log: string;
  readonly environment: Readonly<Record<string, string>>;
}

export interface OwnProcess {
  /** How it ended; undefined while it runs. */
  ended(): Promise<string | undefined>;
}

/** Starts a program in its own session, so that a closed terminal does not affect it. */
export async function startDetached({ words, log, environment }: OwnProgram): Promise<OwnProcess> {
  const { execa } = await import('execa');
  const [file = '', ...args] = words;
  const output = await open(log, 'a', 0o600);
  try {
    const child = execa(file, args, {
      cwd: '/',
      env: environment,
      extendEnv: false,
      detached: true,
      cleanup: false,
      reject: false,
      buffer: false,
      stdio: ['ignore', 'ignore', output.fd],
    });
    let end: string | undefined;
    child.then(
      ({ exitCode, signal, shortMessage }: { exitCode?: number; signal?: string; shortMessage?: string }) => {
        const how = signal === undefined ? `exit code ${exitCode ?? 'unknown'}` : signal;
        end = exitCode === undefined && signal === undefined ? (shortMessage ?? how) : how;
      },
      (error: unknown) => {
        end = String(error);
      },
    );
    if (child.pid !== undefined) await Promise.race([once(child, 'spawn'), child]);
    child.unref();
    return { ended: () => Promise.resolve(end) };
  } finally {
    await output.close();
  }
}

/** The directory for units that disappear with a reboot (systemd.unit(5)). */
const UNITS = '/run/systemd/system';
const PREFIX = 'kube-el7-install-';
const PATIENCE_MS = 60_000;

/** Quotes a word for a systemd command line, and escapes everything that systemd would replace. */
function quoted(word: string): string {
  const text = word.replace(/["\\]/g, '\\$&').replace(/\$/g, '$$$$').replace(/%/g, '%%');
  return `"${text.replace(/[\x00-\x1f]/g, code => `\\x${code.charCodeAt(0).toString(16).padStart(2, '0')}`)}"`;
}

/**
 * A unit for systemd 219 that deletes its own file at the end. A shell starts the program, because with SELinux enforcing,
 * systemd cannot execute files below /root. With KillMode=process, child processes survive a kill.
 */
export function unitText({ name, title, words, log, environment }: OwnProgram): string {
  return [
    '[Unit]',
    `Description=${title.replace(/%/g, '%%')}`,
    '',
    '[Service]',
    'Type=simple',
    ...Object.entries(environment).map(([key, value]) => `Environment=${quoted(`${key}=${value}`)}`),
    `ExecStart=/bin/sh -c ${[`exec "$@" 2>>"$0"`, log, ...words].map(quoted).join(' ')}`,
    `ExecStopPost=/bin/rm -f ${quoted(join(UNITS, unitName(name)))}`,
    'KillMode=process',
    'UMask=0022',
    '',
  ].join('\n');
}

function unitName(name: string): string {
  return `${PREFIX}${name}.service`;
}

async function systemctl(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await runProgram({ file: 'systemctl', args }, { timeoutMs: PATIENCE_MS });
  if (code === 0) return stdout;
  const seen = stderr.split('\n').filter(line => line !== '');
  const why = reasonIn(seen) ?? `systemctl ${args[0] ?? ''} exited with code ${code}`;
  throw new Failure({
    code: 'engine-not-started',
    message: `systemd did not start the process of the run: ${why}.`,
    hint: 'Nothing was changed. systemctl --failed and journalctl -b show why; docker and the kubelet also need systemd.',
    seen,
  });
}

/** Starts a program as a transient systemd unit, independent of terminals and login sessions. */
export async function startUnit(program: OwnProgram): Promise<OwnProcess> {
  const unit = unitName(program.name);
  const path = join(UNITS, unit);
  await writeFile(path, unitText(program), { mode: 0o644 });
  try {
    await systemctl('daemon-reload');
    // Until then, a killed run is listed as failed.
    await systemctl('reset-failed', `${PREFIX}*`).catch(() => '');
    await systemctl('start', unit);
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
  return {
    async ended() {
      const state = await systemctl('show', unit, '-p', 'ActiveState', '-p', 'Result').catch(() => '');
      const [, active] = /^ActiveState=(.*)$/m.exec(state) ?? [];
      if (active === undefined || /^(active|activating|reloading)$/.test(active)) return undefined;
      return `${active}, ${/^Result=.*$/m.exec(state)?.[0] ?? ''}`;
    },
  };
}

/** Starts it as a unit if systemd runs (sd_booted(3)), otherwise in its own session. */
export function startOwnProcess(program: OwnProgram): Promise<OwnProcess> {
  return existsSync('/run/systemd/system') ? startUnit(program) : startDetached(program);
}
