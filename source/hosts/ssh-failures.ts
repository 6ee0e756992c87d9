import { Failure, type FailureReport } from '../engine/failure';
import type { CommandResult } from '../engine/host';
import type { Secret } from '../engine/secret';
import { shell } from '../engine/shell';

/** An attempt to log in. */
export interface SshAttempt {
  /** The hostname. */
  readonly name: string;
  readonly address: string;
  /** What ssh was given: the name, or else the address. */
  readonly destination?: string;
  readonly user: string;
  readonly keyFile?: string | undefined;
  /** The password that sudo has got. */
  readonly password?: Secret | undefined;
  /** A setting in ssh's configuration with which `ssh NAME` verifies no host key. */
  readonly unverifiedBy?: string | undefined;
  readonly isProxied?: boolean;
}

/** The messages of ssh itself, from EL7's 6.6 and 7.4 on. */
const SSH_FAILED =
  /^(ssh: |Write failed: |Read from (remote host|socket failed:) |Unable to negotiate |kex_exchange_identification|ssh_exchange_identification|ssh_dispatch_run_fatal|Host key verification failed|Connection (closed|reset|timed out)|Timeout, server |client_loop: |packet_write_wait|mux_client|Control socket|Shared connection to |(\S+: )?Permission denied|Received disconnect|Connection to \S+ )/m;

/** The words of ssh, of a jump host or of netcat if nothing answers. A refused or closed connection is an answer, and an error in ssh's configuration has asked nobody. */
const NO_ANSWER =
  /(?:connect to .*|connect failed|^Ncat|^proxy): (?:Connection timed out|No route to host|Host is down|Network is unreachable)|Could not resolve hostname/m;

/** To ssh, a proxy that is still waiting for the host looks like an sshd that hangs. */
const BANNER = /^(?=Connection timed out during banner exchange)/m;

/** With a proxy, only the ssh that goes to the jump host resolves a name or connects. */
const TO_JUMP_HOST = /^ssh: (?=connect to host |Could not resolve hostname )/m;
const JUMP_HOST = 'jump host: ';

/** Whether ssh has failed because the host has not answered. */
export function isSilence({ code, seen = [] }: FailureReport): boolean {
  if (seen.some(line => line.startsWith(JUMP_HOST))) return false;
  return code === 'ssh-unreachable' && (seen.length === 0 || seen.some(line => NO_ANSWER.test(line)));
}

/** Whether nothing is known of the host's key. A key that has changed or is revoked is known. */
export function isUnknownKey({ code, seen = [] }: FailureReport): boolean {
  return code === 'ssh-host-key' && !seen.some(line => OTHER_KEY.test(line));
}

const OTHER_KEY = /has changed|revoked|differs/i;
const HOST_KEY =
  /Host key verification failed|IDENTIFICATION HAS CHANGED|host key is known for|revoked|host key for .* differs/i;
const LOGIN =
  /Permission denied|Too many authentication failures|no mutual signature|UNPROTECTED PRIVATE KEY|Load key|Authentication failed/i;

/** Why a host that answers does not let ssh in, with what to do. */
const refusalsOf = (name: string): readonly (readonly [pattern: RegExp, message: string, hint: string])[] => [
  [
    /bad configuration option|Bad owner or permissions on|\/(?:config|ssh_config)"? line \d+: /i,
    'ssh does not start, because of its own configuration on this host.',
    'Correct /root/.ssh/config or /etc/ssh/ssh_config where the lines below say so.',
  ],
  [
    /no matching .* found/,
    `${name} and this host have no ssh algorithm in common.`,
    `Allow one of those that the line below offers, in this host's /root/.ssh/config (KexAlgorithms, HostKeyAlgorithms, Ciphers or MACs), or in sshd_config on ${name}.`,
  ],
  [
    // tcp_wrappers, MaxStartups, and PAM's rules for accounts.
    /exchange_identification: (?:Connection closed|read: )|Connection (?:closed|reset) by/,
    `${name} closes ssh connections from this host.`,
    `See the reason in /var/log/secure on ${name}: often /etc/hosts.deny, /etc/security/access.conf, an expired account, or MaxStartups in sshd_config.`,
  ],
];

function commandOf({ address, destination = address, user, keyFile }: SshAttempt): string {
  return shell`ssh ${[...(keyFile === undefined ? [] : ['-i', keyFile]), `${user}@${destination}`]}`;
}

/** `stderr` may also have lines of the program that was running. */
export function lostFailure(target: SshAttempt, stderr: string): Failure {
  const own = linesOf(stderr).filter(line => SSH_FAILED.test(line));
  return new Failure({
    code: 'ssh-unreachable',
    message: `The connection to ${target.name} (${target.address}) was lost.`,
    hint: `Programs that were started there keep running until they finish. Once this works again, retry: ${commandOf(target)}`,
    seen: own.length > 0 ? own : ['ssh has exited'],
  });
}

