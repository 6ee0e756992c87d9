// Commands as text for the shells on another host.
import type { Command } from '../engine/host';
import { PATH, RUN_VARIABLE } from './program';

/** A word that every shell passes unchanged, short enough for old versions of csh; in groups of four base64 characters, no part is only padding. */
const WORD = 400;

/**
 * Decodes its words and runs them as a command. Within single quotes, it contains nothing that is special in csh, fish or zsh: no "!", backslash or line break.
 * It leaves the user's home: on NFS, root may not enter that, and `find` then fails.
 */
const UNPACK = `cd /; umask 022; PATH="$PATH:/usr/sbin:/usr/bin:/sbin:/bin"; eval "$(printf %s "$@" | base64 -d)"`;

/** A POSIX shell's command, as a line that any login shell runs: sshd passes every command to that shell (sshd(8), LOGIN PROCESS). */
export function forLoginShell(command: string): string {
  const packed = Buffer.from(command).toString('base64');
  const words = packed.match(new RegExp(`.{1,${WORD}}`, 'g')) ?? [];
  return `sh -c '${UNPACK}' sh ${words.join(' ')}`;
}

/** The only place that quotes words for a shell on another host. */
export function shellLine(words: readonly string[]): string {
  if (words.some(word => word.includes('\0'))) throw new Error('an argument cannot contain a null byte');
  return words.map(word => `'${word.replaceAll("'", `'\\''`)}'`).join(' ');
}

/** Tells a program who has logged in, if that is not root. */
export const LOGIN_VARIABLE = 'KUBE_EL7_INSTALL_LOGIN';

/**
 * The words of a command, with the same environment as on this host. Otherwise, kubeadm would use a proxy that the login sets
 * (/etc/environment, /etc/profile.d), and write it into manifests. `run` marks the program, so that it can be found after the run was killed.
 */
export function inOwnEnvironment(
  { file, args, env }: Command,
  { run, user = 'root' }: { readonly run?: string | undefined; readonly user?: string } = {},
): readonly string[] {
  const variables = {
    PATH,
    HOME: '/root',
    LC_ALL: 'C',
    ...(run === undefined ? {} : { [RUN_VARIABLE]: run }),
    ...(user === 'root' ? {} : { [LOGIN_VARIABLE]: user }),
    ...env,
  };
  return ['env', '-i', ...Object.entries(variables).map(entry => entry.join('=')), file, ...args];
}

/** A shell script as a command; its arguments are $1, $2 and so on. */
export function script(text: string, ...words: readonly string[]): Command {
  return { file: 'sh', args: ['-c', text, 'sh', ...words] };
}

/** The time between SIGTERM and SIGKILL. */
const GRACE_SECONDS = 5;

/** The command with a timeout on the other host, after which its exit code is 124. */
export function limited({ file, args, ...rest }: Command, timeoutMs: number): Command {
  const seconds = Math.max(1, Math.ceil(timeoutMs / 1000));
  return { file: 'timeout', args: ['-k', String(GRACE_SECONDS), String(seconds), file, ...args], ...rest };
}
