import type { Advice } from '../engine/advice';
import { Failure } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { listed } from '../engine/format';
import { hostnameOf, readText } from '../hosts/ask';
import { readAddresses, readRoute, type Assigned } from '../hosts/ip';
import {
  APISERVER_MANIFEST,
  ETCD_CLUSTER_MANIFEST,
  ETCD_INIT_MANIFEST,
  KUBEADM_CONFIG,
} from '../hosts/paths';
import type { Master } from './master';
import { addressesOf, addressNumber, aligned, contains, parseNetwork } from './ipv4';
import type { Settings } from './settings';

/** Settings that show which of its addresses a host has in the cluster. */
export interface Clues {
  /** NODE_SUBNET: the network of the hosts' addresses. */
  readonly subnet?: string;
  /** The addresses in --masters; one of them may be this host's. */
  readonly masters?: readonly string[];
  /** The addresses of the VIP: a master has it only temporarily. */
  readonly vip?: readonly string[];
}

/** A host's address in the cluster. */
export interface Own {
  readonly address: string;
  readonly device: string;
  /** How it was determined: "NODE_SUBNET 10.2.0.0/16". */
  readonly from: string;
}

/** Interfaces of containers, pods, Services and virtual machines, which other hosts cannot reach. */
const INSIDE =
  /^(lo$|cni\d*|flannel[.\d-]|docker(\d*|_gwbridge)$|br-[0-9a-f]{12}$|kube-(?:ipvs|bridge$|dummy-if$)|cbr\d|ovn0$|nodelocaldns|cali|tunl\d|vxlan\.calico|weave|vethwe|cilium|lx[cd]|veth|virbr|vnet|podman|nerdctl)/;

/** Whether an interface is only for containers, pods or virtual machines on this host. */
export function isInside(device: string): boolean {
  return INSIDE.test(device);
}

/** The addresses at which other hosts may reach a host. */
export async function assignedTo(
  host: HostReader,
  vip: readonly string[] = [],
): Promise<readonly Assigned[]> {
  const outside = (await readAddresses(host, 'global')).filter(
    // Servers have an interface with a link-local address to their own management controller.
    ({ device, address }) => !isInside(device) && !address.startsWith('169.254.'),
  );
  // keepalived adds the VIP to the interface's own address; a single address is the host's, whatever its label is.
  return outside.filter(
    one =>
      !vip.includes(one.address) ||
      !(one.secondary || one.prefix === 32) ||
      outside.every(other => other === one || other.device !== one.device),
  );
}

/**
 * The only place that determines a host's address in the cluster. In this order: the given network, the
 * address in --masters, the address in an existing cluster's files, the address to which the hostname resolves,
 * the source address of packets to the VIP and the other masters, that of the default route, and the only address.
 */
export async function ownAddress(
  host: HostReader,
  hostname: string,
  clues: Clues = {},
): Promise<Own | { readonly candidates: readonly Assigned[] }> {
  const { subnet, masters = [], vip = [] } = clues;
  const own = await assignedTo(host, vip);
  const known = (address: string | undefined, from: string): Own | undefined => {
    const found = own.find(one => one.address === address);
    return found && { address: found.address, device: found.device, from };
  };
  const candidates = own.filter(one => !isBeside(one, own));
  if (subnet !== undefined) {
    const inside = [...candidates, ...own].find(one => isIn(one.address, subnet));
    return known(inside?.address, `NODE_SUBNET ${subnet}`) ?? { candidates };
  }
  const first = <Item>(items: readonly Item[], find: (item: Item) => Own | undefined): Own | undefined =>
    items.map(find).find(one => one !== undefined);
  const explicit =
    first(masters, address => known(address, '--masters')) ??
    first(await recorded(host), address => known(address, 'the cluster here'));
  if (explicit !== undefined) return explicit;
  const named = (await addressesOf(host, hostname)).filter(address => known(address, '') !== undefined);
  if (named.length === 1) return known(named[0], `the name ${hostname}`) ?? { candidates };
  for (const peer of [...vip, ...masters]) {
    const { source } = await readRoute(host, peer);
    const found =
      named.length > 0 && !named.includes(source ?? '') ? undefined : known(source, `the route to ${peer}`);
    if (found !== undefined) return found;
  }
  // Several addresses prove nothing: on EL7, a hostname that no other source knows resolves to all of the host's addresses (nss-myhostname).
  const routed = known((await readRoute(host, ANYWHERE)).source, DEFAULT_ROUTE);
  const others = candidates.filter(({ address }) => address !== routed?.address);
  const isShared = routed?.address === SHARED && others.length > 0 && (await isVirtualBox(host));
  if (routed !== undefined && !isShared) return routed;
  const rest = isShared ? others : candidates;
  const [only] = rest;
  return rest.every(({ device }) => device === only?.device)
    ? (known(only?.address, 'the only interface with an address') ?? { candidates: rest })
    : { candidates: rest };
}

/** The origin of an address that is only a guess. */
export const DEFAULT_ROUTE = 'the default route';

/** The address of each machine of VirtualBox, and so of Vagrant, behind its NAT, where they do not reach each other. */
const SHARED = '10.0.2.15';

async function isVirtualBox(host: HostReader): Promise<boolean> {
  return (await readText(host, '/sys/class/dmi/id/product_name')).trim() === 'VirtualBox';
}

