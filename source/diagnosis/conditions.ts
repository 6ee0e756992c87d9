import type { Cluster } from '../cluster/cluster';
import type { ExaminedMember, MemberCondition } from '../cluster/diagnosis';
import type { MemberAnswer } from '../cluster/etcd/answers';
import type { EtcdLogCause } from '../cluster/causes/etcd-log';
import { compareHashes, majorityOf, type Comparison } from '../cluster/etcd/hashes';
import type { HostReader } from '../engine/host';
import type { Master } from '../inputs/master';
import { fullnessText, memberOf, type EtcdMember, type EtcdAlarm } from '../kubernetes/etcd/cluster';
import type { MasterReport } from '../kubernetes/masters/node';
import { LOCKED } from '../kubernetes/masters/sealed';
import { attemptOf, type EtcdTurn } from '../kubernetes/masters/secret';

/** With a larger difference, certificates from one host may not be valid yet on another. */
export const CLOCK_OFF_MS = 60_000;

/** Everything that is known about one master; unknown values are absent. */
export interface ObservedMaster {
  /** With its recorded address. */
  readonly master: Master;
  readonly answer: MemberAnswer;
  /** How far its clock is ahead of that of most masters, in milliseconds. */
  readonly clockMs?: number;
  readonly clusterId?: string;
  readonly node?: { readonly address: string; readonly ready: boolean; readonly report?: MasterReport };
  /** The instruction for its etcd in its Secret. */
  readonly turn?: EtcdTurn;
  /** The addresses that its stored files have had since the recorded one. */
  readonly addresses?: readonly string[];
  /** The replacement of its etcd pod is not finished: it does not accept clients yet, or the Job still exists. */
  readonly swapping?: true;
  /** Why its etcd does not run, from its log. */
  readonly logCause?: EtcdLogCause;
  /** Its data differs from that of a majority of the voters. */
  readonly diverged?: true;
}

/** Values that apply to all masters. */
export interface ObservedCluster {
  readonly here: Master;
  /** As listed by this host's own etcd, or by the first master that answers. */
  readonly members: readonly EtcdMember[];
  readonly clusterId?: string;
  /** The IDs of members with the alarm NOSPACE, hexadecimal. */
  readonly full: readonly string[];
}

/** The conditions in which the registered member no longer runs on that host, or must not continue. */
const REPLACED: readonly MemberCondition[] = [
  'address-changed',
  'wiped',
  'ended',
  'other-cluster',
  'corrupt',
];

/** The condition of one master's etcd. Pure. */
export function classifyMember(seen: ObservedMaster, common: ObservedCluster): ExaminedMember {
  const { master, node } = seen;
  const answer = isForeign(seen, common) ? { ...seen.answer, healthy: false, leader: false } : seen.answer;
  const old = memberOf(common.members, master) ?? abandoned(seen, common);
  const reported = node !== undefined && node.address !== master.address ? node.address : undefined;
  const newAddress = old !== undefined && isSameHost(seen, common) ? undefined : reported;
  const member = old ?? newMember(common.members, master, newAddress);
  const [condition, detail] = conditionOf(seen, common, member, { newAddress, reported });
  // A member that an unfinished run has added at the new address stays, unless it was lost again.
  const [own] = old === undefined ? conditionOf(seen, common, member, {}) : [condition];
  const tried = (seen.addresses ?? []).filter(one => one !== master.address);
  return {
    name: master.hostname,
    address: master.address,
    ...(newAddress === undefined ? {} : { newAddress }),
    ...(tried.length === 0 ? {} : { triedAddresses: tried }),
    role: roleOf(answer, member),
    ...(member === undefined ? {} : { id: member.id }),
    ...(member === undefined || !REPLACED.includes(own) ? {} : { outgoing: member.id }),
    healthy: answer.healthy,
    condition,
    detail,
    ...(seen.logCause === undefined || answer.healthy ? {} : { advice: seen.logCause.fix }),
    ...(answer.roundTripMs === undefined ? {} : { roundTripMs: Math.round(answer.roundTripMs * 10) / 10 }),
  };
}

