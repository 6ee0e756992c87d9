import {
  isMemberHealthy,
  isUnasked,
  type Diagnosis,
  type ExaminedMember,
  type MemberCondition,
} from '../cluster/diagnosis';
import { linksReport } from '../cluster/etcd/links';
import { afterRemoval, afterStop, missingQuorum, type Voters } from '../cluster/etcd/quorum';
import { listed } from '../engine/format';
import { quorumOf } from '../kubernetes/etcd/cluster';
import { runtimeOf } from '../runtime';
import { clearing, doubted, unlistedAlarm } from './alarm-parts';
import { otherCas } from './other-cas';
import type { Examined } from './survey';
import {
  addition,
  otherMaster,
  notYet,
  quorumLost,
  noLeader,
  nowText,
  othersHint,
  quorumAtRisk,
  unknownMember,
  needsNoRepair,
  unreachable,
  waitForHosts,
  allHealthy,
  type Ruling,
  willDo,
} from './verdict-parts';

/** The conditions that can be repaired by removing the member and adding it again. */
const MENDABLE: readonly MemberCondition[] = [
  'address-changed',
  'wiped',
  'ended',
  'other-cluster',
  'corrupt',
  'never-started',
  'learner',
  'absent',
];

const UNASKED =
  "This host cannot ask etcd's members, because its certificates for etcd cannot be used. They may be healthy.";

/** Decides what to do; `only` limits it to some of the masters. Pure. */
export function verdictOf(examined: Examined, only: readonly string[] = []): Diagnosis {
  const { cluster, here, members, voters, alive, healthy, led = 0, alarms } = examined;
  const common = { cluster, here, members, quorum: [nowText(voters, healthy)], readd: [], willDo: [] };
  if (isUnasked(examined)) return { ...common, ...quorumLost(examined), summary: UNASKED, quorum: [] };
  const untrusted = otherCas(examined);
  if (untrusted !== undefined) return { ...common, ...untrusted, verdict: 'wait', quorum: [] };
  const rivalled = contested(examined);
  if (rivalled !== undefined) return { ...common, ...rivalled };
  // A healthy member proves that there is a quorum, even if others vote that are no masters.
  if (examined.strangers.length === 0 || healthy === 0) {
    if (alive < quorumOf(Math.max(voters, 1)))
      return { ...common, ...(healthy === 0 ? quorumLost(examined) : unreachable(examined)) };
    if (healthy < quorumOf(voters))
      return {
        ...common,
        ...(led < quorumOf(voters) ? noLeader(alive, voters, runtimeOf(examined)) : unlistedAlarm(examined)),
      };
  }
  if (examined.unlisted) return { ...common, ...unlisted(examined) };
  const blocked = doubted(examined);
  if (blocked !== undefined) return { ...common, ...blocked };
  const split = partitioned(examined);
  if (split !== undefined) return { ...common, ...split };
  // An alarm concerns all of etcd: it is not cleared while a member with different data remains.
  const part = beyondAlarms(examined, alarms.length === 0 ? only : []);
  return { ...common, ...(alarms.length === 0 ? part : clearing(part, examined)) };
}

export function unlisted({ alive, voters, here }: Examined): Ruling {
  return {
    verdict: 'wait',
    summary: `etcd answers on ${alive} of ${voters} masters, but ${here} cannot read the list of its members: no master answers on port 2380.`,
    hint: 'Allow TCP 2379-2381 between the masters, and from each to its own address, in their firewalls and in the network. Then check again.',
  };
}

/** Members notice within five seconds that one has stopped, but not at the same moment (rafthttp/peer.go, ConnReadTimeout). */
const NOTICED_WITHIN_S = 15;

