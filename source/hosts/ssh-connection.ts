import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { failureIn, type FailureReport } from '../engine/failure';
import type { CommandResult, Command, ExecuteOptions } from '../engine/host';
import { Secret } from '../engine/secret';
import { collect, PATH, STOPPED } from './program';
import { lostFailure } from './ssh-failures';
import { inOwnEnvironment, limited } from './ssh-line';
import { SshLogin, type SshTarget } from './ssh-login';
import { relay } from './ssh-relay';
import { RemoteShell, type Job, type JobEnd } from './ssh-shell';

/** sshd allows ten sessions per connection (MaxSessions). One more shell is left for looks. */
const PROGRAMS = 6;
const RELAYS = 3;
/** Beyond this many in all, a host gets no second shell for programs: each takes three of the 4096 files that EL7 lets a process open. */
const ALL_SHELLS = 300;
/** Additional time for the other host to stop a command after its timeout. */
const MARGIN_MS = 15_000;

let allShells = 0;

interface RunOptions extends ExecuteOptions {
  /** Marks the program as one of that run. */
  readonly run?: string | undefined;
  /** Its input. As with `piped`, the timeout then limits silence. */
  readonly content?: Buffer | undefined;
}

interface Waiting {
  readonly job: Job;
  readonly end: (how: JobEnd) => void;
  readonly fail: (error: unknown) => void;
}

/** The shells on one host. It opens another one while jobs wait, and keeps them for later jobs. */
export class SshConnection {
  readonly login: SshLogin;
  #shells: readonly RemoteShell[] = [];
  #waiting: readonly Waiting[] = [];
  #opening: Promise<void> | undefined;
  #refusal: FailureReport | undefined;
  readonly #waitingRelays: (() => void)[] = [];
  #relays = 0;

  /** `ssh` is the program's name, which tests replace. */
  constructor(
    readonly target: SshTarget,
    ssh?: string,
  ) {
    this.login = new SshLogin(target, ssh);
  }

  /** Why the last login has failed. */
  get refusal(): FailureReport | undefined {
    return this.#refusal;
  }

  /** Runs a command, which outlives the connection. Throws a Failure if ssh fails; the command's own errors are in the result. */
  async run(command: Command, options: RunOptions): Promise<CommandResult> {
    const { timeoutMs, signal, run, content, onLine } = options;
    const { input, piped } = command;
    const text = input instanceof Secret ? input.reveal() : input;
    const transfer = piped === undefined ? content : () => outputOf(piped);
    const limitsSilence = transfer !== undefined;
    const printed = {
      stdout: collect(line => onLine?.('stdout', line)),
      stderr: collect(line => onLine?.('stderr', line)),
    };
    const code = await this.#perform({
      ...{ kind: 'program', signal, limitsSilence, limitMs: timeoutMs + MARGIN_MS },
      words: user => inOwnEnvironment(limitsSilence ? command : limited(command, timeoutMs), { run, user }),
      input: transfer ?? (text === undefined ? undefined : Buffer.from(text)),
      output: (stream, bytes) => printed[stream].take(bytes),
    });
    return { code, stdout: printed.stdout.end(), stderr: printed.stderr.end() };
  }

  /** Lets the shell run a few lines that look at the path in $1. */
  async look(
    lines: string,
    path: string,
    silenceMs: number,
  ): Promise<{ readonly code: number; readonly stdout: Buffer; readonly stderr: string }> {
    const printed = { stdout: [] as Buffer[], stderr: [] as Buffer[] };
    const code = await this.#perform({
      ...{ kind: 'look', limitMs: silenceMs, limitsSilence: true },
      words: () => [lines, path],
      output: (stream, bytes) => printed[stream].push(bytes),
    });
    return { code, stdout: Buffer.concat(printed.stdout), stderr: Buffer.concat(printed.stderr).toString() };
  }

  /** Opens a TCP connection from the other host. Rejects like net.connect, or with a Failure if ssh cannot log in. */
  async connect(server: string, port: number, timeoutMs: number): Promise<Socket> {
    if (!this.#shells.some(({ isOpen }) => isOpen)) await this.look(':', '', timeoutMs);
    const release = await this.#relaySession();
    try {
      return await relay(await this.login.shared(), { server, port, timeoutMs }, release);
    } catch (error) {
      release();
      throw error;
    }
  }

  /** Closes the shells and the connection. A later job logs in again. */
  async close(): Promise<void> {
    for (const { end } of this.#waiting) end({ lost: '' });
    this.#waiting = [];
    await this.#opening;
    for (const shell of this.#shells) shell.close();
    await this.login.close();
  }

  async #perform(job: Job): Promise<number> {
    const how = await new Promise<JobEnd>((end, fail) => {
      this.#waiting = [...this.#waiting, { job, end, fail }];
      this.#dispatch();
    });
    if (how === 'not-begun') return this.#perform(job);
    if (typeof how === 'number') return how;
    throw lostFailure(this.login.attempt, how.lost);
  }

  #dispatch(): void {
    const open = this.#shells.filter(({ isOpen }) => isOpen);
    allShells -= this.#shells.length - open.length;
    this.#shells = open;
    this.#waiting = this.#waiting.filter(waiting => !this.#begin(waiting));
    if (this.#waiting.some(({ job }) => this.#mayStart(job))) this.#opening ??= this.#open();
  }

  /** Whether the job waits no longer. */
  #begin({ job, end, fail }: Waiting): boolean {
    const shell = this.#shells.find(
      ({ doing }) => doing === undefined || (doing === 'look' && job.kind === doing),
    );
    try {
      if (job.signal?.aborted === true) end(STOPPED);
      else if (shell !== undefined && this.#mayStart(job)) shell.begin(job, end);
      else return false;
    } catch (error) {
      fail(error);
    }
    return true;
  }

  #mayStart({ kind }: Job): boolean {
    const programs = this.#shells.filter(({ doing }) => doing === 'program').length;
    const hasFree = this.#shells.some(({ doing }) => doing === undefined);
    return kind === 'look' || programs < (hasFree || allShells < ALL_SHELLS ? PROGRAMS : 1);
  }

  async #open(): Promise<void> {
    try {
      const session = await this.login.open();
      this.#shells = [
        ...this.#shells,
        new RemoteShell(session, this.login.attempt.user, () => this.#dispatch()),
      ];
      allShells += 1;
      this.#refusal = undefined;
    } catch (error) {
      this.#refusal = failureIn(error)?.report;
      for (const { fail } of this.#waiting) fail(error);
      this.#waiting = [];
    }
    this.#opening = undefined;
    this.#dispatch();
  }

  /** Waits for a free session; returns what frees it again, once. */
  async #relaySession(): Promise<() => void> {
    while (this.#relays === RELAYS) await new Promise<void>(resolve => this.#waitingRelays.push(resolve));
    this.#relays += 1;
    let held = true;
    return () => {
      if (!held) return;
      held = false;
      this.#relays -= 1;
      this.#waitingRelays.shift()?.();
    };
  }
}

/** The program ends when nobody reads its output. */
function outputOf({ file, args }: Pick<Command, 'file' | 'args'>): Readable {
  const child = spawn(file, args, { env: { PATH }, cwd: '/', stdio: ['ignore', 'pipe', 'ignore'] });
  return child.on('error', () => undefined).stdout;
}
