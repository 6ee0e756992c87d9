import type { HostReader } from '../engine/host';
import { ask } from './ask';

/** An IPv4 address of a host. */
export interface Assigned {
  readonly device: string;
  readonly address: string;
  readonly prefix: number;
  /** A secondary address in the same network. */
  readonly secondary: boolean;
}

/** The IPv4 addresses of all interfaces; with `global`, without those that are valid only on the host or its link. */
export async function readAddresses(host: HostReader, scope?: 'global'): Promise<readonly Assigned[]> {
  const { stdout } = await ask(host, 'ip', ['-4', '-o', 'addr', 'show', ...(scope ? ['scope', scope] : [])]);
  return [...stdout.matchAll(/^\d+: ([^\s@:]+)\S* +inet ([\d.]+)(?:\/(\d+))?(.*)$/gm)].map(
    ([, device = '', address = '', prefix = '32', rest = '']) => ({
      device,
      address,
      prefix: Number(prefix),
      secondary: / secondary\b/.test(rest),
    }),
  );
}

/** Whether a host is known not to have an address. Every host has that of lo, so an empty list means that `ip` has failed. */
export async function lacksAddress(host: HostReader, address: string): Promise<boolean> {
  const all = await readAddresses(host);
  return all.length > 0 && all.every(one => one.address !== address);
}

/** The route of packets to an address. Its parts are undefined if there is none. */
export interface Route {
  readonly device: string | undefined;
  readonly gateway: string | undefined;
  readonly source: string | undefined;
  readonly isBroadcast: boolean;
  /** Why there is no route, as `ip` says it. */
  readonly error: string | undefined;
}

export async function readRoute(host: HostReader, address: string): Promise<Route> {
  const { code, stdout, stderr } = await ask(host, 'ip', ['-4', '-o', 'route', 'get', address]);
  const exists = code === 0 && !/^(unreachable|blackhole|prohibit)/.test(stdout);
  const after = (word: string) => (exists ? new RegExp(`\\b${word} (\\S+)`).exec(stdout)?.[1] : undefined);
  return {
    device: after('dev'),
    gateway: after('via'),
    source: after('src'),
    isBroadcast: stdout.startsWith('broadcast'),
    error: exists ? undefined : stderr.trim() || stdout.trim(),
  };
}

/** An entry of the ARP table. */
export interface Neighbour {
  readonly address: string;
  /** The MAC address; empty if nobody has answered. */
  readonly hardware: string;
  readonly state: string;
}

export async function readNeighbours(host: HostReader): Promise<readonly Neighbour[]> {
  const { stdout } = await ask(host, 'ip', ['-4', 'neigh', 'show']);
  return [...stdout.matchAll(/^(\S+) dev \S+(?: lladdr (\S+))?.* (\S+) *$/gm)].map(
    ([, address = '', hardware = '', state = '']) => ({ address, hardware, state }),
  );
}