/** Why ssh could not log in. */
export function loginFailure(target: SshAttempt, output: string): Failure {
  const { name, address, user, keyFile, isProxied = false } = target;
  const stderr = isProxied ? output.replace(BANNER, 'proxy: ').replace(TO_JUMP_HOST, JUMP_HOST) : output;
  const command = commandOf(target);
  const seen = linesOf(stderr);
  if (HOST_KEY.test(stderr)) return new Failure({ ...hostKey(target, stderr), seen });
  if (LOGIN.test(stderr)) {
    return new Failure({
      code: 'ssh-login',
      message: `${name} (${address}) refuses the login of ${user}${keyFile === undefined ? '' : ` with the key ${keyFile}`}.`,
      hint: `Run this without --yes to log in once with a password or your agent. Or add this host's root public key, or that of --ssh-key, to ${user}'s ~/.ssh/authorized_keys on ${name}. The key must have no passphrase, because a run outlives your session and its ssh-agent. This must then work as root, without a prompt: env -u SSH_AUTH_SOCK ${command}`,
      seen,
    });
  }
  if (stderr.includes(JUMP_HOST)) {
    return new Failure({
      code: 'ssh-unreachable',
      message: `The jump host to ${name} cannot be reached, so nothing is known of ${name}.`,
      hint: `Check the host that ProxyJump or ProxyCommand names in ssh's configuration. This must work: ${command}`,
      seen,
    });
  }
  const refusal = refusalsOf(name).find(([pattern]) => pattern.test(stderr));
  // A proxy that gets no answer closes the connection.
  if (refusal !== undefined && !NO_ANSWER.test(stderr)) {
    const [, message, hint] = refusal;
    return new Failure({
      code: 'ssh-unreachable',
      message,
      hint: `${hint} This must work: ${command}`,
      seen,
    });
  }
  return new Failure({
    code: 'ssh-unreachable',
    message: `${name} (${address}) cannot be reached over ssh.`,
    hint: `Check that ${name} runs, that sshd runs there, and that port 22 is open from here. Another port belongs in /root/.ssh/config, as Port under "Host ${name}". This must work: ${command}`,
    seen,
  });
}

function hostKey(target: SshAttempt, stderr: string): FailureReport {
  const { name, address, destination = address, unverifiedBy } = target;
  const command = commandOf(target);
  const code = 'ssh-host-key';
  if (OTHER_KEY.test(stderr)) {
    const [, known = destination] = /host key for (\S+) has changed/i.exec(stderr) ?? [];
    return {
      code,
      message: `${name} (${address}) has a different host key than before: it was reinstalled, or another host has its address.`,
      hint: `If it was reinstalled, remove the old key (${shell`ssh-keygen -R ${known}`}), then connect once as root and verify the new one: ${command}`,
    };
  }
  const unlike =
    unverifiedBy === undefined
      ? ''
      : `Your ssh configuration has "${unverifiedBy}", but the installer verifies every host key. `;
  return {
    code,
    message: `The host key of ${name} (${address}) is not in known_hosts, so its identity cannot be verified.`,
    hint: `${unlike}Connect once as root, compare the key with the host's own of the same type (ls /etc/ssh/*key.pub | xargs -n 1 ssh-keygen -lf there), and accept it: ${command}`,
  };
}

/** Why a user who can log in cannot become root. */
export function sudoFailure(target: SshAttempt, stderr: string): Failure {
  const [message, hint] = sudoWords(target, stderr);
  return new Failure({ code: 'ssh-sudo', message, hint, seen: linesOf(stderr) });
}

function sudoWords({ name, user, password }: SshAttempt, stderr: string): readonly [string, string] {
  if (user === 'root')
    return [
      `root can log in on ${name}, but cannot run programs there.`,
      `Make this work on ${name}: env true`,
    ];
  const then = password === undefined ? '' : ' Then quit, and run the same command again.';
  if (stderr.includes('must have a tty'))
    return [
      `sudo on ${name} works only in a terminal (requiretty).`,
      `Add this with visudo on ${name}: "Defaults:${user} !requiretty".${then}`,
    ];
  if (/try again|incorrect password/.test(stderr))
    return [
      `sudo on ${name} does not accept the password of ${user}.`,
      'It is not tried again, because that could lock the account. Quit, and run the same command again.',
    ];
  if (password === undefined && stderr.includes('password is required'))
    return [
      `sudo on ${name} needs the password of ${user}.`,
      'Run the same command with --ask-sudo-password.',
    ];
  return [
    `${user} can log in on ${name}, but cannot become root there with sudo.`,
    `Use --ssh-user root, or add this with visudo on ${name}: "${user} ALL=(ALL) ALL".${then}`,
  ];
}

/** Why a user who can log in cannot run commands: an expired password, a shell such as nologin or a restricted one, or a forced command of sshd. */
export function shellFailure({ name, user }: SshAttempt, { stdout, stderr }: CommandResult): Failure {
  // PAM requires this of logins with a key, too (OpenSSH session.c, do_pwchange).
  if (/password has expired|Password change required/i.test(stderr)) {
    return new Failure({
      code: 'ssh-password-expired',
      message: `The password of ${user} on ${name} has expired, so no commands run there, not even after a login with a key.`,
      hint: `Log in on ${name} and change it (passwd), or let it never expire: chage -M -1 ${user}`,
      seen: linesOf(stderr),
    });
  }
  return new Failure({
    code: 'ssh-shell',
    message: `${user} can log in on ${name}, but commands do not run there: the login shell or sshd runs something else.`,
    hint: `On ${name}, give ${user} a shell such as /bin/bash (usermod -s /bin/bash ${user}), and remove command= from ${user}'s ~/.ssh/authorized_keys and ForceCommand from sshd_config; or use another user with --ssh-user.`,
    seen: linesOf(`${stdout}\n${stderr}`),
  });
}

function linesOf(text: string): readonly string[] {
  return text
    .split('\n')
    .map(line => line.trim())
    .filter(line => line !== '' && !/^@+$/.test(line))
    .slice(-10);
}
