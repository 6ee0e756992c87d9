import { existsSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Failure, type FailureReport } from '../engine/failure';
import type { Command } from '../engine/host';
import type { Secret } from '../engine/secret';
import type { Node } from './node';
import { homeOf, OWN_SSH_KEY } from './paths';
import { NOT_FOUND, runProgram, TIMED_OUT } from './program';
import { scratchDirectory } from './spool';
import * as failures from './ssh-failures';
import { routesTo, type Route } from './ssh-routes';
import { openSession, type NoSession, type Session } from './ssh-session';

/** What the operator has lent for a host that takes no key of this one: the user's password, or the socket of an ssh-agent. */
export type Lent = { readonly password: Secret } | { readonly agent: string };

/** A host, and how to log in there. */
export interface SshTarget extends Node {
  /** If absent: the one in ssh's configuration, or root. */
  readonly user?: string;
  /** The file of a private key; ssh's own choice if absent. */
  readonly keyFile?: string;
  /** The key in a form that ssh reads, if that file has another. */
  readonly key?: Secret;
  /** The user's password, if sudo needs it. */
  readonly password?: Secret;
  readonly lent?: Lent | undefined;
}

/** A host key that nobody has verified yet. */
export interface OfferedKey {
  /** Such as "ED25519 SHA256:…". */
  readonly fingerprint: string;
  /** The file in which ssh looks for it, and the lines that it would add there. */
  readonly knownHosts: string;
  readonly lines: string;
}

const CONNECT_SECONDS = 10;
/** The shared connection closes after this idle time, even if the installer was killed. */
const PERSIST_SECONDS = 60;

/** The password is in a file in memory, which only root can read, and only during the login. */
const ASKPASS = '#!/bin/sh\nexec cat "${0%/*}/password"\n';

/** Why hosts have refused a password, by their names. It is not sent there again: pam_faillock locks an account after three attempts. */
const refusals = new WeakMap<Secret, Map<string, Failure>>();

/** How far a login has come that has failed in this way. */
const PROGRESS: readonly ((report: FailureReport) => boolean)[] = [
  failures.isSilence,
  ({ code }) => code === 'ssh-unreachable',
  failures.isUnknownKey,
  ({ code }) => code === 'ssh-host-key',
  ({ code }) => code === 'ssh-login',
  () => true,
];

/** Logs in to one host. All its sessions share one connection, so that there is only one login. */
export class SshLogin {
  #directory: Promise<string> | undefined;
  /** The route that has worked, or has come farthest. */
  #route: Route | undefined;
  #works = false;
  readonly #sockets = new Set<string>();

  /** `ssh` is the program's name, which tests replace. */
  constructor(
    readonly target: SshTarget,
    private readonly ssh = 'ssh',
  ) {}

  /** The last attempt, for messages. */
  get attempt(): failures.SshAttempt {
    return this.#attemptBy(this.#route);
  }

