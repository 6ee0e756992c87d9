import { request, type RequestOptions } from 'node:http';
import { connect, isIP, type Socket } from 'node:net';
import type { Secret } from '../engine/secret';
import { connectFrom } from './connections';
import { verifiedConnection, type Peer } from './verified-connection';

/** The types of proxies that docker uses, with their ports (Go's net/http Transport; HTTPS from Go 1.10 on). */
const PORTS: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443, 'socks5:': 1080 };

/** Opens a connection to a server through a proxy. An HTTPS proxy is verified like the server. */
export async function tunnel(proxy: Secret, peer: Peer): Promise<Socket> {
  const url = new URL(proxy.reveal());
  const socket = await connectionTo(url, peer);
  socket.setTimeout(peer.timeoutMs, () =>
    socket.destroy(new Error(`no answer within ${peer.timeoutMs / 1000} s`)),
  );
  try {
    await (url.protocol === 'socks5:' ? bySocks : byConnect)(socket, loginOf(url), peer.url);
  } catch (error) {
    socket.destroy();
    throw error;
  }
  socket.setTimeout(0);
  return socket;
}

/** How a request over plain HTTP goes through a proxy: one for HTTP gets the full URL. */
export async function plainOptions(
  proxy: Secret,
  peer: Peer,
  headers: Readonly<Record<string, string | string[]>>,
): Promise<RequestOptions> {
  const url = new URL(proxy.reveal());
  const { href: path, host } = peer.url;
  const bySocks = url.protocol === 'socks5:';
  const socket = await (bySocks ? tunnel(proxy, peer) : connectionTo(url, peer));
  const whole = bySocks ? {} : { path, headers: { ...headers, ...authorization(loginOf(url)), host } };
  return { agent: undefined, createConnection: () => socket, ...whole };
}

interface Login {
  readonly user: string;
  readonly password: string;
}

function loginOf({ username, password }: URL): Login | undefined {
  if (username === '' && password === '') return undefined;
  return { user: decodeURIComponent(username), password: decodeURIComponent(password) };
}

function authorization(login: Login | undefined): Record<string, string> {
  if (login === undefined) return {};
  const pair = Buffer.from(`${login.user}:${login.password}`).toString('base64');
  return { 'Proxy-Authorization': `Basic ${pair}` };
}

async function connectionTo(url: URL, peer: Peer): Promise<Socket> {
  const port = PORTS[url.protocol];
  if (port === undefined) {
    const type = url.protocol.slice(0, -1);
    throw new Error(`it is of the type ${type}, and only http, https and socks5 are supported`);
  }
  const { timeoutMs, origin } = peer;
  const open = origin && (await connectFrom(origin, url, timeoutMs, port));
  if (url.protocol === 'https:') return verifiedConnection({ ...peer, url, socket: open });
  if (open !== undefined) return open;
  const socket = connect({ host: bareHostname(url), port: Number(url.port || port) });
  await new Promise<void>((resolve, reject) => {
    socket.setTimeout(timeoutMs, () => socket.destroy(new Error(`no answer within ${timeoutMs / 1000} s`)));
    socket.once('connect', resolve).once('error', reject);
  });
  socket.setTimeout(0);
  return socket;
}

function bareHostname({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}

function portOf({ port, protocol }: URL): number {
  return Number(port || PORTS[protocol]);
}

function byConnect(socket: Socket, login: Login | undefined, to: URL): Promise<void> {
  const target = `${to.hostname}:${portOf(to)}`;
  return new Promise((resolve, reject) => {
    const asked = request({
      createConnection: () => socket,
      method: 'CONNECT',
      path: target,
      headers: { ...authorization(login), Host: target },
    });
    asked.once('error', reject);
    asked.once('connect', ({ statusCode = 0 }) => {
      if (statusCode === 200) resolve();
      else if (statusCode !== 407) reject(new Error(`the proxy answers ${statusCode} to CONNECT ${target}`));
      else
        reject(new Error(login === undefined ? 'the proxy requires a login' : 'the proxy refuses the login'));
    });
    asked.end();
  });
}

/** The errors in RFC 1928, section 6. */
const SOCKS_ERRORS = [
  ...['', 'general failure', 'not allowed by its rules', 'network unreachable', 'host unreachable'],
  ...['connection refused', 'no answer', 'command not supported', 'address type not supported'],
];

/** SOCKS 5 (RFC 1928, 1929). The proxy resolves the server's name. */
async function bySocks(socket: Socket, login: Login | undefined, to: URL): Promise<void> {
  const text = (value: string): Buffer => {
    const bytes = Buffer.from(value);
    return Buffer.concat([Buffer.from([bytes.length]), bytes]);
  };
  socket.write(Buffer.from(login === undefined ? [5, 1, 0] : [5, 2, 0, 2]));
  const [version, method] = await read(socket, 2);
  if (version !== 5) throw new Error('it is not a SOCKS 5 proxy');
  if (method === 2 && login !== undefined) {
    socket.write(Buffer.concat([Buffer.from([1]), text(login.user), text(login.password)]));
    const [, refused] = await read(socket, 2);
    if (refused !== 0) throw new Error('the proxy refuses the login');
  } else if (method !== 0) throw new Error('the proxy requires a login');
  const server = bareHostname(to);
  const address =
    isIP(server) === 4
      ? Buffer.from([1, ...server.split('.').map(Number)])
      : Buffer.from([3, ...text(server)]);
  const port = portOf(to);
  socket.write(Buffer.concat([Buffer.from([5, 1, 0]), address, Buffer.from([port >> 8, port & 255])]));
  const [, error = 1, , type] = await read(socket, 4);
  if (error !== 0) {
    throw new Error(`the proxy does not reach ${server}:${port}: ${SOCKS_ERRORS[error] ?? `error ${error}`}`);
  }
  const [length = 0] = type === 3 ? await read(socket, 1) : [type === 4 ? 16 : 4];
  await read(socket, length + 2);
}

/** Reads that many bytes, and leaves what follows. */
function read(socket: Socket, length: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const look = (): void => {
      const found = socket.read(length) as Buffer | null;
      if (found === null) return;
      done();
      if (found.length === length) resolve(found);
      else closed();
    };
    const closed = (): void => {
      done();
      reject(new Error('the proxy closes the connection'));
    };
    const done = (): void => {
      socket.off('readable', look).off('error', reject).off('close', closed);
    };
    socket.on('readable', look).on('error', reject).on('close', closed);
    look();
  });
}
