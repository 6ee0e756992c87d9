import type { Readable } from 'node:stream';
import type { Advice } from '../engine/advice';
import type { HostReader, HttpRequest } from '../engine/host';
import type { Secret } from '../engine/secret';
import { connectionReason, isPage, type Answer, Refusal, refusal } from './refusal';
import { CHECKS, Retries, Setback, type RetryPolicy } from './retries';

export type Headers = NonNullable<HttpRequest['headers']>;

/** The options of all requests to one registry and its redirects: docker has one transport for all of them. */
export interface TransportOptions extends Pick<HttpRequest, 'trust' | 'certFile' | 'keyFile'> {
  /** The proxy for a URL. */
  readonly proxyTo?: ((url: URL) => Secret | undefined) | undefined;
  /** How a failure of that proxy begins, and what to do; the default is for docker's. */
  readonly proxyAdvice?: (url: URL) => Advice;
  /** The default is that of checks. */
  readonly retries?: RetryPolicy;
  /** User-Agent: zot asks docker for a login where it does not ask others, and some firewalls refuse requests without one. */
  readonly agent?: string;
}

/** An answer, whatever its body is. */
export type Reply = Pick<Answer, 'status' | 'headers'> & { readonly body: string | Readable };

/** The last answer, and the URL that has given it. */
export interface Followed<Found extends Reply> {
  readonly answer: Found;
  readonly url: URL;
}

const TIMEOUT_MS = 15_000;
const REDIRECTS = [301, 302, 303, 307, 308];
/** Go's http.Client makes at most ten requests. */
const MOST_REDIRECTS = 9;

const DOCKERS_PROXY: Advice = {
  message: "by docker's proxy",
  fix: "Check the proxy in docker's environment, or add the registry to its NO_PROXY there, and restart docker. Name the registry itself: docker before 18.09.9 does not know networks such as 10.0.0.0/8.",
};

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
): Promise<Followed<Answer>> {
  const send = (request: HttpRequest) =>
    host.request({ ...request, method: 'GET', timeoutMs: TIMEOUT_MS, ...how });
  return follow<Answer>(send, manner, from, headersFor);
}

interface Following {
  /** The caller repeats the request, as a part of a longer transfer: a failure that may pass is thrown as a Setback, or returned. */
  readonly once?: boolean;
  /** The request has content, which must stay encrypted. */
  readonly writes?: boolean;
}

/** The same with any way of sending. `send` is called for each attempt and each redirect. */
export async function follow<Found extends Reply>(
  send: (request: HttpRequest) => Promise<Found | { readonly error: string }>,
  manner: TransportOptions,
  from: URL,
  headersFor: (url: URL) => Promise<Headers> | Headers,
  { once = false, writes = false }: Following = {},
): Promise<Followed<Found>> {
  const { proxyTo, proxyAdvice, agent, retries: policy = CHECKS, ...same } = manner;
  const retries = new Retries(policy);
  let url = from;
  for (let left = MOST_REDIRECTS; ;) {
    const proxy = proxyTo?.(url);
    const headers = { ...(agent && { 'user-agent': agent }), ...(await headersFor(url)) };
    const outcome = await send({ url: url.href, headers, ...same, ...(proxy && { proxy }) });
    const byProxy = proxy && (proxyAdvice?.(url) ?? DOCKERS_PROXY);
    const other = url.host !== from.host;
    const where = `${other ? `it redirects to ${url.host}: ` : ''}${byProxy ? `${byProxy.message}: ` : ''}`;
    const failed = 'error' in outcome;
    const passes = failed ? policy.errors?.test(outcome.error) : policy.statuses.includes(outcome.status);
    const given = failed ? {} : outcome.headers;
    if (passes === true && !once) {
      const reason = failed ? outcome.error : `it answers ${outcome.status}`;
      if (await retries.wait(`${url.host}: ${reason}`, given)) continue;
    }
    const failure = (reason: string, fix = byProxy?.fix): Refusal => {
      const { problem } = refusal('registry', `${where}${reason}`, fix);
      const marked = { ...problem, ...(byProxy && fix === byProxy.fix && { about: 'proxy' as const }) };
      return passes === true && once ? new Setback(marked, given) : new Refusal(marked);
    };
    if (failed) {
      const otherCa = other && /unknown authority/.test(outcome.error);
      const reach = `Let this host reach ${url.host}, or turn off the registry's redirects to it.`;
      const fix = otherCa ? addCaOf(url) : other && !byProxy ? reach : undefined;
      throw failure(connectionReason(outcome.error), fix);
    }
    // A proxy itself answers for a server without TLS that it does not reach, or that this host may not use.
    const own = proxy && url.protocol === 'http:' && (isPage(outcome) || outcome.status === 407);
    const isProxys = own === true && /^(?:40[37]|5)/.test(`${outcome.status}`);
    if (!isProxys && !REDIRECTS.includes(outcome.status)) return { answer: outcome, url };
    discard(outcome);
    if (isProxys) throw failure(`it answers ${outcome.status}${isPage(outcome) ? ' with a web page' : ''}`);
    const next = locationOf(outcome, url);
    if (left === 0) throw refusal('registry', 'it redirects too many times');
    if (next === undefined) throw refusal('registry', `${where}it redirects to an unusable address`);
    if (writes) keepEncrypted(url, next);
    url = next;
    left -= 1;
  }
}

/** Refuses to continue without TLS what has begun with it. */
export function keepEncrypted(from: URL, to: URL): void {
  if (from.protocol !== 'https:' || to.protocol === 'https:') return;
  throw refusal(
    'registry',
    `it redirects from HTTPS to ${to.origin}, where nothing is sent unencrypted`,
    'Set the external address of the registry with https, or let the proxy in front of it send X-Forwarded-Proto.',
  );
}

/** Closes the connection of an answer whose body is not needed. */
export function discard({ body }: Reply): void {
  if (typeof body !== 'string') body.destroy();
}

/** The address in the header Location; undefined if there is no usable one. */
export function locationOf(answer: Pick<Answer, 'headers'>, from: URL): URL | undefined {
  const [location] = answer.headers['location']?.split('\n') ?? [];
  if (location === undefined) return undefined;
  try {
    const next = new URL(location, from);
    return /^https?:$/.test(next.protocol) ? next : undefined;
  } catch {
    return undefined;
  }
}