/** The report of a host that has joined at an address other than the master's (make-master.sh). */
const ELSEWHERE = /^refused: another address/;

/** The member that an unfinished replacement has added, if its host was then replaced by one at yet another address. */
function abandoned(
  { master, node, addresses = [] }: ObservedMaster,
  { members }: ObservedCluster,
): EtcdMember | undefined {
  const tried = addresses.filter(address => address !== master.address && address !== node?.address);
  // Another master may have such an address by now.
  const own = members.filter(({ name }) => name === '' || name === master.hostname);
  return tried.map(address => memberOf(own, { ...master, address })).find(one => one !== undefined);
}

/**
 * Whether the member's host still has its recorded address, even if its node reports another one, as with a second network.
 * Its etcd may be down only briefly. A replacement host sends its own report; until then, the node has the old host's report.
 */
function isSameHost(seen: ObservedMaster, common: ObservedCluster): boolean {
  const { etcd = '' } = seen.node?.report ?? {};
  const answers = seen.answer.roundTripMs !== undefined || seen.clusterId !== undefined;
  return (answers && !isForeign(seen, common)) || (etcd !== '' && !ELSEWHERE.test(etcd));
}

/** Whether an etcd of another cluster answers there; its health does not matter for this cluster. */
export function isForeign({ clusterId }: ObservedMaster, common: ObservedCluster): boolean {
  return clusterId !== undefined && common.clusterId !== undefined && clusterId !== common.clusterId;
}

function newMember(
  members: readonly EtcdMember[],
  { hostname }: Master,
  newAddress: string | undefined,
): EtcdMember | undefined {
  return newAddress === undefined ? undefined : memberOf(members, { hostname, address: newAddress });
}

function roleOf(answer: MemberAnswer, member: EtcdMember | undefined): ExaminedMember['role'] {
  if (member === undefined) return 'none';
  if (member.learner) return 'learner';
  return answer.leader === true ? 'leader' : 'voter';
}

type Found = readonly [MemberCondition, string];

function conditionOf(
  seen: ObservedMaster,
  common: ObservedCluster,
  member: EtcdMember | undefined,
  {
    newAddress,
    reported,
  }: { readonly newAddress?: string | undefined; readonly reported?: string | undefined },
): Found {
  const { answer, node, clusterId, logCause, turn } = seen;
  // The DaemonSet's pod does not see a disk that was mounted after its start, but etcd, which was waiting for that, runs by now.
  const dataGone = !answer.healthy && node?.report?.etcd.includes('data is gone') === true;
  if (newAddress !== undefined) {
    const refused = node?.report?.refused === undefined ? '' : ', and it did not get the files of a master';
    return ['address-changed', `its node now has the address ${newAddress}${refused}`];
  }
  if (isForeign(seen, common)) {
    const ids = `${clusterId ?? ''}, not ${common.clusterId ?? ''}`;
    return ['other-cluster', `its etcd belongs to another cluster (${ids})`];
  }
  if (seen.diverged === true) return ['corrupt', "its data differs from the majority's"];
  if (logCause?.damaged === true && !answer.healthy) return ['corrupt', causeText(logCause)];
  const isAbandoned = member !== undefined && member === abandoned(seen, common);
  if (dataGone || (isAbandoned && ELSEWHERE.test(node?.report?.etcd ?? '')))
    return ['wiped', "its node has joined, but etcd's data is gone"];
  // Its system was installed again, and etcd's disk was kept.
  if (!answer.healthy && node?.report?.sealing === LOCKED && turn?.kind === 'cluster')
    return ['wiped', "its node has joined, but its host lacks the masters' keys"];
  // The DaemonSet's pod notices a moved directory only at its next check.
  if (member !== undefined && logCause?.code === 'etcd-data-gone' && !answer.healthy)
    return ['wiped', causeText(logCause)];
  // The new host has not reported yet.
  if (isAbandoned) return ['unreachable', silence(seen)];
  if (member === undefined && common.members.length === 0)
    return answer.healthy
      ? ['unlisted', 'its etcd answers, but the list of members cannot be read']
      : ['unreachable', silence(seen)];
  if (member === undefined) return ['absent', absence(node)];
  if (member.learner) return ['learner', 'it was added to etcd, but cannot vote yet'];
  if (member.name === '') return ['never-started', 'it was added to etcd, but has never run'];
  if (turn?.kind === 'out')
    return ['ended', 'it was stopped for its removal from etcd, which was interrupted'];
  if (!answer.healthy) {
    const also =
      reported === undefined ? '' : `, and its node reports ${reported}, not ${seen.master.address}`;
    return ['unreachable', `${silence(seen)}${also}`];
  }
  const [condition, detail] = runs(seen, common, reported);
  return condition === 'healthy' && common.full.includes(member.id)
    ? ['full', `${fullnessText(answer)} (alarm NOSPACE)`]
    : [condition, detail];
}

