import { readFileSync } from 'node:fs';
import { request as plainRequest, type IncomingMessage } from 'node:http';
import { request as tlsRequest, type RequestOptions } from 'node:https';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { urlToHttpOptions } from 'node:url';
import type { HttpOutcome, HttpRequest, ServerTrust } from '../engine/host';
import { Secret } from '../engine/secret';
import { connectFrom, connectionsFor, systemRoots, type Origin, type Trust } from './connections';
import { ADMIN_CONF } from './paths';
import type { Peer } from './verified-connection';
import { lookup } from 'node:dns/promises';
import { connect, isIP, type Socket } from 'node:net';

const TIMEOUT_MS = 10_000;
/** For an HTTPS proxy of a request that needs no certificate itself. */
const STRICT: ServerTrust = { files: [], commonName: false, sha1: false, tls: { minVersion: 'TLSv1.2' } };
/** The errors of a connection that the other side has closed, when reading or writing. */
const CLOSED: ReadonlySet<string | undefined> = new Set(['ECONNRESET', 'EPIPE']);
/** In MiB. The list of a cluster's pods or nodes has about 10 KiB for each. */
const LONGEST_BODY = 256;

/**
 * Go reads headers that Node refuses, such as the cookies of Imperva's firewall (nodejs/node#27711).
 * Requests with `trust` share no connections, so one answer cannot be taken for another.
 */
const LIKE_GO = { insecureHTTPParser: true, maxHeaderSize: 2 ** 20 };

/** Only LocalHost sends methods that change something. */
type Asked = Omit<HttpRequest, 'method'> & Pick<Reached, 'method' | 'origin'>;

/** Sends an HTTP(S) request. Proxies of the environment are not used: the registry and the cluster are local. Redirects are returned like other answers. */
export async function localRequest(asked: Asked): Promise<HttpOutcome> {
  try {
    const options = await connectionOptions(asked);
    const tls = options.protocol === 'https:';
    const ask = (how: RequestOptions): Promise<Answer> => answer(tls ? tlsRequest : plainRequest, how, asked);
    // A connection with an aborted answer cannot be reused, so close it.
    const first = await ask(asked.firstLine === true ? { ...options, agent: false } : options);
    // The other side may close an idle connection just when it is reused, which is not an error.
    return (first.stale ? await ask({ ...options, agent: false }) : first).outcome;
  } catch (error) {
    return { error: oneLine(error) };
  }
}

/** The parts of a request that determine its connection. */
export type Reached = Omit<HttpRequest, 'method' | 'body' | 'firstLine'> & {
  readonly method?: string;
  /** Only with `trust`: other requests share their connections. */
  readonly origin?: Origin;
};

/** How to reach the server, by its proxy if there is one, and how to verify it. */
export async function connectionOptions(asked: Reached): Promise<RequestOptions> {
  const url = new URL(asked.url);
  const tls = url.protocol === 'https:';
  return {
    ...urlToHttpOptions(url),
    method: asked.method ?? 'GET',
    headers: revealed(asked.headers ?? {}),
    agent: false,
    ...(asked.trust && LIKE_GO),
    ...(tls ? {} : await (asked.proxy === undefined ? plainly(asked) : byProxy(asked, asked.proxy))),
    ...(tls ? await (asked.trust === undefined ? verified(asked) : asDocker(asked, asked.trust)) : {}),
  };
}

/**
 * Verification is enabled explicitly, so that NODE_TLS_REJECT_UNAUTHORIZED cannot disable it.
 * For IP addresses, Node omits SNI and verifies the certificate against the address.
 */
async function verified(asked: Reached): Promise<RequestOptions> {
  const ca = asked.caFile === undefined ? await systemRoots() : readFileSync(asked.caFile);
  const shown = asked.shows === undefined ? {} : { agent: false, checkServerIdentity: showing(asked.shows) };
  return { rejectUnauthorized: true, ...connectionsFor({ ca, ...(await ownPair(asked)) }), ...shown };
}

/** Checks the fingerprint, because a server may still present its old certificate after the file was replaced. */
function showing(fingerprint: string) {
  return (server: string, certificate: PeerCertificate): Error | undefined =>
    checkServerIdentity(server, certificate) ??
    (certificate.fingerprint256 === fingerprint
      ? undefined
      : new Error(`it shows another certificate, which expires ${certificate.valid_to}`));
}

/** A new connection for each request, like docker. */
async function asDocker(asked: Reached, trust: ServerTrust): Promise<RequestOptions> {
  const { verifiedConnection } = await import('./verified-connection');
  const peer = await peerOf(asked, trust);
  const socket = await (asked.proxy === undefined
    ? reach(asked)
    : (await import('./proxy')).tunnel(asked.proxy, peer));
  const verified = await verifiedConnection({ ...peer, socket });
  return { agent: undefined, createConnection: () => verified };
}

function reach({ url, origin, timeoutMs = TIMEOUT_MS }: Reached): Promise<Socket | undefined> {
  return origin ? connectFrom(origin, new URL(url), timeoutMs) : reachAny(new URL(url), timeoutMs);
}

async function plainly(asked: Reached): Promise<RequestOptions> {
  const socket = asked.trust && (await reach(asked));
  return socket === undefined ? {} : { agent: undefined, createConnection: () => socket };
}

async function peerOf(asked: Reached, trust: ServerTrust): Promise<Peer> {
  const { origin, certFile, keyFile, timeoutMs = TIMEOUT_MS } = asked;
  const read = (path: string | undefined) => (path === undefined ? undefined : origin?.read(path));
  const pair = origin ? { cert: await read(certFile), key: await read(keyFile) } : await ownPair(asked);
  return { url: new URL(asked.url), trust, timeoutMs, origin, ...pair };
}

