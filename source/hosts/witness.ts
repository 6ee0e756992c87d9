// Most readers treat a missing answer like an empty one. A witness notes it, so that no result is ok without its evidence.
import { sentenceOf } from '../engine/answer';
import { fileReason } from '../engine/failure';
import {
  withOverrides,
  type Command,
  type CommandResult,
  type HostReader,
  type HttpOutcome,
  type HttpRequest,
} from '../engine/host';

/** Watches what one check or examination asks. */
export interface Witness {
  readonly host: HostReader;
  /** One clause for each question that is still without an answer: "`ip -o link show` did not finish in time". */
  readonly unanswered: () => readonly string[];
}

/** Commands that list something. Others, such as `getent` or `rpm -q`, also fail to say "no". */
const LISTING =
  /^(?:ip (?:-\w )*\w+ show(?: scope \w+| table all)?$|(?:hostname|uname|nproc|ss|df|findmnt|iptables-save|getenforce)(?: |$)|systemctl show |kubelet --version$)/;

/** The paths at which a server describes itself. All others describe the cluster, whichever server answers. */
const OF_SERVER = /^\/(?:metrics|healthz?|livez|readyz|version)\b/;

const originals = new WeakMap<HostReader, HostReader>();

/** With `everyServer`, one master's answer about itself does not make up for the silence of another. */
export function witness(host: HostReader, { everyServer = false } = {}): Witness {
  const silences = new Map<string, string | undefined>();
  const note = (question: string, silence: string | undefined): void => {
    if (silence === undefined || !silences.has(question)) silences.set(question, silence);
  };
  const opened = <Found>(path: string, found: Promise<Found>): Promise<Found> =>
    found.catch((error: unknown) => {
      note(path, fileSilence(path, error));
      throw error;
    });
  const watched = withOverrides(host, {
    read: (path, most) => opened(path, host.read(path, most)),
    stat: path => opened(path, host.stat(path)),
    list: path => opened(path, host.list(path)),
    query: async (command, options) => {
      const result = await host.query(command, options);
      note(JSON.stringify(command), programSilence(command, result));
      return result;
    },
    request: async request => {
      const outcome = await host.request(request);
      if (!asksCluster(request)) return outcome;
      const { origin, port, pathname, search } = new URL(request.url);
      const server = everyServer && OF_SERVER.test(pathname) ? origin : port;
      note([server, pathname, search, request.body].join(' '), serverSilence(request, outcome));
      return outcome;
    },
  });
  originals.set(watched, host);
  return { host: watched, unanswered: () => [...new Set([...silences.values()].flatMap(one => one ?? []))] };
}

/** The host behind a witness, for a reader that reports each missing answer itself, or needs none. */
export function unwitnessed(host: HostReader): HostReader {
  return originals.get(host) ?? host;
}

/** The first missing answer, and how many others there are; undefined if there is none. */
export function silenceText([first, ...others]: readonly string[]): string | undefined {
  return first === undefined || others.length === 0 ? first : `${first}; ${others.length} more got no answer`;
}

/** Others are port scans and watches, whose answer may be silence, or ask a registry, whose client reports its own failures. */
function asksCluster({ url, caFile, certFile, trust, firstLine }: HttpRequest): boolean {
  const isAnonymous = caFile !== undefined && url.includes('/api/v1/');
  return (certFile !== undefined || isAnonymous) && trust === undefined && !firstLine;
}

/** A file server may refuse root its home, where the cluster needs nothing. */
function fileSilence(path: string, error: unknown): string | undefined {
  const { code } = Object(error) as { readonly code?: string };
  if (code === undefined || code === 'EISDIR' || /^\/root(?:\/|$)/.test(path)) return undefined;
  return `${path} cannot be read (${fileReason(code)})`;
}

function programSilence({ file, args }: Command, { code, stderr }: CommandResult): string | undefined {
  const line = [file, ...args].join(' ');
  const shown = line.length > 60 || line.includes('\n') ? file : `\`${line}\``;
  if (code === 124) return `${shown} did not finish in time`;
  // A shell's exit code for a signal.
  if (code > 128 && code < 160) return `${shown} was killed`;
  // A program that is not installed (127) has nothing to list.
  const reason = code === 0 || code === 127 || !LISTING.test(line) ? undefined : sentenceOf(stderr);
  return reason && `${shown} failed (${reason})`;
}

function serverSilence(
  { url, method = 'GET', certFile }: HttpRequest,
  outcome: HttpOutcome,
): string | undefined {
  const { host, pathname } = new URL(url);
  const what = pathname.replace(/^\/(?:api|apis\/[^/]+)\/[^/]+\/(?:namespaces\/[^/]+\/)?/, '');
  if ('error' in outcome) return `${host} did not answer a request for ${what} (${outcome.error})`;
  const { status } = outcome;
  // A dry run or an anonymous request that is refused has its answer.
  const isRefused = certFile !== undefined && (status === 401 || (status === 403 && method === 'GET'));
  return isRefused || status === 429 || status >= 500
    ? `${host} answered a request for ${what} with the status ${status}`
    : undefined;
}
