import type { Readable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import type { HostReader, HttpRequest } from '../engine/host';
import type { Secret } from '../engine/secret';
import { connectionReason, isPage, type Answer, refusal } from './refusal';

export type Headers = NonNullable<HttpRequest['headers']>;

/** The options of all requests to one registry and its redirects: docker has one transport for all of them. */
export interface TransportOptions extends Pick<HttpRequest, 'trust' | 'certFile' | 'keyFile'> {
  /** The proxy for a URL. */
  readonly proxyTo?: ((url: URL) => Secret | undefined) | undefined;
  /** User-Agent: zot asks docker for a login where it does not ask others, and some firewalls refuse requests without one. */
  readonly agent?: string;
}

/** Answers of a registry that limits requests, or is restarting: after a while, it answers again. */
const LIMITED = [429, 503];
/** The delays if it does not name one. */
const WAITS_MS = [500, 1000, 2000];
const LONGEST_WAIT_MS = 60_000;

const TIMEOUT_MS = 15_000;
const REDIRECTS = [301, 302, 303, 307, 308];
/** Go's http.Client makes at most ten requests. */
const MOST_REDIRECTS = 9;

const CHECK_PROXY =
  "Check the proxy in docker's environment, or add the registry to its NO_PROXY there, and restart docker. Name the registry itself: docker before 18.09.9 does not know networks such as 10.0.0.0/8.";

/** What to do about a server that belongs to a registry, and has another CA. */
export function addCaOf({ host }: URL): string {
  return `Add the CA of ${host} to the file that DOCKER_REGISTRY_CA names: docker uses it there, too.`;
}

/** Sends a request, and follows its redirects. `headersFor` is called for each URL, so that logins are sent only to the right host. */
export async function get(
  host: HostReader,
  manner: TransportOptions,
  from: URL,
  headersFor: (url: URL) => Promise<Headers> | Headers,
  how: Pick<HttpRequest, 'method' | 'timeoutMs'> = {},
): Promise<{ readonly answer: Answer; readonly url: URL }> {
  const send = (request: HttpRequest) =>
    host.request({ ...request, method: 'GET', timeoutMs: TIMEOUT_MS, ...how });
  return follow<Answer>(send, manner, from, headersFor);
}

/** The same with any way of sending, whatever the body of an answer is. `again` tells whether a request can be repeated. */
export async function follow<
  Found extends Pick<Answer, 'status' | 'headers'> & { readonly body: string | Readable },
>(
  send: (request: HttpRequest) => Promise<Found | { readonly error: string }>,
  manner: TransportOptions,
  from: URL,
  headersFor: (url: URL) => Promise<Headers> | Headers,
  again = true,
): Promise<{ readonly answer: Found; readonly url: URL }> {
  const { proxyTo, agent, ...same } = manner;
  let url = from;
  let waits = 0;
  for (let left = MOST_REDIRECTS; ; left -= 1) {
    const proxy = proxyTo?.(url);
    const headers = { ...(agent && { 'user-agent': agent }), ...(await headersFor(url)) };
    const outcome = await send({ url: url.href, headers, ...same, ...(proxy && { proxy }) });
    const where = [
      url.host === from.host ? '' : `it redirects to ${url.host}: `,
      proxy === undefined ? '' : "by docker's proxy: ",
    ].join('');
    if ('error' in outcome) {
      const reason = connectionReason(outcome.error);
      const other = url.host !== from.host;
      const otherCa = other && /unknown authority/.test(outcome.error);
      const reach = other
        ? `Let this host reach ${url.host}, or turn off the registry's redirects to it.`
        : undefined;
      const fix = otherCa ? addCaOf(url) : proxy ? CHECK_PROXY : reach;
      throw refusal('registry', `${where}${reason}`, fix);
    }
    const wait = again && LIMITED.includes(outcome.status) ? waitOf(outcome, waits) : undefined;
    // A proxy itself answers for a server without TLS that it does not reach, or that this host may not use.
    const own = proxy && url.protocol === 'http:' && isPage(outcome);
    if (wait === undefined && own && /^(?:40[37]|5)/.test(`${outcome.status}`)) {
      throw refusal('registry', `${where}it answers ${outcome.status} with a web page`, CHECK_PROXY);
    }
    if (wait === undefined && !REDIRECTS.includes(outcome.status)) return { answer: outcome, url };
    if (typeof outcome.body !== 'string') outcome.body.resume();
    if (wait !== undefined) {
      waits += 1;
      left += 1;
      await delay(wait);
      continue;
    }
    const next = locationOf(outcome, url);
    if (left === 0) throw refusal('registry', 'it redirects too many times');
    if (next === undefined) throw refusal('registry', `${where}it redirects to an unusable address`);
    url = next;
  }
}

/** The milliseconds to wait before a request is repeated, after `waits` earlier waits (RFC 9110, Retry-After: seconds, or a date); undefined if that takes too long. */
export function waitOf({ headers }: Pick<Answer, 'headers'>, waits: number): number | undefined {
  const backoffMs = WAITS_MS[waits];
  const after = headers['retry-after'];
  if (backoffMs === undefined || after === undefined) return backoffMs;
  const wait = /^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - Date.now();
  return wait > LONGEST_WAIT_MS ? undefined : Math.max(wait, backoffMs) || backoffMs;
}

function locationOf(answer: Pick<Answer, 'headers'>, from: URL): URL | undefined {
  const [location] = answer.headers['location']?.split('\n') ?? [];
  if (location === undefined) return undefined;
  try {
    const next = new URL(location, from);
    return /^https?:$/.test(next.protocol) ? next : undefined;
  } catch {
    return undefined;
  }
}
