import type { ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import { StringDecoder } from 'node:string_decoder';
import type { ExecaChildProcess } from 'execa';
import type { Command, CommandResult, ExecuteOptions } from '../engine/host';
import { Secret } from '../engine/secret';
import { homeOf } from './paths';
import { Spool } from './spool';

/** The environment variable that identifies the programs of a run, even after the run was killed. */
export const RUN_VARIABLE = 'KUBE_EL7_INSTALL_RUN';

/** The packages' programs first: sites have other versions of kubectl, kubeadm or docker in /usr/local/bin. */
export const PATH = '/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin';
export const NOT_FOUND = 127;
export const NOT_EXECUTABLE = 126;
export const TIMED_OUT = 124;
export const STOPPED = 130;
/** The time between SIGTERM and SIGKILL. */
const GRACE_MS = 5000;
/** The longest wait for a program after SIGKILL. */
const KILLED_MS = 15_000;
const STUCK = 'does not end after SIGKILL: it probably waits for a disk or a file server (see dmesg)';
/** A child process may keep the pipes open after the program has exited; this is the maximum time to wait for it. */
export const DRAIN_MS = 2000;
const LONGEST_LINE = 64 * 1024;
const LONGEST_OUTPUT = 32 * 1024 * 1024;

/**
 * Runs a program without a shell, in its own process group: a Ctrl-C in the terminal does not reach it, and a
 * timeout stops it together with its child processes. The environment is minimal, and messages are in English.
 */
export async function runProgram(
  command: Command,
  options: ExecuteOptions & {
    readonly run?: string | undefined;
    /** It keeps running when the installer is killed: for programs that change something. */
    readonly outlive?: boolean;
    /** It gets SIGTERM when the installer exits: for queries that take minutes. */
    readonly endsAtExit?: boolean | undefined;
  },
): Promise<CommandResult> {
  // Loaded here, because the first screen starts no program.
  const { execa } = await import('execa');
  if (options.signal?.aborted) return { code: STOPPED, stdout: '', stderr: '' };
  const stdout = collect(line => options.onLine?.('stdout', line));
  const stderr = collect(line => options.onLine?.('stderr', line));
  const spools = options.outlive ? [await Spool.open(stdout.take), await Spool.open(stderr.take)] : undefined;
  const [out, err] = spools?.map(spool => spool.descriptor) ?? [];
  const child = execa(command.file, command.args, {
    env: {
      PATH,
      HOME: homeOf(process.env),
      LC_ALL: 'C',
      ...(options.run === undefined ? {} : { [RUN_VARIABLE]: options.run }),
      ...command.env,
    },
    extendEnv: false,
    shell: false,
    // The installer's working directory may not exist any more.
    cwd: '/',
    detached: true,
    cleanup: false,
    buffer: false,
    reject: false,
    stdio: [command.input === undefined ? 'ignore' : 'pipe', out ?? 'pipe', err ?? 'pipe'],
  });
  const ended = exitCodeOf(child);
  child.stdout?.on('data', stdout.take);
  child.stderr?.on('data', stderr.take);
  // A program that exits without reading its input is not an error here.
  child.stdin?.on('error', () => undefined);
  child.stdin?.end(command.input instanceof Secret ? command.input.reveal() : command.input);

  let stopped: number | undefined;
  let patience: NodeJS.Timeout | undefined;
  let giveUp: (code: number) => void = nothing;
  const stop = (code: number) => {
    // A second SIGTERM would end the programs with which a script cleans up.
    if (stopped === undefined) endGroup(child);
    stopped ??= code;
    // A program that waits for a disk ends only when that answers. After SIGKILL, it runs none of its own code.
    patience ??= setTimeout(() => {
      stderr.take(Buffer.from(`\nprocess ${child.pid ?? ''} ${STUCK}\n`));
      giveUp(code);
    }, GRACE_MS + KILLED_MS);
  };
  const timer = setTimeout(stop, options.timeoutMs, TIMED_OUT);
  const abort = () => stop(STOPPED);
  options.signal?.addEventListener('abort', abort);
  if (options.endsAtExit) process.on('exit', abort);
  try {
    const code = await Promise.race([ended, new Promise<number>(resolve => (giveUp = resolve))]);
    await (spools ? Promise.all(spools.map(spool => spool.close())) : drained(child));
    return { code: stopped ?? code, stdout: stdout.end(), stderr: stderr.end() };
  } finally {
    clearTimeout(timer);
    clearTimeout(patience);
    options.signal?.removeEventListener('abort', abort);
    process.off('exit', abort);
  }
}

/** The exit code like in a shell: 128 plus the signal's number after a signal. */
async function exitCodeOf(child: ExecaChildProcess): Promise<number> {
  if (child.pid === undefined) {
    const { code } = (await child) as { readonly code?: string };
    return code === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
  }
  child.then(nothing, nothing);
  return new Promise(resolve => {
    void child.once('exit', (code, signal) =>
      resolve(code ?? 128 + (signal === null ? 0 : constants.signals[signal])),
    );
  });
}

/** The promise of execa is ignored: it often rejects only because of an exit code. */
function nothing(): void {
  // See above.
}

/** Resolves when both pipes are closed, or after a timeout. */
export async function drained(child: Pick<ChildProcess, 'stdout' | 'stderr'>): Promise<void> {
  // A program that could not be started has no streams, in spite of the types.
  const open = [child.stdout, child.stderr].filter(stream => stream?.destroyed === false);
  if (open.length === 0) return;
  await new Promise<void>(resolve => {
    const timer = setTimeout(resolve, DRAIN_MS);
    let left = open.length;
    for (const stream of open) {
      stream?.once('close', () => {
        left -= 1;
        if (left > 0) return;
        clearTimeout(timer);
        resolve();
      });
    }
  });
  for (const stream of open) stream?.destroy();
}

/** Collects text and calls back for each line; a carriage return, as in progress bars, also ends a line. */
export function collect(onLine: (line: string) => void): {
  readonly take: (chunk: Buffer) => void;
  readonly end: () => string;
} {
  const decoder = new StringDecoder('utf8');
  const chunks: string[] = [];
  let length = 0;
  let rest = '';
  const take = (text: string) => {
    if (length < LONGEST_OUTPUT) chunks.push(text);
    length += text.length;
    const lines = (rest + text).split(/\r?\n|\r(?!$)/);
    rest = lines.pop() ?? '';
    if (rest.length > LONGEST_LINE) {
      lines.push(rest);
      rest = '';
    }
    for (const line of lines) if (line !== '') onLine(line);
  };
  return {
    take: chunk => take(decoder.write(chunk)),
    end: () => {
      take(decoder.end());
      if (rest.trim() !== '') onLine(rest.replace(/\r$/, ''));
      return chunks.join('');
    },
  };
}

function endGroup(child: ExecaChildProcess): void {
  signalGroup(child.pid, 'SIGTERM');
  setTimeout(() => signalGroup(child.pid, 'SIGKILL'), GRACE_MS).unref();
}

function signalGroup(pid: number | undefined, signal: NodeJS.Signals): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, signal);
  } catch {
    // The process group is already gone.
  }
}
