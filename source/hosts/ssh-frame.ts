import { randomBytes } from 'node:crypto';
import type { CommandResult, ExecuteOptions, Command } from '../engine/host';
import { Secret } from '../engine/secret';
import { PATH, RUN_VARIABLE } from './program';

/** A word that every shell passes unchanged, short enough for old versions of csh; in groups of four base64 characters, no part is only padding. */
const WORD = 400;

/**
 * Decodes its words and runs them as a command. Within single quotes, it contains nothing that is special in csh, fish or zsh: no "!", backslash or line break.
 * It leaves the user's home: on NFS, root may not enter that, and `find` then fails.
 */
const UNPACK = `cd /; umask 022; PATH="$PATH:/usr/sbin:/usr/bin:/sbin:/bin"; eval "$(printf %s "$@" | base64 -d)"`;

/**
 * Separates the output of a command on another host from that of the login shell: sshd passes every
 * command to that shell, which first reads its own files (sshd(8), LOGIN PROCESS; bash(1), INVOCATION).
 */
export class Frame {
  readonly #begin: string;
  readonly #end: string;

  constructor(mark = randomBytes(12).toString('hex')) {
    this.#begin = `begin-${mark}`;
    this.#end = `end-${mark}`;
  }

  /** The command line for ssh: a POSIX shell runs the command, with marks before and after its output in both streams. */
  line(command: string): string {
    const marked = [
      `printf '\\n%s\\n' ${this.#begin}; printf '\\n%s\\n' ${this.#begin} >&2`,
      command,
      `c=$?; printf %s ${this.#end}; printf %s ${this.#end} >&2; exit $c`,
    ].join('\n');
    const packed = Buffer.from(marked).toString('base64');
    const words = packed.match(new RegExp(`.{1,${WORD}}`, 'g')) ?? [];
    return `sh -c '${UNPACK}' sh ${words.join(' ')}`;
  }

  /** Whether the command was started, with any result. */
  hasStarted({ stdout, stderr }: CommandResult): boolean {
    return [stdout, stderr].some(text => text.includes(`${this.#begin}\n`));
  }

  /** Whether it exited by itself. */
  ended({ stdout, stderr }: CommandResult): boolean {
    return [stdout, stderr].some(text => text.includes(this.#end));
  }

  /** The command's own part of the output. */
  result({ code, stdout, stderr }: CommandResult): CommandResult {
    return { code, stdout: this.#within(stdout), stderr: this.#within(stderr) };
  }

  /** Passes on only the command's own lines, as they arrive. */
  lines(onLine: ExecuteOptions['onLine']): ExecuteOptions['onLine'] {
    if (onLine === undefined) return undefined;
    const state = { stdout: 'before', stderr: 'before' };
    return (stream, line) => {
      if (state[stream] === 'before') {
        if (line === this.#begin) state[stream] = 'within';
        return;
      }
      if (state[stream] === 'after') return;
      const at = line.indexOf(this.#end);
      if (at !== -1) state[stream] = 'after';
      const own = at === -1 ? line : line.slice(0, at);
      if (own !== '') onLine(stream, own);
    };
  }

  #within(text: string): string {
    const begin = text.indexOf(`${this.#begin}\n`);
    if (begin === -1) return '';
    const own = text.slice(begin + this.#begin.length + 1);
    const end = own.lastIndexOf(this.#end);
    return end === -1 ? own : own.slice(0, end);
  }
}

/** The time between SIGTERM and SIGKILL. */
const GRACE_SECONDS = 5;

/** How a command is passed to another host. */
export interface SshLogin {
  /** The login user; if it is not root, sudo is used. */
  readonly user: string;
  /** If sudo needs one. It is not a part of the line: see `remoteInput`. */
  readonly password?: Secret;
  /** Marks the program, so that it can be found after the run was killed. */
  readonly run?: string | undefined;
}

/** The only place that quotes words for the other host's shell, which sshd always uses. */
export function shellWord(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`;
}

/** sudo's refusals are recognized by their English text. */
const SUDO = ['env', 'LC_ALL=C', 'sudo', '-n', '--'];

/** The shell skips the input up to an empty line: on a host with NOPASSWD, sudo leaves the password there. */
const SUDO_WITH_PASSWORD = [
  ...['env', 'LC_ALL=C'],
  ...['sudo', '-k', '-S', '-p', '', '--'],
  ...['sh', '-c', 'while IFS= read -r line && [ -n "$line" ]; do :; done; exec "$@"', 'sh'],
];

/** The input of a remote line: sudo's password, then that of the command. */
export function remoteInput(
  { piped, input = piped && '' }: Pick<Command, 'input' | 'piped'>,
  { password }: SshLogin,
): Pick<Command, 'input' | 'piped'> {
  if (password === undefined) return input === undefined ? {} : { input, ...(piped && { piped }) };
  const rest = input === undefined ? '' : `\n${input instanceof Secret ? input.reveal() : input}`;
  return { input: password.derive(value => `${value}\n${rest}`), ...(piped && { piped }) };
}

/**
 * A command as a single line for ssh, with the same environment as on this host. Otherwise, kubeadm would use a proxy
 * that the login sets (/etc/environment, /etc/profile.d), and write it into manifests.
 */
export function remoteLine({ file, args, env }: Command, { user, run, password }: SshLogin): string {
  const variables = {
    PATH,
    HOME: '/root',
    LC_ALL: 'C',
    ...(run === undefined ? {} : { [RUN_VARIABLE]: run }),
    ...env,
  };
  const words = [
    ...(user === 'root' ? [] : password === undefined ? SUDO : SUDO_WITH_PASSWORD),
    ...['env', '-i'],
    ...Object.entries(variables).map(([name, value]) => `${name}=${value}`),
    file,
    ...args,
  ];
  return words.map(shellWord).join(' ');
}

/** A shell script as a command; its arguments are $1, $2 and so on. */
export function script(text: string, ...words: readonly string[]): Command {
  return { file: 'sh', args: ['-c', text, 'sh', ...words] };
}

/** The command with a timeout on the other host, after which its exit code is 124. */
export function limited({ file, args, ...rest }: Command, timeoutMs: number): Command {
  const seconds = Math.max(1, Math.ceil(timeoutMs / 1000));
  return { file: 'timeout', args: ['-k', String(GRACE_SECONDS), String(seconds), file, ...args], ...rest };
}

/**
 * The command in a form that survives a lost connection: it writes to files without a name,
 * whose content is forwarded as long as the connection exists.
 */
export function outliving({ file, args, ...rest }: Command): Command {
  return { ...script(OUTLIVE, file, ...args), ...rest };
}

const OUTLIVE = `
trap : HUP
umask 077
for t in /run /tmp /var/tmp; do
  d=$(mktemp -d "$t/kube-el7-install-XXXXXXXX" 2>/dev/null) && head -c 16384 /dev/zero >"$d/out" 2>/dev/null && break
  [ -z "$d" ] || rm -rf "$d"
  d=
done
[ -n "$d" ] || { echo 'No space left on device: /run, /tmp and /var/tmp take no temporary files' >&2; exit 125; }
exec 3<&0 4>"$d/out" 5>"$d/err" 6<"$d/out" 7<"$d/err"
rm -rf "$d"
umask 022
setsid "$@" <&3 >&4 2>&5 3<&- 4>&- 5>&- 6<&- 7<&- &
p=$!
exec 3<&- </dev/null
tail -n +1 -f -s 0.2 --pid=$p <&6 2>/dev/null &
tail -n +1 -f -s 0.2 --pid=$p <&7 >&2 2>/dev/null &
wait $p
c=$?
wait
exit $c
`;