async function byProxy(asked: Reached, proxy: Secret): Promise<RequestOptions> {
  const { plainOptions } = await import('./proxy');
  return plainOptions(proxy, await peerOf(asked, asked.trust ?? STRICT), revealed(asked.headers ?? {}));
}

/** Synchronously, because waits send many requests, and each asynchronous read of these small files costs more than the request. */
async function ownPair({ certFile, keyFile }: Reached): Promise<Pick<Trust, 'cert' | 'key'>> {
  if (certFile === ADMIN_CONF) {
    const { embeddedPair } = await import('../formats/kubeconfig');
    const { certificate, key } = embeddedPair(readFileSync(certFile, 'utf8'));
    return { cert: Buffer.from(certificate, 'base64'), key: Buffer.from(key, 'base64') };
  }
  return {
    cert: certFile === undefined ? undefined : readFileSync(certFile),
    key: keyFile === undefined ? undefined : readFileSync(keyFile),
  };
}

interface Answer {
  readonly outcome: HttpOutcome;
  /** The connection was reused, and the other side had closed it. */
  readonly stale: boolean;
}

function answer(
  request: typeof tlsRequest,
  options: RequestOptions,
  { body, form, timeoutMs = TIMEOUT_MS, firstLine }: Asked,
): Promise<Answer> {
  const began = process.hrtime.bigint();
  return new Promise(resolve => {
    const sent = request(options, (response: IncomingMessage) => {
      const chunks: Buffer[] = [];
      let length = 0;
      response.on('data', (chunk: Buffer) => {
        length += chunk.length;
        if (length > LONGEST_BODY * 2 ** 20)
          sent.destroy(new Error(`the answer is longer than ${LONGEST_BODY} MiB`));
        chunks.push(chunk);
        if (firstLine !== true || !chunk.includes('\n')) return;
        finish();
        sent.destroy();
      });
      response.on('error', fail);
      response.on('end', finish);
      function finish(): void {
        clearTimeout(timer);
        const body = Buffer.concat(chunks).toString('utf8');
        const outcome = {
          status: response.statusCode ?? 0,
          headers: flat(response.rawHeaders),
          body: firstLine === true ? body.replace(/\n[^]*$/, '') : body,
          roundTripMs: Number(process.hrtime.bigint() - began) / 1e6,
        };
        resolve({ outcome, stale: false });
      }
    });
    const timer = setTimeout(
      () => sent.destroy(new Error(`no answer within ${timeoutMs / 1000} s`)),
      timeoutMs,
    );
    if (firstLine === true) {
      // A long-running request does not keep the process running.
      timer.unref();
      sent.on('socket', socket => socket.unref());
    }
    const fail = (error: unknown) => {
      clearTimeout(timer);
      const closed = CLOSED.has((error as NodeJS.ErrnoException).code);
      resolve({ outcome: { error: oneLine(error) }, stale: sent.reusedSocket && closed });
    };
    sent.on('error', fail);
    sent.end(form?.reveal() ?? body);
  });
}

type Headers = NonNullable<HttpRequest['headers']>;

function revealed(headers: Headers): Record<string, string | string[]> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => {
      if (value instanceof Secret) return [name, value.reveal()];
      return [name, typeof value === 'string' ? value : [...value]];
    }),
  );
}

/** Node's own object loses the boundaries between header lines. */
export function flat(raw: readonly string[]): Record<string, string> {
  const lines = new Map<string, string>();
  for (let at = 0; at < raw.length; at += 2) {
    const name = raw[at]?.toLowerCase() ?? '';
    const before = lines.get(name);
    lines.set(name, before === undefined ? (raw[at + 1] ?? '') : `${before}\n${raw[at + 1] ?? ''}`);
  }
  return Object.fromEntries(lines);
}

/** The message of an error, without OpenSSL's addresses. Node 20 combines the errors of several addresses into one without a message. */
export function oneLine(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { errors } = error as { readonly errors?: readonly unknown[] };
  if (error.message === '' && errors && errors.length > 0) return errors.map(oneLine).join('; ');
  const [message = error.name] = error.message.split('\n');
  return message.replace(/[0-9A-Fa-f]+:error:[0-9A-Fa-f]+:/, '').replace(/:\.\.\/.*$/, '');
}

/**
 * Connects to a server whose name has several addresses, as Go does: one after the other, until one answers (net.dialSerial). Node.js 16 only
 * tries the first. Undefined if there is only one, or none.
 */
export async function reachAny(
  { hostname, protocol, port }: URL,
  timeoutMs: number,
  addressesOf: (name: string) => Promise<readonly { readonly address: string }[]> = name =>
    lookup(name, { all: true }),
): Promise<Socket | undefined> {
  if (isIP(hostname.replace(/^\[|\]$/g, '')) !== 0) return undefined;
  // Whoever connects to the name itself gets the same error.
  const all = await addressesOf(hostname).catch(() => []);
  if (all.length < 2) return undefined;
  let failure: unknown;
  for (const { address } of all) {
    const socket = connect({ host: address, port: Number(port || (protocol === 'https:' ? 443 : 80)) });
    try {
      await connected(socket, timeoutMs / all.length);
      return socket;
    } catch (error) {
      socket.destroy();
      failure = error;
    }
  }
  throw failure;
}

function connected(socket: Socket, timeoutMs: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`no answer within ${timeoutMs / 1000} s`)), timeoutMs);
    socket.once('connect', () => {
      clearTimeout(timer);
      resolve();
    });
    socket.once('error', error => {
      clearTimeout(timer);
      reject(error);
    });
  });
}
