import { apiAccess, etcdRequest, membersRequest } from '../cluster/access';
import { canAskEtcd } from '../cluster/certificates/certificates';
import { clusterName, kindOf, type Cluster } from '../cluster/cluster';
import { answerOf, askMember, type MemberAnswer } from '../cluster/etcd/answers';
import type { ExaminedMember } from '../cluster/diagnosis';
import { handshakeCause } from '../cluster/causes/etcd-causes';
import { brokenLinks, type BrokenLink } from '../cluster/etcd/links';
import type { Comparison } from '../cluster/etcd/hashes';
import { etcdView, type EtcdView } from '../cluster/etcd/view';
import { addressesSince, readStored } from '../cluster/record/stored';
import type { HostReader, HttpOutcome } from '../engine/host';
import type { Master } from '../inputs/master';
import type { RuntimeName } from '../inputs/settings';
import { askApi, type NodeObject } from '../kubernetes/api/api';
import {
  fullnessText,
  isNearlyFull,
  memberOf,
  type EtcdAlarm,
  type EtcdMember,
} from '../kubernetes/etcd/cluster';
import { hasLearners } from '../kubernetes/etcd/manifests';
import { swapPath } from '../kubernetes/etcd/swap';
import { askNodes, internalAddress, isReporting, isReady, masterReport } from '../kubernetes/masters/node';
import { runtimeOf } from '../runtime';
import {
  classifyMember,
  isForeign,
  type ObservedCluster,
  type ObservedMaster,
  compareWhereDoubtful,
  withComparison,
} from './conditions';
import { withOtherCa } from './other-cas';
import { logCauseOf } from './log-cause';

export interface ExaminedCluster {
  readonly cluster: string;
  readonly here: string;
  /** The container runtime of this host. */
  readonly runtime: RuntimeName;
  readonly members: readonly ExaminedMember[];
  /** The names of masters with a Ready node. */
  readonly ready: readonly string[];
  /** The names of masters whose kubelet reports to the cluster, Ready or not. */
  readonly reporting: readonly string[];
  /** The number of voters in etcd's list; 0 if no member could be queried. */
  readonly voters: number;
  /** Members answer, but their list cannot be read, so nobody knows who is one. */
  readonly unlisted?: true;
  /** The number of voters that answer, with or without a leader. */
  readonly alive: number;
  /** The number of healthy voters: they answer and have a quorum. */
  readonly healthy: number;
  /** The number of voters that have a leader, healthy or not. */
  readonly withLeader?: number;
  /** Members that none of the masters runs: left over, or added by hand. */
  readonly unknownMembers: readonly EtcdMember[];
  /** The names of masters whose etcd is of another cluster, which may be the right one. */
  readonly rivals: readonly string[];
  /** Voters that run, but do not reach each other. */
  readonly brokenLinks?: readonly BrokenLink[];
  /** While there is an alarm, etcd accepts no writes, and no member is changed. */
  readonly alarms: readonly EtcdAlarm[];
  /** How full the members are that are close to their quota, as text, by name. */
  readonly nearlyFull: ReadonlyMap<string, string>;
  /** The comparison of the members' data, if there was a reason for it. */
  readonly compared?: Comparison;
  /** Whether this etcd supports learners; without them, a new member counts as a voter before it runs. */
  readonly learners: boolean;
  /** Only ssh reaches the other masters' files. */
  readonly isInPlace?: true;
}

/** Replaces OpenSSL's error, which would look like a fault of the member. */
const UNASKED = { condition: 'unasked', detail: "this host's certificates for etcd cannot be used" } as const;