  /** Starts a shell there, or throws a Failure. Call it for one session at a time. */
  async open(): Promise<Session> {
    const { hostname, user } = this.target;
    const refusal = this.#passwords.map(one => refusals.get(one)?.get(hostname)).find(Boolean);
    if (refusal !== undefined) throw refusal;
    const routes = this.#works && this.#route ? [this.#route] : await routesTo(this.ssh, this.target, user);
    const failed: { readonly route: Route; readonly failure: Failure }[] = [];
    for (const route of routes) {
      // Like plain ssh, it does not look without the port if the key for that port has changed.
      const rulesOut = ({ route: { destination }, failure: { report } }: (typeof failed)[number]): boolean =>
        destination === route.destination ? !failures.isUnknownKey(report) : report.code !== 'ssh-host-key';
      if (route.isAlias && failed.some(rulesOut)) continue;
      const opened = await this.#openBy(route);
      [this.#route, this.#works] = [route, 'stdin' in opened];
      if ('stdin' in opened) return opened;
      const failure = failureOf(this.#attemptBy(route), opened);
      // The key is known by the name, so its lack for the address is not the cause.
      if (route.isAlias && failure.report.code !== 'ssh-host-key') failed.length = 0;
      failed.push({ route, failure });
      if (this.#isPasswordRefused(failure)) break;
    }
    const progress = ({ failure }: (typeof failed)[number]): number =>
      PROGRESS.findIndex(fits => fits(failure.report));
    const { route, failure } = failed.reduce((best, one) => (progress(one) > progress(best) ? one : best));
    this.#route = route;
    if (this.#isPasswordRefused(failure))
      for (const one of this.#passwords) refusals.set(one, new Map(refusals.get(one)).set(hostname, failure));
    throw failure;
  }

  /** For another kind of session, once one has been opened: ssh with all arguments before the command, and a private directory. */
  async shared(): Promise<Command & { readonly directory: string }> {
    const directory = await this.#scratch();
    return { ...this.#command(this.#tried, directory, ['ControlMaster=no']), directory };
  }

  /** The key that the host has shown in vain; undefined if it cannot be read or kept. It offers no key and no password. */
  async offeredKey(): Promise<OfferedKey | undefined> {
    const [route, directory] = [this.#tried, await this.#scratch()];
    const file = join(directory, 'offered');
    const { args } = this.#command(route, directory, [
      ...['StrictHostKeyChecking=no', `UserKnownHostsFile=${file}`, 'GlobalKnownHostsFile=/dev/null'],
      ...['PreferredAuthentications=none', 'ControlPath=none'],
    ]);
    await runProgram({ file: this.ssh, args: [...args, 'true'] }, { timeoutMs: 3000 * CONNECT_SECONDS });
    const { stdout } = await runProgram({ file: 'ssh-keygen', args: ['-lf', file] }, { timeoutMs: 10_000 });
    const [, digest, type] = /^\d+ (\S+) .*\((\S+)\)$/m.exec(stdout) ?? [];
    if (digest === undefined || type === undefined || route.knownHosts === '/dev/null') return undefined;
    const knownHosts = route.knownHosts.replace(/^~(?=\/)/, homeOf(process.env));
    return { fingerprint: `${type} ${digest}`, knownHosts, lines: await readFile(file, 'utf8') };
  }

  /** Closes the connection, and deletes its files on this host. */
  async close(): Promise<void> {
    const directory = await this.#directory?.catch(() => undefined);
    this.#directory = undefined;
    for (const socket of [...this.#sockets].filter(existsSync)) {
      const args = ['-O', 'exit', '-o', `ControlPath=${socket}`, this.target.address];
      await runProgram({ file: this.ssh, args }, { timeoutMs: 5000 });
    }
    if (directory !== undefined) await rm(directory, { recursive: true, force: true });
  }

  get #tried(): Route {
    if (this.#route === undefined) throw new Error(`no login to ${this.target.hostname} has been tried`);
    return this.#route;
  }

  /** sudo's password first. The login's password serves for sudo, too. */
  get #passwords(): readonly Secret[] {
    const { password, lent } = this.target;
    return [password ?? [], lent !== undefined && 'password' in lent ? lent.password : []].flat();
  }

  #isPasswordRefused(failure: Failure): boolean {
    const { password, lent } = this.target;
    const isLent = lent !== undefined && 'password' in lent;
    const code = failure.report.code;
    return (code === 'ssh-sudo' && (isLent || password !== undefined)) || (code === 'ssh-login' && isLent);
  }

  #attemptBy(route: Route | undefined): failures.SshAttempt {
    const { hostname: name, address, keyFile, user = 'root' } = this.target;
    return { name, address, keyFile, user, password: this.#passwords[0], ...route };
  }

  async #openBy(route: Route): Promise<Session | NoSession> {
    const { lent } = this.target;
    const directory = await this.#scratch();
    const open = (options: readonly string[], env = {}): Promise<Session | NoSession> =>
      openSession({ ...this.#command(route, directory, options), env }, this.#attemptBy(route));
    if (lent === undefined) return open([]);
    if ('agent' in lent) return open(['IdentitiesOnly=no'], { SSH_AUTH_SOCK: lent.agent });
    const [askpass, password] = [join(directory, 'askpass'), join(directory, 'password')];
    await writeFile(askpass, ASKPASS, { mode: 0o700 });
    await writeFile(password, `${lent.password.reveal()}\n`, { mode: 0o600 });
    // Without a terminal, ssh asks that program if it has a display.
    const env = { SSH_ASKPASS: askpass, DISPLAY: 'none' };
    const methods = 'PreferredAuthentications=password,keyboard-interactive';
    return open(['BatchMode=no', 'NumberOfPasswordPrompts=1', methods], env).finally(() => rm(password));
  }

  /** The directory for the socket, and for a copy of the key if ssh needs one. */
  #scratch(): Promise<string> {
    const { key } = this.target;
    return (this.#directory ??= scratchDirectory().then(async directory => {
      if (key) await writeFile(join(directory, 'key'), key.reveal(), { mode: 0o600, flag: 'wx' });
      return directory;
    }));
  }

  /** For each option, ssh takes the first value. */
  #command(route: Route, directory: string, first: readonly string[]): Command {
    const { key, keyFile, address } = this.target;
    const socket = join(directory, route.destination === address ? 'address' : 'name');
    this.#sockets.add(socket);
    const given = key === undefined ? keyFile : join(directory, 'key');
    // Any key on the command line takes the place of ssh's default keys.
    const own = existsSync(OWN_SSH_KEY)
      ? [...(given === undefined ? route.identities : []), OWN_SSH_KEY]
      : [];
    const options = [
      ...first,
      ...['BatchMode=yes', 'StrictHostKeyChecking=yes', `ConnectTimeout=${CONNECT_SECONDS}`],
      ...['ServerAliveInterval=5', 'ServerAliveCountMax=3'],
      ...['ClearAllForwardings=yes', 'ForwardAgent=no', 'ForwardX11=no', 'LogLevel=ERROR'],
      ...['ControlMaster=auto', `ControlPath=${socket}`, `ControlPersist=${PERSIST_SECONDS}`],
      ...route.options,
    ];
    const args = [
      ...['-T', ...options.flatMap(option => ['-o', option])],
      ...(given === undefined ? [] : ['-i', given, '-o', 'IdentitiesOnly=yes']),
      ...own.flatMap(path => ['-o', `IdentityFile="${path}"`]),
    ];
    return { file: this.ssh, args: [...args, `${route.user}@${route.destination}`, '--'] };
  }
}

function failureOf(attempt: failures.SshAttempt, result: NoSession): Failure {
  const { code, stderr, isLoggedIn } = result;
  // If the program is missing there, the shell reports it; here, there is no message.
  if (code === NOT_FOUND && stderr === '') {
    return new Failure({
      code: 'ssh-program',
      message: 'This host has no ssh program, so other hosts cannot be reached.',
      hint: 'yum install openssh-clients',
    });
  }
  if (isLoggedIn)
    return code === 255 ? failures.lostFailure(attempt, stderr) : failures.sudoFailure(attempt, stderr);
  return code === 255 || code === TIMED_OUT
    ? failures.loginFailure(attempt, stderr)
    : failures.shellFailure(attempt, result);
}
