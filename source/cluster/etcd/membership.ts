import type { HostReader } from '../../engine/host';
import { hostnameOf, readTexts } from '../../hosts/ask';
import { readAddresses, readNeighbours } from '../../hosts/ip';
import {
  APISERVER_MANIFEST,
  ETCD_CLUSTER_MANIFEST,
  ETCD_INIT_MANIFEST,
  KEPT_KUBEADM_CONFIG,
  KUBEADM_CONFIG,
} from '../../hosts/paths';
import type { EtcdAccess } from '../../inputs/access';
import type { Master } from '../../inputs/master';
import { findMaster, assignedTo } from '../../inputs/own-address';
import type { Settings } from '../../inputs/settings';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { memberOf, type EtcdMember } from '../../kubernetes/etcd/cluster';
import { OUR_ETCD } from '../access';
import { readConfiguration, recordedMasters, stillRecorded } from '../record/configuration';
import { answerOf, askMember, askMembers } from './answers';
import { clusterIdOf, recordedClusterId } from './data';
import { listMembers, type EtcdView } from './view';
import { readRole, type Role } from '../record/role';
import { accessTo } from '../record/static-pods';
import { floatingAddresses } from '../../inputs/vip-mode';

/** The state of etcd, and this host's place in it, for a host that may have no record, or a cluster of another tool. */
export interface Membership extends EtcdView {
  /** With the address that etcd's members use. */
  readonly own: Master;
  readonly role: Role;
  readonly access: EtcdAccess;
  /** The URLs of an external etcd, if the apiserver here uses one and there is none on this host. */
  readonly external: readonly string[];
  /** The other masters, from etcd's list or, without an answer, from files on this host. */
  readonly others: readonly Master[];
  /** The member on this host; undefined if it is not a member, or cannot be identified. */
  readonly mine: EtcdMember | undefined;
  /** Whether etcd here has the data of another cluster than the other masters. The other fields then describe their cluster. */
  readonly hasForeignData: boolean;
  /** How many members answer on the port for peers or for health, with or without a leader. */
  readonly running: number;
  /** The names of other masters with a healthy etcd of another cluster than that of `members`. */
  readonly rivals: readonly string[];
  /** Why this installer cannot reset this host. */
  readonly beyond?: string;
}

/** Reads this host's files, and queries each etcd that they name. */
export async function readMembership(host: HostReader): Promise<Membership> {
  const [role, assigned, hostname] = await Promise.all([readRole(host), assignedTo(host), hostnameOf(host)]);
  const addresses = assigned.map(({ address }) => address);
  const { etcd, data, maker } = role;
  const ours = maker === 'ours';
  // The address that others use for this host is needed only if there are others.
  const address = ours ? undefined : (etcd?.address ?? addresses[0]);
  const own = address === undefined ? await findMaster(host) : { hostname, address };
  const known = ours || etcd === undefined ? OUR_ETCD : await accessTo(host, etcd);
  const local = [own.address, ...addresses, '127.0.0.1', 'localhost', '[::1]', hostname];
  const mine = role.asks.filter(url => local.includes(hostOf(url) ?? ''));
  const external = etcd === undefined && data === undefined && mine.length === 0 ? role.asks : [];
  const asks = role.kind === 'master' || role.kind === 'incomplete' ? ours || etcd !== undefined : false;
  const elsewhere = asks ? (await namedHere(host, role)).filter(address => !local.includes(address)) : [];
  const named = elsewhere.map(one => ({ hostname: one, address: one }));
  const { separated, foreign, peers } = await byCluster(host, ours ? [own, ...named] : []);
  const hasForeignData = separated.length > 0;
  const members = asks
    ? await listMembers(host, hasForeignData ? separated : [own, ...named], known)
    : undefined;
  const access = ours ? known : { ...known, clientHosts: clientHostsOf(members, known) };
  const self =
    members === undefined
      ? undefined
      : (memberHere(members, own, local) ?? (await memberByName(host, members, own, role, access)));
  const others =
    members === undefined ? await stillRecorded(host, role, named) : othersIn(members, self, ours);
  const asking = asks ? [...(hasForeignData ? [] : [own]), ...others] : [];
  const isForeign = ({ address }: Master) => foreign.some(one => one.address === address);
  const [{ answers, alarms }, theirs] = await Promise.all([
    askMembers(
      host,
      asking.filter(one => !isForeign(one)),
      access,
    ),
    askMembers(host, others.filter(isForeign), access),
  ]);
  const beyond = role.beyond ?? unknownEtcd(role, mine);
  return {
    started: etcd !== undefined,
    own,
    role,
    access,
    external,
    others,
    members,
    mine: self,
    answers,
    alarms,
    hasForeignData,
    running: Math.max(peers, [...answers.values()].filter(one => one.roundTripMs !== undefined).length),
    rivals: others.filter(one => answerOf(theirs, one).healthy).map(({ hostname }) => hostname),
    ...(beyond === undefined ? {} : { beyond }),
  };
}

/**
 * Compares the cluster IDs of this host, which comes first, and of the others. If etcd here has the data of another cluster,
 * `separated` are the masters with the recorded ID, or with the most common one. Otherwise, `foreign` are those with another ID.
 */
async function byCluster(host: HostReader, masters: readonly Master[]) {
  const all = await Promise.all(masters.map(one => clusterIdOf(host, one)));
  const [own, ...ids] = all;
  // Like the list of members, from the first one that answers.
  const mine = all.find(id => id !== undefined);
  if (mine === undefined) return { separated: [], foreign: [], peers: 0 };
  const recorded = await recordedClusterId(host);
  const weight = (id: string): number => (id === recorded ? Infinity : ids.filter(one => one === id).length);
  const having = (is: (id: string) => boolean) => masters.slice(1).filter((_, at) => is(ids[at] ?? mine));
  const separated = own === undefined ? [] : having(id => weight(id) > weight(mine) + 1);
  if (separated.length > 0) return { separated, foreign: [], peers: separated.length };
  return { separated, foreign: having(id => id !== mine), peers: all.filter(id => id === mine).length };
}