/** Undefined unless broken links between members are all that is wrong. */
export function partitioned({ brokenLinks = [], members, alarms, strangers }: Examined): Ruling | undefined {
  const report = linksReport(brokenLinks);
  const ends = brokenLinks.flatMap(link => link.ends.map(({ hostname }) => hostname));
  const isExplained = (one: ExaminedMember): boolean =>
    isMemberHealthy(one) || (one.condition === 'unreachable' && ends.includes(one.name));
  if (report === undefined || alarms.length + strangers.length > 0 || !members.every(isExplained))
    return undefined;
  const text = { summary: report.message, hint: report.hint };
  // What an interrupted replacement has left to do stops no member.
  if (members.every(isMemberHealthy)) return { ...text, verdict: 'whole' };
  return { ...text, verdict: 'wait', retryForS: NOTICED_WITHIN_S };
}

/** How long lost masters that come back after a restore may take to learn of it, and to stop their etcd. */
const STOPS_WITHIN_S = 90;

/** If there are two clusters, it is not known which data is needed. A single member that differs from a majority here does not count. */
export function contested({ here, rivals, healthy }: Examined): Ruling | undefined {
  if (rivals.length === 0 || rivals.length < healthy) return undefined;
  const [who, [first = '']] = [listed(rivals), rivals];
  // With as many members on each side, the command refuses there too.
  const theirs =
    rivals.length > healthy
      ? `run \`kube-el7-install readd-member\` on ${first}: it replaces the member on ${here}`
      : `run \`kube-el7-install reset --accept-data-loss\` here, join again, and check again on ${first}`;
  return {
    verdict: 'wait',
    summary: `etcd on ${who} belongs to another cluster than etcd on ${here}, this host, and may have the right data.`,
    retryForS: STOPS_WITHIN_S,
    hint: `Nothing is changed, because one of the two would lose its data. If ${who} ${rivals.length === 1 ? 'has' : 'have'} the right data, ${theirs}. If ${here} has it, as after a restore, run \`kube-el7-install reset --accept-data-loss\` on ${who}, join again, and check again here.`,
  };
}

function beyondAlarms(examined: Examined, only: readonly string[]): Ruling {
  const { members, here } = examined;
  const ill = members.filter(one => !isMemberHealthy(one));
  const own = ill.find(({ name, condition }) => name === here && condition !== 'node-address');
  const [stranger] = examined.strangers;
  // An unhealthy host may have an outdated list of masters, and would take a new one for a stranger.
  if (stranger !== undefined && (own === undefined || ill.length === members.length))
    return unknownMember(stranger, examined);
  if (own !== undefined) return otherMaster(own, members);
  if (ill.length === 0) return allHealthy(examined);
  const asked = only.length === 0 ? ill : ill.filter(({ name }) => only.includes(name));
  if (asked.length === 0) return needsNoRepair(only, ill);
  const taken = takenAddresses(asked, members);
  const mendable = asked.filter(
    one =>
      MENDABLE.includes(one.condition) &&
      examined.ready.includes(one.name) &&
      !taken.some(({ member }) => member === one),
  );
  const [first] = taken;
  if (first !== undefined && (mendable.length === 0 || taken.some(({ member }) => blocksAddition(member))))
    return addressTaken(first);
  if (mendable.length === 0) return waitForHosts(asked, examined.heard, runtimeOf(examined));
  const silent = ill.filter(one => !mendable.includes(one) && blocksAddition(one));
  if (silent.length > 0) return notYet(mendable, silent, examined.heard);
  const due = affordable(mendable, examined);
  if (due.length === 0) return quorumAtRisk(mendable, ill, examined);
  return readd(due, ill, examined);
}

/** A master whose new host has an address that the cluster still knows as that of `owner`. */
interface Taken {
  readonly member: ExaminedMember;
  readonly owner: ExaminedMember;
}

/** Addresses are replaced in the stored files as text, so one address must never stand for two masters. */
function takenAddresses(asked: readonly ExaminedMember[], all: readonly ExaminedMember[]): readonly Taken[] {
  return asked.flatMap(member => {
    const owner = all.find(one => {
      const known = [one.address, ...(isMemberHealthy(one) ? [] : (one.triedAddresses ?? []))];
      return one !== member && known.includes(member.newAddress ?? '');
    });
    return owner === undefined ? [] : [{ member, owner }];
  });
}

