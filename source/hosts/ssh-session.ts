// Starts bash as root on another host, behind whatever its login shell and sudo print.
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import type { Command, CommandResult } from '../engine/host';
import type { Secret } from '../engine/secret';
import { homeOf } from './paths';
import { drained, NOT_FOUND, PATH, TIMED_OUT } from './program';
import { forLoginShell, inOwnEnvironment, shellLine } from './ssh-line';

const LOGIN_MS = 30_000;

/**
 * Runs each text that ends with a null byte, so a text that a lost connection has cut short does not run.
 * It skips the first one: on a host with NOPASSWD, sudo leaves the password there.
 */
const LOOP = `echo "$0"; echo "$0" >&2; read -r -d '' _; while IFS= read -r -d '' text; do eval "$text"; done`;

const PROMPT = '(sudo asks) ';
/** sudo would wait for another password, and take the next input for it. */
const ASKED_AGAIN = /\(sudo asks\) [^]*\(sudo asks\) |try again/;

/** Who logs in; any other user than root needs sudo. */
export interface Account {
  readonly user: string;
  /** If sudo needs one. */
  readonly password?: Secret | undefined;
}

/** The ssh process of a session. Its output is decoded as Latin-1, which keeps every byte. */
export type Session = ChildProcessWithoutNullStreams;

/** How ssh has ended, if bash did not start. */
export interface NoSession extends CommandResult {
  /** The login shell has run our command, so sudo has failed. */
  readonly isLoggedIn: boolean;
}

/** `ssh` has all arguments before the command to run there. */
export function openSession(ssh: Command, account: Account): Promise<Session | NoSession> {
  const [loggedIn, ready] = [randomMark(), randomMark()];
  const bash = inOwnEnvironment({ file: 'bash', args: ['--norc', '-c', LOOP, ready] });
  const line = forLoginShell(`echo ${loggedIn}; exec ${shellLine([...sudo(account), ...bash])}`);
  const child = spawn(ssh.file, [...ssh.args, line], {
    env: { PATH, HOME: homeOf(process.env), LC_ALL: 'C', ...ssh.env },
    ...{ cwd: '/', detached: true },
  });
  const printed = { stdout: '', stderr: '' };
  child.stdin.on('error', () => undefined);
  if (account.user !== 'root' && account.password !== undefined)
    child.stdin.write(`${account.password.reveal()}\n`);
  return new Promise(resolve => {
    const fail = (code: number): void => {
      clearTimeout(timer);
      endSession(child);
      const { stdout, stderr } = printed;
      const isLoggedIn = stdout.includes(loggedIn);
      resolve({ code, stdout, stderr: stderr.replaceAll(PROMPT, ''), isLoggedIn });
    };
    const timer = setTimeout(fail, LOGIN_MS, TIMED_OUT);
    const exited = (code: number | null): void => void drained(child).then(() => fail(code ?? 255));
    child.on('error', () => fail(NOT_FOUND)).once('exit', exited);
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream].setEncoding('latin1').on('data', (text: string) => {
        printed[stream] += text;
        if (Object.values(printed).every(all => all.includes(`${ready}\n`))) {
          clearTimeout(timer);
          for (const output of [child.stdout, child.stderr]) output.removeAllListeners('data');
          child.off('exit', exited).stdin.write('\0');
          resolve(child);
        } else if (ASKED_AGAIN.test(printed.stderr) && account.password !== undefined) child.stdin.end();
      });
    }
  });
}

/** The shell there ends with its input. A program that it has started keeps running. */
export function endSession(child: Session): void {
  for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
  child.kill();
}

/** sudo's refusals are recognized by their English text. */
function sudo({ user, password }: Account): readonly string[] {
  if (user === 'root') return [];
  const asking = password ? ['-k', '-S', '-p', PROMPT] : ['-n'];
  return ['env', 'LC_ALL=C', 'sudo', ...asking, '--'];
}

/** A word that no file or program has. */
export function randomMark(): string {
  return `mark-${randomBytes(12).toString('hex')}`;
}
