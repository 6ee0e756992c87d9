import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { homeOf } from './paths';
import { PATH } from './program';
import { forLoginShell, inOwnEnvironment, shellLine } from './ssh-line';

/**
 * Connects to $1 at port $2, prints $3, and passes bytes in both directions until one side closes. Hardened hosts forbid ssh's own
 * forwarding (AllowTcpForwarding). `kill 0` ends only this session: sshd starts each in a process group of its own.
 */
const RELAY = `exec 3<>"/dev/tcp/$1/$2" || exit
echo "$3"
{ cat >&3; kill 0; } <&0 &
cat <&3
kill 0`;

/** bash's messages, with the codes that Node has for the same errors. */
const ERRORS: readonly (readonly [RegExp, string])[] = [
  [/Connection refused/, 'ECONNREFUSED'],
  [/No route to host/, 'EHOSTUNREACH'],
  [/Network is unreachable/, 'ENETUNREACH'],
  [/timed out/, 'ETIMEDOUT'],
  [/not known|No address associated/, 'ENOTFOUND'],
  [/name resolution/, 'EAI_AGAIN'],
];

interface Wanted {
  readonly server: string;
  readonly port: number;
  readonly timeoutMs: number;
}

interface Login {
  readonly file: string;
  /** Without the command to run there. */
  readonly args: readonly string[];
  /** A directory that only this user can enter. */
  readonly directory: string;
}

/** Two connected sockets. The pipes of a child process do not serve: on Node.js 16, each is either readable or writable. */
async function socketPair(directory: string): Promise<readonly [Socket, Socket]> {
  const path = join(directory, randomBytes(6).toString('hex'));
  const server = createServer({ pauseOnConnect: true });
  try {
    await once(server.listen(path), 'listening');
    const near = connect(path);
    const accepted = once(server, 'connection') as Promise<[Socket]>;
    const [[far]] = await Promise.all([accepted, once(near, 'connect')]);
    return [near, far];
  } finally {
    server.close();
  }
}

/** Opens a TCP connection from the host that `ssh` logs in to. Calls `ended` when ssh has exited. */
export async function relay(ssh: Login, wanted: Wanted, ended: () => void): Promise<Socket> {
  const { server, port, timeoutMs } = wanted;
  const mark = randomBytes(12).toString('hex');
  const command = { file: 'bash', args: ['-c', RELAY, 'bash', server, String(port), mark] };
  // Any user can connect, so sudo is not used.
  const line = forLoginShell(shellLine(inOwnEnvironment(command)));
  const [socket, far] = await socketPair(ssh.directory);
  const child = spawn(ssh.file, [...ssh.args, line], {
    env: { PATH, HOME: homeOf(process.env), LC_ALL: 'C' },
    ...{ cwd: '/', detached: true, stdio: [far, far, 'pipe'] },
  });
  far.destroy();
  let [printed, complaint] = ['', ''];
  child.stderr.on('data', (chunk: Buffer) => (complaint += chunk.toString()));
  child.once('exit', ended);
  socket.once('close', () => child.kill());
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      clearTimeout(timer);
      socket.destroy();
      reject(error);
    };
    const timer = setTimeout(() => fail(new Error(`no answer within ${timeoutMs / 1000} s`)), timeoutMs);
    const closed = (): void => fail(errorIn(complaint, wanted));
    // A login shell may print before the mark. Nothing follows it: in HTTP, TLS and SOCKS, the client begins.
    const look = (): void => {
      printed += (socket.read() as Buffer | null)?.toString() ?? '';
      if (!printed.endsWith(`${mark}\n`)) return;
      clearTimeout(timer);
      socket.off('readable', look);
      child.off('close', closed);
      resolve(socket);
    };
    child.once('error', fail).once('close', closed);
    socket.on('error', () => undefined).on('readable', look);
  });
}

function errorIn(complaint: string, { server, port }: Wanted): Error {
  const [, code] = ERRORS.find(([pattern]) => pattern.test(complaint)) ?? [];
  if (code !== undefined) return new Error(`connect ${code} ${server}:${port}`);
  const messages = complaint.split('\n').filter(line => line !== '');
  return new Error(`no connection to ${server}:${port} over ssh: ${messages.at(-1) ?? 'ssh has exited'}`);
}
