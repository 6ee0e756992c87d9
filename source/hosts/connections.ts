import { readFile } from 'node:fs/promises';
import { Agent } from 'node:https';
import type { Socket } from 'node:net';
import { createSecureContext, rootCertificates, type SecureContext } from 'node:tls';

/** The certificates for TLS, as the contents of PEM files. */
export interface Trust {
  readonly ca: Buffer | readonly string[];
  readonly cert?: Buffer | undefined;
  readonly key?: Buffer | undefined;
}

/** The options of a TLS request. */
export interface Connections {
  readonly agent: Agent;
  readonly secureContext: SecureContext;
}

/** Longer than the interval between two checks, and shorter than the idle timeout of the servers. */
const IDLE_MS = 25_000;
/** All of them stay open: a step reads its objects at once, before and after its changes. */
const AT_ONCE = 8;
const KEPT_CONTENTS = 8;

const known = new Map<Trust, Connections>();

/**
 * Reuses connections, because the TLS handshake is the most expensive part of a wait. If a certificate file changes,
 * new ones are opened. Idle connections do not keep the process running.
 */
export function connectionsFor(trust: Trust): Connections {
  const key = [...known.keys()].find(other => isSame(other, trust)) ?? trust;
  const found = known.get(key) ?? opened(trust);
  // The latest entry of the map comes last.
  known.delete(key);
  known.set(key, found);
  for (const oldest of known.keys()) {
    if (known.size <= KEPT_CONTENTS) break;
    // Its connections close by themselves: an active one after its answer, an idle one after its timeout.
    known.delete(oldest);
  }
  return found;
}

function opened({ ca, cert, key }: Trust): Connections {
  const secureContext = createSecureContext({
    ca: Buffer.isBuffer(ca) ? ca : [...ca],
    ...(cert && { cert }),
    ...(key && { key }),
  });
  // A resumed session would skip the check of the server's name.
  const agent = new Agent({
    keepAlive: true,
    maxSockets: AT_ONCE,
    timeout: IDLE_MS,
    maxCachedSessions: 0,
  });
  return { agent, secureContext };
}

function isSame(one: Trust, other: Trust): boolean {
  return (['cert', 'key', 'ca'] as const).every(part => bytesOf(one[part]).equals(bytesOf(other[part])));
}

function bytesOf(pem: Trust['ca'] = []): Buffer {
  return Buffer.isBuffer(pem) ? pem : Buffer.from(pem.join('\n'));
}

/** A connection to the server of a URL, from another host. */
export function connectFrom(origin: Origin, url: URL, timeoutMs: number, port?: number): Promise<Socket> {
  const usual = port ?? (url.protocol === 'https:' ? 443 : 80);
  return origin.connect(url.hostname.replace(/^\[|\]$/g, ''), Number(url.port || usual), timeoutMs);
}

/** The files with the system's trusted CAs: EL7's first. */
const PATHS = ['/etc/pki/tls/certs/ca-bundle.crt', '/etc/ssl/certs/ca-certificates.crt'];

/** Another host that a request comes from: it opens the connections, and has the files that the request names. */
export interface Origin {
  /** Rejects like net.connect, with the error's code in the message. */
  connect(server: string, port: number, timeoutMs: number): Promise<Socket>;
  /** Rejects if the file does not exist. */
  read(path: string): Promise<Buffer>;
}

/** The CAs that a host trusts, in PEM form; Node's own if there is no file. */
export async function systemRoots(read: Origin['read'] = readFile): Promise<Buffer | string[]> {
  for (const path of PATHS) {
    try {
      return await read(path);
    } catch {
      // Try the next one.
    }
  }
  return [...rootCertificates];
}