/** Reserved for documentation (RFC 5737): looking up its route sends no packets. */
export const ANYWHERE = '192.0.2.1';

/** An additional address: a secondary one in its network, or a VIP with its own network. */
function isBeside(one: Assigned, all: readonly Assigned[]): boolean {
  return (
    one.secondary ||
    (one.prefix === 32 && all.some(other => other.device === one.device && other.prefix < 32))
  );
}

/** Whether an address is in a network. */
export function isIn(address: string, network: string): boolean {
  const number = addressNumber(address);
  const range = parseNetwork(network);
  return number !== undefined && range !== undefined && contains(aligned(range), number);
}

/** The address in the files of a master. */
async function recorded(host: HostReader): Promise<readonly string[]> {
  const texts = await Promise.all(
    [APISERVER_MANIFEST, ETCD_CLUSTER_MANIFEST, ETCD_INIT_MANIFEST, KUBEADM_CONFIG].map(path =>
      readText(host, path),
    ),
  );
  if (texts.every(text => text === '')) return [];
  // Load the parser only on a master, because the first screen of a new host waits for this.
  const [staticPod, kubeadm] = await Promise.all([
    import('../formats/static-pod'),
    import('../formats/kubeadm-configuration'),
  ]);
  return texts.flatMap(
    text => staticPod.advertisedAddress(text) ?? kubeadm.fieldIn(text, 'advertiseAddress') ?? [],
  );
}

/** The settings that concern a host's own address. */
export function cluesOf({ own, others, vip, nodeSubnet }: Settings): Clues {
  return {
    ...(nodeSubnet === undefined ? {} : { subnet: nodeSubnet }),
    masters: [...(own === undefined ? [] : [own]), ...others].map(({ address }) => address),
    vip: vip?.addresses ?? [],
  };
}

/** The host that the installer runs on, from the settings or from the host itself. */
export function masterHere(host: HostReader, settings: Settings): Promise<Master> {
  return settings.own === undefined ? findMaster(host, cluesOf(settings)) : Promise.resolve(settings.own);
}

/** A host's address in the cluster, with its interface; also for a host that is only prepared. */
export async function cardOf(
  host: HostReader,
  settings: Settings,
): Promise<Own | { readonly candidates: readonly Assigned[] }> {
  return ownAddress(host, await hostnameOf(host), cluesOf(settings));
}

/**
 * What to do about an address on lo, as with BGP on the hosts. flannel uses the MTU of the interface that has the address (backend/vxlan/vxlan_network.go);
 * otherwise, its packets take any route.
 */
export function onLo({ address, prefix }: Assigned): Advice {
  return {
    message: 'on lo, whose MTU flannel would use: packets of pods would be too large for the network',
    fix: `Move it to an interface of its own: \`nmcli connection add type dummy ifname dummy0 ipv4.method manual ipv4.addresses ${address}/32; ip addr del ${address}/${prefix} dev lo\`. Remove it also from the configuration of lo.`,
  };
}

/** Why it is not clear which address the cluster is to use, and what to do. Addresses on lo that nothing refers to, such as those of LVS, do not matter. */
export async function unclear(
  host: HostReader,
  hostname: string,
  candidates: readonly Assigned[],
  subnet: string | undefined,
): Promise<Advice> {
  const has = listed(candidates.map(({ device, address }) => `${address} on ${device}`));
  const named = await addressesOf(host, hostname);
  const isMeant = (address: string): boolean =>
    subnet === undefined ? has === '' || named.includes(address) : isIn(address, subnet);
  const all = await readAddresses(host, 'global');
  const there = all.find(({ device, address }) => device === 'lo' && isMeant(address));
  if (there !== undefined) {
    const { message, fix } = onLo(there);
    return { message: `This host has its address ${there.address} ${message}.`, fix };
  }
  const resolve = `make the name ${hostname} resolve to`;
  if (has === '') {
    return {
      message: 'This host has no IPv4 address that other hosts can reach.',
      fix: `Assign an IPv4 address to the interface that leads to the other hosts, and ${resolve} it (in DNS or /etc/hosts).`,
    };
  }
  return subnet === undefined
    ? {
        message: `This host has several addresses, and it is not clear which one the cluster is to use: ${has}.`,
        fix: `Set NODE_SUBNET in the variables file to the network of the cluster's hosts, or ${resolve} the right address (in DNS or /etc/hosts).`,
      }
    : {
        message: `This host has no address in NODE_SUBNET ${subnet}. It has ${has}.`,
        fix: 'Set NODE_SUBNET to the network in which all hosts of the cluster have an address.',
      };
}

/** Reads a host's name, and determines its address in the cluster. */
export async function findMaster(host: HostReader, clues: Clues = {}): Promise<Master> {
  const { stdout, stderr } = await host.query({ file: 'hostname', args: [] });
  const hostname = stdout.trim().toLowerCase();
  const own = await ownAddress(host, hostname, clues);
  if (hostname !== '' && 'address' in own) return { hostname, address: own.address };
  const { message, fix } =
    hostname === '' || 'address' in own
      ? { message: 'This host has no name.', fix: 'Set one, for example: `hostnamectl set-hostname master1`' }
      : await unclear(host, hostname, own.candidates, clues.subnet);
  const seen = stderr === '' ? [] : [stderr];
  throw new Failure({ code: 'no-address', message, hint: fix, seen });
}
