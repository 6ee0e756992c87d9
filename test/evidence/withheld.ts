import { withOverrides, type HostReader, type HttpRequest } from '../../source/engine/host';
import { answer } from '../support/http-answer';

/** One read of a host, and one way in which it goes wrong. */
export interface Fault {
  /** A path, a command line, or a request. */
  readonly read: string;
  readonly how: 'times out' | 'fails' | 'no answer' | '503' | 'unreadable' | 'cut' | 'garbage';
}

/** The kernel makes these files when they are read, so they cannot be damaged. */
const OF_KERNEL = /^\/(?:proc|sys)\//;
const GARBAGE = Buffer.from('\0\xff\x01{[: \xfe"\n'.repeat(8), 'latin1');

/**
 * A host with one fault, or with none. It lists the faults that its reads could have.
 * `nameOf` says which requests fail together.
 */
export function withheld(host: HostReader, nameOf: (request: HttpRequest) => string, fault?: Fault) {
  const possible = new Map<string, Fault>();
  /** Notes the ways in which a read can go wrong, and returns the one in which it does. */
  const meet = (read: string, ...ways: readonly Fault['how'][]) => {
    for (const how of ways) possible.set(`${how} ${read}`, { read, how });
    return fault?.read === read ? ways.find(how => how === fault.how) : undefined;
  };
  const open = (path: string): void => {
    if (meet(path, 'unreadable') === undefined) return;
    throw Object.assign(new Error(`EIO: i/o error, ${path}`), { code: 'EIO', syscall: 'read', path });
  };
  const faulty = withOverrides(host, {
    stat: async path => (open(path), await host.stat(path)),
    list: async path => (open(path), await host.list(path)),
    read: async path => {
      open(path);
      const content = await host.read(path);
      if (content === undefined || content.length === 0 || OF_KERNEL.test(path)) return content;
      const how = meet(path, 'cut', 'garbage');
      return how === 'cut' ? content.subarray(0, content.length / 2) : how === 'garbage' ? GARBAGE : content;
    },
    query: async command => {
      const result = await host.query(command);
      const line = [command.file, ...command.args].join(' ').replace(/\s+/g, ' ');
      // On a healthy host, a failure is an answer, too: "not installed", "no such name".
      const how = meet(line, 'times out', ...(result.code === 0 ? ['fails' as const] : []));
      if (how === undefined) return result;
      return how === 'fails'
        ? { code: 1, stdout: '', stderr: 'it went wrong\n' }
        : { code: 124, stdout: '', stderr: '' };
    },
    request: async request => {
      const outcome = await host.request(request);
      // So is the silence of a port that must be free.
      const how = 'error' in outcome ? undefined : meet(nameOf(request), 'no answer', '503');
      if (how === undefined) return outcome;
      return how === '503' ? answer('', 503) : { error: 'no answer within 10 s' };
    },
  });
  return { host: faulty, possible: () => [...possible.values()] };
}