function addressTaken({ member: { name, address, newAddress = '' }, owner }: Taken): Ruling {
  return {
    verdict: 'wait',
    summary: `${name} cannot be replaced yet: its new host has the address ${newAddress}, which the cluster still knows as that of ${owner.name}.`,
    hint: `Run \`kube-el7-install reset\` on that host. Give it its recorded address ${address}, or one that no master has had. Then join it again, and check again.`,
  };
}

/**
 * etcd adds no member while one of its voters does not answer,
 * and no second learner (etcdserver/server.go, mayAddMember; api/membership, ErrTooManyLearners).
 */
function blocksAddition({ role, healthy }: ExaminedMember): boolean {
  return role === 'learner' || (role !== 'none' && !healthy);
}

/** Whether a voter has to be removed. */
function leaves({ outgoing, role }: ExaminedMember): boolean {
  return outgoing !== undefined && role !== 'learner';
}

/**
 * The members that can be removed one after the other. Each is stopped first, so that it cannot come back.
 * The others must therefore have a quorum while it still counts as a voter.
 */
function affordable(due: readonly ExaminedMember[], now: Voters) {
  let before = now;
  return due.filter(one => {
    if (!leaves(one)) return true;
    if (missingQuorum({ after: afterStop(before, one) }) !== undefined) return false;
    before = afterRemoval(before, one);
    return true;
  });
}

function readd(due: readonly ExaminedMember[], ill: readonly ExaminedMember[], examined: Examined): Ruling {
  const { voters, healthy } = examined;
  const outgoing = due.filter(leaves);
  const left = voters - outgoing.length;
  const well = healthy - outgoing.filter(one => one.healthy).length;
  const coming = due.filter(one => outgoing.includes(one) || one.role === 'none' || one.role === 'learner');
  const returning = due.filter(one => !coming.includes(one) && !one.healthy);
  const quorum = [
    nowText(voters, healthy),
    ...(outgoing.length === 0 ? [] : [`after remove ${well} of ${left}, quorum ${quorumOf(left)}`]),
    ...(examined.learners || coming.length === 0 ? [] : [startText(well, left + 1)]),
    afterText(well + coming.length + returning.length, left + coming.length),
  ];
  const hints = [
    ...(ill.length === due.length ? [] : [othersHint(ill.filter(one => !due.includes(one)))]),
    ...due.filter(({ condition }) => condition === 'wiped').map(({ name }) => mountText(name)),
  ];
  return {
    verdict: 'readd',
    summary: due.map(summaryOf).join(' '),
    quorum,
    readd: due.map(({ name }) => name),
    willDo: [...willDo(due, examined), ...addition(due, examined.learners)],
    ...(hints.length === 0 ? {} : { hint: hints.join(' ') }),
  };
}

function mountText(name: string): string {
  return `If the disk of /var/lib/etcd on ${name} is just unmounted, mount it instead: etcd then starts by itself.`;
}

function startText(well: number, voters: number): string {
  const pause = well < quorumOf(voters) ? ', no writes until it runs' : '';
  return `while it starts ${well} of ${voters}, quorum ${quorumOf(voters)}${pause}`;
}

function afterText(well: number, voters: number): string {
  const may = Math.max(0, well - quorumOf(voters));
  return `after add ${well} of ${voters}, quorum ${quorumOf(voters)}, may lose ${may}`;
}

function summaryOf({ name, condition, newAddress = '' }: ExaminedMember): string {
  switch (condition) {
    case 'address-changed':
      return `${name} was replaced: same name, new address ${newAddress}.`;
    case 'wiped':
      return `${name} has an empty disk: etcd's data is gone.`;
    case 'ended':
      return `The replacement of ${name} was interrupted after its etcd had been stopped.`;
    case 'other-cluster':
      return `etcd on ${name} belongs to another cluster.`;
    case 'corrupt':
      return `The data of etcd on ${name} is damaged.`;
    case 'absent':
      return `${name} is a master, but not an etcd member.`;
    default:
      return `${name} was added to etcd, but the replacement was interrupted.`;
  }
}