/** The input of the diagnosis. */
export async function examineMembers(host: HostReader, record: Cluster): Promise<ExaminedCluster> {
  const { here, masters } = record;
  const order = [here, ...masters.filter(one => one !== here)];
  const asked = askNodes(host, apiAccess(here));
  const [view, nodes = [], before] = await Promise.all([
    etcdView(host, order),
    asked,
    asked.then(all => identitiesBefore(host, masters, all ?? [])),
  ]);
  const members = view.members ?? [];
  const [own, looked] = await Promise.all([
    askIdentity(host, here),
    Promise.all(masters.map(master => look(host, record, { view, nodes, before }, master))),
  ]);
  const { alarms } = view;
  // The list of members is from the first one that answers.
  const clusterId = own.clusterId ?? looked.find(one => one.clusterId !== undefined)?.clusterId;
  const common: ObservedCluster = {
    here,
    members,
    full: alarms.filter(({ kind }) => kind === 'NOSPACE').map(({ member }) => member),
    ...(clusterId === undefined ? {} : { clusterId }),
  };
  const voters = members.filter(({ learner }) => !learner);
  const voting = masters.filter(master => memberOf(voters, master) !== undefined);
  const compared = await compareWhereDoubtful(host, record, alarms, looked, voting);
  const clock = commonClock(looked);
  const isSilent = looked.every(({ answer }) => answer.roundTripMs === undefined);
  const unasked = isSilent && !(await canAskEtcd(host, new Date()));
  const seen = looked.map(({ clockMs = clock, ...one }) =>
    withComparison({ ...one, clockMs: clockMs - clock }, compared, voters.length),
  );
  const found = seen.map(one =>
    unasked
      ? { ...classifyMember(one, common), ...(one.logCause === undefined ? UNASKED : {}) }
      : withOtherCa(classifyMember(one, common), here.hostname),
  );
  // Members list each other at the port for peers: if a firewall blocks it everywhere, they may all run without a leader.
  const isListed = members.length > 0;
  const answers = seen.flatMap(one => {
    const { master, answer, node } = one;
    const member =
      memberOf(voters, master) ??
      (node === undefined ? undefined : memberOf(voters, { ...master, address: node.address }));
    return (isListed && member === undefined) || isForeign(one, common) ? [] : [answer];
  });
  const alive = answers.filter(({ roundTripMs }) => roundTripMs !== undefined).length;
  const known = found.flatMap(({ name, id, outgoing, newAddress }) => [
    id,
    outgoing,
    newAddress && memberOf(members, { hostname: name, address: newAddress })?.id,
  ]);
  return {
    cluster: clusterName(record),
    runtime: record.settings.runtime,
    here: here.hostname,
    members: found,
    ready: nodes.filter(isReady).map(({ metadata }) => metadata.name),
    reporting: nodes.filter(isReporting).map(({ metadata }) => metadata.name),
    ...(isListed || alive === 0 ? { voters: voters.length } : { voters: masters.length, unlisted: true }),
    alive,
    healthy: answers.filter(({ healthy }) => healthy).length,
    withLeader: answers.filter(({ hasLeader }) => hasLeader === true).length,
    unknownMembers: members.filter(({ id }) => !known.includes(id)),
    rivals: seen.flatMap(one =>
      isForeign(one, common) && (one.answer.healthy || isMissed(one, members)) ? [one.master.hostname] : [],
    ),
    brokenLinks: brokenLinks(view, masters),
    alarms,
    nearlyFull: new Map(
      seen
        .filter(({ answer }) => isNearlyFull(answer))
        .map(({ master, answer }) => [master.hostname, fullnessText(answer)] as const),
    ),
    ...(compared === undefined ? {} : { compared }),
    learners: hasLearners(record.settings),
    ...(kindOf(record).delivery === 'in-place' && { isInPlace: true }),
  };
}

type Identity = Pick<ObservedMaster, 'clusterId' | 'clockMs'>;

/** The results of the first queries, which run in parallel. */
interface Overview {
  readonly view: EtcdView;
  readonly nodes: readonly NodeObject[];
  /** By hostname: what answers at the recorded address of a master whose node has another address, or that has no node. */
  readonly before: ReadonlyMap<string, Identity>;
}

function nodeOf(nodes: readonly NodeObject[], master: Master) {
  const node = nodes.find(({ metadata }) => metadata.name === master.hostname);
  // kubeadm's masters are read from their members, whose addresses may be in another network than their nodes'.
  if (master.access !== undefined) return { node, address: node && master.address };
  // A node with only IPv6 addresses does not show where its etcd is.
  return { node, address: node && (internalAddress(node, master.address) ?? master.address) };
}

/** Such an address usually has no host any more, so each request waits for its timeout. */
async function identitiesBefore(host: HostReader, masters: readonly Master[], nodes: readonly NodeObject[]) {
  const moved = masters.filter(master => nodeOf(nodes, master).address !== master.address);
  return new Map(
    await Promise.all(moved.map(async one => [one.hostname, await askIdentity(host, one)] as const)),
  );
}