/** An apiserver that uses an etcd on this host that is not a pod of the kubelet, and whose data directory is unknown. */
function unknownEtcd({ maker, etcd, data }: Role, mine: readonly string[]): string | undefined {
  if (maker === 'ours' || etcd !== undefined || data !== undefined || mine.length === 0) return undefined;
  return `its apiserver uses an etcd on this host (${mine.join(', ')}) that is not a pod of the kubelet`;
}

/** A loopback address is only of use on the member's own host, whose flags show it. */
function clientHostsOf(
  members: readonly EtcdMember[] = [],
  { clientHosts = new Map<string, string>() }: EtcdAccess,
): ReadonlyMap<string, string> {
  const found = members.flatMap(({ peerUrls, clientUrls = [] }) => {
    const at = clientUrls
      .flatMap(url => hostOf(url) ?? [])
      .find(one => !/^(?:127\.|localhost$|\[::1)/.test(one));
    return at === undefined ? [] : peerUrls.map(url => [hostOf(url) ?? '', at] as const);
  });
  return new Map([...clientHosts, ...found]);
}

/**
 * Files that list the members of this installer's clusters; there are several in case one is damaged.
 * In clusters of earlier versions, the apiserver's manifest and kubeadm's configuration list them.
 */
const NAMING = [
  ...[ETCD_INIT_MANIFEST, ETCD_CLUSTER_MANIFEST, APISERVER_MANIFEST],
  ...[KUBEADM_CONFIG, KEPT_KUBEADM_CONFIG],
];

/** The recorded masters, and all hosts with an etcd port in the flags of apiserver and etcd, and in kubeadm's configuration. */
async function namedHere(host: HostReader, { asks, etcd, maker }: Role): Promise<readonly string[]> {
  const ours = maker === 'ours';
  const texts = ours ? await readTexts(host, NAMING) : [];
  const configuration = ours ? await readConfiguration(host) : undefined;
  const recorded = configuration === undefined ? [] : recordedMasters(configuration);
  const found = [...asks, etcd?.named ?? '', ...texts].flatMap(text => [
    ...text.matchAll(/https?:\/\/(\d+(?:\.\d+){3}):(?:2379|2380)\b/g),
  ]);
  const named = [...recorded.map(({ address }) => address), ...found.map(([, address = '']) => address)];
  return [...new Set(named)].filter(address => address !== '0.0.0.0');
}

function memberHere(
  members: readonly EtcdMember[],
  own: Master,
  local: readonly string[],
): EtcdMember | undefined {
  return (
    memberOf(members, own) ??
    members.find(({ peerUrls }) => peerUrls.some(url => local.includes(hostOf(url) ?? '')))
  );
}

/** Finds this host's member by name, because its address may have changed. A member with that name that answers elsewhere is a replacement. */
async function memberByName(
  host: HostReader,
  members: readonly EtcdMember[],
  own: Master,
  { etcd, maker }: Role,
  access: EtcdAccess,
) {
  const named = members.filter(({ name }) => name !== '' && (name === etcd?.name || name === own.hostname));
  const [there] = othersIn(named, undefined, maker === 'ours');
  // The manifest here still has the address with which this host became a member.
  if (there === undefined || (maker === 'ours' && there.address !== etcd?.address)) return undefined;
  return (await askMember(host, there, access)).roundTripMs === undefined ? named[0] : undefined;
}

/** Our masters serve everything at the address that they announce to clients, even if their peer address was changed. */
function othersIn(members: readonly EtcdMember[], mine: EtcdMember | undefined, ours: boolean) {
  return members
    .filter(member => member !== mine)
    .flatMap(({ name, peerUrls, clientUrls = [] }) => {
      const address = hostOf((ours ? clientUrls[0] : undefined) ?? peerUrls[0] ?? '');
      return address === undefined ? [] : [{ hostname: name === '' ? address : name, address }];
    });
}

/** The member with an address, on any port. */
export function memberAt(
  members: readonly EtcdMember[] | undefined,
  { address }: Master,
): EtcdMember | undefined {
  const isAt = (urls: readonly string[] = []): boolean => urls.some(url => hostOf(url) === address);
  return (
    members?.find(({ peerUrls }) => isAt(peerUrls)) ?? members?.find(({ clientUrls }) => isAt(clientUrls))
  );
}

function hostOf(url: string): string | undefined {
  return /^https?:\/\/(\[[^\]]+\]|[^:/]+)/.exec(url)?.[1];
}

/**
 * The master that has the VIP now: this host if it has the address, or another one by the MAC address of the VIP.
 * Undefined if that is unknown, or with a load balancer.
 */
export async function vipHolder(
  host: HostReader,
  settings: Settings,
  master: Master,
): Promise<Master | undefined> {
  const { vip } = settings;
  const [address] = floatingAddresses(vip);
  if (address === undefined) return undefined;
  const [own, neighbours] = await Promise.all([readAddresses(host), readNeighbours(host)]);
  if (own.some(one => one.address === address)) return master;
  const hardware = new Map(
    neighbours.flatMap(one => (one.hardware === '' ? [] : [[one.address, one.hardware]])),
  );
  const reached = hardware.get(address);
  if (reached === undefined) return undefined;
  const holders = allMasters(settings, master).filter(one => hardware.get(one.address) === reached);
  return holders.length === 1 ? holders[0] : undefined;
}