/** "its etcd does not work: its log is damaged (walpb: crc mismatch)". */
function causeText({ message, line }: EtcdLogCause): string {
  return `its etcd does not work: ${message} (${line})`;
}

function silence({ answer, logCause }: ObservedMaster): string {
  return logCause === undefined ? (answer.reason ?? 'it does not answer') : causeText(logCause);
}

function absence(node: ObservedMaster['node']): string {
  if (node === undefined) return 'it is not an etcd member, and has not joined the cluster';
  return node.ready
    ? 'its node is Ready, but it is not an etcd member'
    : 'it is not an etcd member, and its node is not Ready';
}

function runs(
  { master, clockMs = 0, turn, swapping }: ObservedMaster,
  { here }: ObservedCluster,
  reported: string | undefined,
): Found {
  if (Math.abs(clockMs) > CLOCK_OFF_MS) {
    const by = `${Math.round(Math.abs(clockMs) / 1000)} s ${clockMs > 0 ? 'ahead of' : 'behind'}`;
    const than = master.hostname === here.hostname ? 'the other masters' : here.hostname;
    return ['clock-off', `its clock is ${by} that of ${than}`];
  }
  // An installation, or a run that added or replaced it, was interrupted before its last change to etcd.
  if (attemptOf(turn) !== undefined && master.hostname !== here.hostname) {
    return ['learner', 'it can vote, but accepts no clients yet: its addition was interrupted'];
  }
  if (swapping === true && master.hostname !== here.hostname) {
    return ['learner', 'it can vote, but the replacement of its etcd pod was interrupted'];
  }
  if (reported !== undefined)
    return ['node-address', `its etcd is healthy at ${master.address}, but its node reports ${reported}`];
  return ['healthy', 'ok'];
}

/** Whether a member does not start because its data differs from another member's. Either of the two may be wrong. */
function disagrees({ logCause, answer }: ObservedMaster): boolean {
  return logCause?.code === 'etcd-differs' && !answer.healthy;
}

/** Compares the data of all voters if there is a reason to doubt that it is the same; undefined if there is none. */
export async function compareWhereDoubtful(
  host: HostReader,
  { settings }: Cluster,
  alarms: readonly EtcdAlarm[],
  seen: readonly ObservedMaster[],
  voters: readonly Master[],
): Promise<Comparison | undefined> {
  const doubtful = alarms.some(({ kind }) => kind === 'CORRUPT') || seen.some(disagrees);
  return doubtful ? compareHashes(host, settings, voters) : undefined;
}

/** Adds the result of the comparison to what is known about a member. Pure. */
export function withComparison(
  seen: ObservedMaster,
  compared: Comparison | undefined,
  voters: number,
): ObservedMaster {
  if (compared === undefined) return seen;
  const majority = majorityOf(compared, voters);
  const { hostname } = seen.master;
  // All other members have the same data, so it differs from all of them.
  const alone =
    disagrees(seen) && majority?.agreed.length === voters - 1 && !majority.agreed.includes(hostname);
  return majority?.diverged.includes(hostname) === true || alone ? { ...seen, diverged: true } : seen;
}
