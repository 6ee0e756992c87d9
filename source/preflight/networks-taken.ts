import type { HostReader } from '../engine/host';
import { ask, readText } from '../hosts/ask';
import { readAddresses } from '../hosts/ip';
import { FLANNEL_SUBNET } from '../hosts/paths';
import { registryHost } from '../inputs/images';
import {
  addressesOf,
  addressNumber,
  aligned,
  networkText,
  overlap,
  parseNetwork,
  type Network,
} from '../inputs/ipv4';
import { isInside } from '../inputs/own-address';
import type { Settings } from '../inputs/settings';
import { flannelNetworkIn, isOfCluster } from '../kubernetes/addons/pod-networks';
import { runtimeOf } from '../runtime';

/** Networks that are in use, with their description: "the route to 10.244.0.0/14 by eth0". */
export interface Taken {
  readonly network: Network;
  /** A host's address in it. */
  readonly address?: number;
  readonly what: string;
  /**
   * bridge: a local bridge for containers or virtual machines; planned: the bridge that the runtime will create;
   * host: a single host of the site that this host needs.
   */
  readonly role?: 'bridge' | 'planned' | 'host';
}

/** Servers that this host needs, in its configuration files. */
const SERVERS: readonly (readonly [path: string, what: string, line: RegExp])[] = [
  ['/etc/resolv.conf', 'DNS', /^\s*nameserver\s+(?!127\.)([\d.]+)/gm],
  ...['/etc/chrony.conf', '/etc/ntp.conf'].map(
    path => [path, 'time', /^\s*(?:server|peer|pool)\s+(?!127\.)([\d.]+)(?=\s|$)/gm] as const,
  ),
];

/** A route that covers a sixteenth or more of all addresses acts as a default route, as VPNs set it. */
const DEFAULT_LIKE = 4;
/** Route types that are not networks: the host's own addresses, and unreachable destinations. */
const NO_NETWORK = /^(local|broadcast|multicast|anycast|unreachable|blackhole|prohibit|throw|nat) /;

/** All networks that this host knows: its interfaces and routes, the runtime's network, and the hosts in the settings. */
export async function takenAddresses(host: HostReader, settings: Settings): Promise<readonly Taken[]> {
  const [listed, routed, subnet, ...files] = await Promise.all([
    readAddresses(host),
    ask(host, 'ip', ['-4', 'route', 'show', 'table', 'all']),
    readText(host, FLANNEL_SUBNET),
    ...SERVERS.map(([path]) => readText(host, path)),
  ]);
  const interfaces = listed.filter(
    ({ device, address }) => !address.startsWith('127.') && !isOfCluster(device),
  );
  const devices = interfaces.map(({ device }) => device);
  const own = await runtimeOf(settings).ownNetwork(host, devices);
  const known = [
    ...interfaces.flatMap(({ device, address, prefix }) =>
      networkOf(
        `${address}/${prefix}`,
        `the network of ${device}`,
        device !== 'lo' && isInside(device) ? 'bridge' : undefined,
      ),
    ),
    ...routesOf(routed.stdout, settings, flannelNetworkIn(subnet)),
    ...SERVERS.flatMap(([path, what, line], at) =>
      [...(files[at] ?? '').matchAll(line)].flatMap(([, address = '']) =>
        networkOf(`${address}/32`, `the ${what} server of ${path}`, what === 'DNS' ? undefined : 'host'),
      ),
    ),
  ];
  const planned = (own?.networks ?? []).map(one => networkOf(one, own?.what ?? '', 'planned'));
  // docker avoids routes and DNS servers, and knows of no other hosts (libnetwork netutils, FindAvailableNetwork).
  const avoided = known.filter(({ role }) => role !== 'host');
  const free = planned.find(([one]) => one && avoided.every(({ network }) => !overlap(network, one.network)));
  const [, gateway] = /^default via (\S+)/m.exec(routed.stdout) ?? [];
  return [
    ...known,
    ...((planned.length === 1 ? planned[0] : free) ?? []),
    ...(await hostsOf(host, settings)),
    ...(gateway === undefined ? [] : networkOf(`${gateway}/32`, 'the default gateway', 'host')),
  ];
}

function networkOf(text: string, what: string, role?: Taken['role']): readonly Taken[] {
  const network = parseNetwork(text);
  if (network === undefined) return [];
  const base = aligned(network);
  const found = { network: base, address: network.first, what: `${what} (${networkText(base)})` };
  return [role === undefined ? found : { ...found, role }];
}

/** The routes, without the default route and those of this cluster. */
function routesOf(stdout: string, settings: Settings, flannel: string | undefined): readonly Taken[] {
  // A route over several gateways continues on indented lines.
  const lines = stdout.replace(/\n\s+/g, ' ').split('\n');
  return lines.flatMap(line => {
    if (NO_NETWORK.test(line)) return [];
    const [, destination = ''] = /^(?:unicast )?(\d[\d./]*) /.exec(line) ?? [];
    const [, device = ''] = /\bdev (\S+)/.exec(line) ?? [];
    const text = destination.includes('/') ? destination : `${destination}/32`;
    const network = parseNetwork(text);
    if (network === undefined || network.prefix <= DEFAULT_LIKE || isOfCluster(device)) return [];
    const gateway = /\bvia (\S+)/.exec(line)?.[1];
    // The routes that kubelet-address.sh adds, and those that flannel adds for pods of other hosts.
    if (text === settings.serviceSubnet && gateway === undefined) return [];
    if (gateway !== undefined && flannel === settings.podSubnet && isWithin(network, flannel)) return [];
    const way = gateway === undefined ? '' : ` over ${gateway}`;
    const found = { network, what: `the route to ${networkText(network)}${way} by ${device}` };
    return isInside(device) ? [{ ...found, role: 'bridge' }] : [found];
  });
}

function isWithin(network: Network, whole: string): boolean {
  const range = parseNetwork(whole);
  return (
    range !== undefined &&
    network.prefix > range.prefix &&
    aligned({ first: network.first, prefix: range.prefix }).first === range.first
  );
}

/** The hosts in the settings, with their addresses. */
async function hostsOf(host: HostReader, settings: Settings): Promise<readonly Taken[]> {
  const { own, others, vip, registry, yumRepository } = settings;
  const at = (address: string, what: string): readonly Taken[] => networkOf(`${address}/32`, what, 'host');
  const found = async (name: string, what: string): Promise<readonly Taken[]> => {
    const addresses = addressNumber(name) === undefined ? await addressesOf(host, name) : [name];
    return addresses.filter(one => !one.startsWith('127.')).flatMap(one => at(one, what));
  };
  // "nas:/export /data nfs4 rw,clientaddr=10.1.0.5,addr=10.2.0.9 0 0"
  const served = (await readText(host, '/proc/self/mounts')).matchAll(/^\S+ (\S+) \S+ \S*,addr=([\d.]+)/gm);
  const repository = yumRepository === undefined ? '' : new URL(yumRepository).hostname;
  return [
    ...[...(own === undefined ? [] : [own]), ...others].flatMap(one =>
      at(one.address, `the address of ${one.hostname}`),
    ),
    ...(vip?.addresses ?? []).flatMap(address => at(address, 'the VIP')),
    ...(await found(registryHost(registry).replace(/:\d+$/, ''), 'the registry')),
    ...(repository === '' ? [] : await found(repository, 'the yum repository')),
    ...[...served].flatMap(([, place = '', address = '']) => at(address, `the file server of ${place}`)),
  ];
}