async function look(
  host: HostReader,
  { settings, here }: Cluster,
  { view, nodes, before }: Overview,
  master: Master,
): Promise<ObservedMaster> {
  const { members = [] } = view;
  const { node, address } = nodeOf(nodes, master);
  const now = address === undefined ? master : { ...master, address };
  // It was already replaced at its new address, before the record was updated.
  const answers = memberOf(members, now) === undefined ? master : now;
  const asked =
    answers === master || answers.address === master.address
      ? answerOf(view, master)
      : await askMember(host, answers);
  const answer = withConnection(asked, memberOf(members, answers), view);
  const known = answers.address === master.address ? before.get(master.hostname) : undefined;
  const isSilent = answer.roundTripMs === undefined && address === master.address;
  const [identity, stored, logCause] = await Promise.all([
    // Only the port for health may be closed.
    known ?? (isSilent ? {} : askIdentity(host, answers)),
    nodes.length === 0 || master.access !== undefined
      ? undefined
      : readStored(host, apiAccess(here), master.hostname),
    handshakeCause(master.hostname, answer.reason) ??
      logCauseOf(host, here, master, { answer, node }, runtimeOf(settings)),
  ]);
  const swapping =
    answer.healthy && stored?.turn.kind === 'cluster' && (await isSwapping(host, here, answers));
  const report = node && masterReport(node);
  return {
    master,
    answer,
    ...identity,
    ...(address === undefined
      ? {}
      : {
          node: { address, ready: isReady(node as NodeObject), ...(report === undefined ? {} : { report }) },
        }),
    ...(stored === undefined ? {} : { turn: stored.turn, addresses: addressesSince(master.address, stored) }),
    ...(swapping ? { swapping } : {}),
    ...(logCause === undefined ? {} : { logCause }),
  };
}

/**
 * A new firewall leaves the members' existing connections alone, so a member may work although it does not answer this host.
 * A member without a leader is no witness: it reports the connections to hosts that have lost power until TCP gives up.
 */
function withConnection(
  answer: MemberAnswer,
  member: EtcdMember | undefined,
  { answers }: EtcdView,
): MemberAnswer {
  const isConnected = [...answers.values()].some(
    one => one.hasLeader === true && one.connections?.remotes.includes(member?.id ?? ''),
  );
  if (answer.roundTripMs !== undefined || !isConnected) return answer;
  return {
    ...answer,
    reason: `${answer.reason ?? 'no answer'}; another member is still connected to it, so a firewall may block this host`,
  };
}

/**
 * Whether the replacement of a master's etcd pod is not finished.
 * The init pod accepts clients only from its own host, so nothing listens on that address.
 */
async function isSwapping(host: HostReader, here: Master, master: Master): Promise<boolean> {
  const [clients, job] = await Promise.all([
    host.request(etcdRequest(master.address, '/health', { port: 'clients' })),
    askApi(host, apiAccess(here), swapPath(master)),
  ]);
  return job.kind === 'found' || ('error' in clients && clients.error.includes('ECONNREFUSED'));
}

/** The cluster ID of a member, and the offset of its clock: both are in the headers of any answer from the peer port. */
async function askIdentity(host: HostReader, master: Master): Promise<Identity> {
  const answer = await host.request(membersRequest(master));
  if (!('status' in answer)) return {};
  const clusterId = answer.headers['x-etcd-cluster-id'];
  const clockMs = clockAhead(answer);
  return {
    ...(clusterId === undefined ? {} : { clusterId }),
    ...(clockMs === undefined ? {} : { clockMs }),
  };
}

/**
 * How far the clock of most masters is ahead of this host's, whose own clock may be the wrong one.
 * With two masters, this host's counts.
 */
function commonClock(seen: readonly ObservedMaster[]): number {
  const clocks = seen.flatMap(({ clockMs }) => clockMs ?? []).sort((one, other) => one - other);
  return clocks.length < 3 ? 0 : (clocks[Math.floor(clocks.length / 2)] ?? 0);
}

/**
 * Whether the cluster's data lists this master as a member, but etcd does not.
 * That indicates a manual restore: `readd-member` marks the lost masters as removed.
 */
function isMissed({ master, turn }: ObservedMaster, members: readonly EtcdMember[]): boolean {
  return turn?.kind === 'cluster' && memberOf(members, master) === undefined;
}

/** The Date header has whole seconds; undefined without it. */
function clockAhead(answer: Extract<HttpOutcome, { readonly status: number }>): number | undefined {
  const date = Date.parse(answer.headers['date'] ?? '');
  return Number.isNaN(date) ? undefined : date + 500 - (Date.now() - answer.roundTripMs / 2);
}
