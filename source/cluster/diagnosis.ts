import { SNAPSHOTS } from '../hosts/paths';
import type { Master } from '../inputs/master';
import type { EtcdAlarm } from '../kubernetes/etcd/cluster';

/**
 * The condition of one master's etcd. `node-address`: healthy, but its node reports another address; `full`: healthy, but its quota is used up;
 * `ended`: stopped for removal by an interrupted run; `absent`: not a member; `unlisted`: healthy, but the member list cannot be read; `unasked`: this host's certificates cannot be used.
 */
export type MemberCondition =
  | 'healthy'
  | 'unreachable'
  | 'unasked'
  | 'wiped'
  | 'ended'
  | 'other-cluster'
  | 'address-changed'
  | 'node-address'
  | 'never-started'
  | 'learner'
  | 'corrupt'
  | 'full'
  | 'clock-off'
  | 'absent'
  | 'unlisted';

export interface ExaminedMember {
  /** The hostname. */
  readonly name: string;
  /** The address in the cluster's record. */
  readonly address: string;
  /** The current address of its node, if it differs. */
  readonly newAddress?: string;
  /** Other addresses that its stored files have had, in replacements that were not finished. */
  readonly triedAddresses?: readonly string[];
  readonly role: 'leader' | 'voter' | 'learner' | 'none';
  /** Its member ID, hexadecimal; absent if etcd does not list it. */
  readonly id?: string;
  /** The ID of an old member that must be removed before the master can be added again. */
  readonly outgoing?: string;
  /** It answers and has a quorum, even if it has another problem. */
  readonly healthy: boolean;
  readonly condition: MemberCondition;
  /** The evidence in one line: "no route to host". */
  readonly detail: string;
  /** What to do, if etcd's log shows why it does not run. */
  readonly advice?: string;
  readonly roundTripMs?: number;
}

/** Whether a member works normally. `full` counts as normal, because it is an alarm of the whole cluster. */
export function isMemberHealthy({ condition }: Pick<ExaminedMember, 'condition'>): boolean {
  return condition === 'healthy' || condition === 'full';
}

/** Whether etcd itself works normally, whatever other problems its host has. */
export function isEtcdHealthy(one: ExaminedMember): boolean {
  return isMemberHealthy(one) || one.condition === 'node-address';
}

/** Data from which a lost cluster can be restored. */
export interface RestoreSource {
  /** The path of a snapshot, or "member" for this host's own etcd data. */
  readonly id: string;
  readonly revision: number;
  /** The time of the snapshot, or of its latest write; ISO 8601, or UNKNOWN_TIME. */
  readonly time: string;
  readonly bytes?: number;
  /** What a restore from it loses, as far as known, in one sentence. */
  readonly loss: string;
  /** It is probably of another cluster: never used unless it is named. */
  readonly foreign?: true;
  /** Another source may be good and newer, but was not checked. */
  readonly mustBeNamed?: true;
}

/** The id of this host's own etcd data as a source of a restore. */
export const OWN = 'member';

/** The time of a snapshot whose content does not show one. */
export const UNKNOWN_TIME = 'unknown';

/** The time of a source, for a list of its figures. */
export function timeText(time: string): string {
  return time === UNKNOWN_TIME ? 'time unknown' : time;
}

/** The name of a source for a sentence. */
export function sourceName({ id }: Pick<RestoreSource, 'id'>): string {
  return id === OWN ? "this host's own etcd data" : id;
}

/** What to do if the quorum is lost, and this host has no source for a restore. */
export function noSourceText({ members, notChecked }: Pick<Diagnosis, 'members' | 'notChecked'>): string {
  if (notChecked !== undefined)
    return "It is not known whether this host's etcd data or its snapshots can be used. Fix the cause of what was not checked, and check again.";
  const elsewhere =
    members.length > 1 ? ' Or run readd-member on another master that still has its disk.' : '';
  return `This host has no usable etcd data and no usable snapshot. Copy a snapshot (a .db file) to ${SNAPSHOTS}, and check again.${elsewhere}`;
}

/** The diagnosis of the cluster's etcd, and the possible repair. */
export interface Diagnosis {
  /** The cluster's name: its endpoint without the port. The user types it to confirm a possible data loss. */
  readonly cluster: string;
  readonly here: string;
  /** In the order of the cluster's record. */
  readonly members: readonly ExaminedMember[];
  readonly verdict:
    | 'whole' // Nothing has to be done.
    | 'readd' // It can be repaired as `willDo` describes.
    | 'wait' // Someone has to do what `hint` says first.
    | 'refused' // It is not allowed now; `hint` says what makes it possible.
    | 'quorum-lost' // Only a restore helps.
    | 'give-up'; // A restore has replaced nothing yet, and other members are back, so it is aborted.
  /** A restore was started, but has replaced nothing yet, so it can be aborted. */
  readonly mayGiveUp?: true;
  /** The situation, in one or two sentences. */
  readonly summary: string;
  /** What to do, or what makes the repair possible. */
  readonly hint?: string;
  /** The quorum before, during and after the repair: "now 2 of 3", "after remove 2 of 2", "after add 2 of 3, may lose 1". */
  readonly quorum: readonly string[];
  /** The hosts that are replaced, in this order. */
  readonly readd: readonly string[];
  /** The blank hosts among them, which are first prepared and joined over ssh. */
  readonly joins?: readonly Master[];
  /** The planned actions, in order, a few words each. */
  readonly willDo: readonly string[];
  /** The alarms that the repair clears. */
  readonly alarms?: readonly EtcdAlarm[];
  /** Why the repair adds no master after it has cleared the alarms, and which members it removes. */
  readonly postponed?: string;
  /** How many seconds to wait for the state to improve by itself, for example because a host has just joined. */
  readonly retryForS?: number;
  /** It is too early after this host's boot for a verdict. */
  readonly justBooted?: true;
  /** The best first; only if the quorum is lost. */
  readonly sources?: readonly RestoreSource[];
  /** The ids of further sources that could not be checked; `hint` says why. */
  readonly notChecked?: readonly string[];
  /** The id of the source that the command line names. */
  readonly requested?: string;
}

/** The part of the diagnosis that depends on the verdict. */
export type PartialDiagnosis = Pick<Diagnosis, 'verdict' | 'summary'> & Partial<Diagnosis>;

export const CONDITION_WORDS: Readonly<Record<MemberCondition, string>> = {
  healthy: 'ok',
  unreachable: 'does not answer',
  unasked: 'cannot be asked',
  wiped: 'has lost its data',
  'other-cluster': 'belongs to another cluster',
  'address-changed': 'has another address',
  'node-address': 'is healthy, but its node reports another address',
  ended: 'was stopped',
  'never-started': 'has never started',
  learner: 'is still a learner',
  corrupt: 'has corrupt data',
  full: 'is full',
  'clock-off': 'has a wrong clock',
  absent: 'is not a member',
  unlisted: 'may be a member',
};

/** The condition of a member with its evidence, in one line. */
export function memberText({ condition, detail, newAddress }: ExaminedMember): string {
  const words = CONDITION_WORDS[condition];
  if (condition === 'healthy') return words;
  const shown = detail === '' || detail === words ? words : `${words}: ${detail}`;
  return newAddress === undefined || shown.includes(newAddress)
    ? shown
    : `${shown}; its address is now ${newAddress}`;
}

export function unhealthyMembers({ members }: Diagnosis): readonly ExaminedMember[] {
  return members.filter(({ condition }) => condition !== 'healthy');
}

/** Whether this host cannot ask the members, so that nothing is known about them. */
export function isUnasked({ members }: Pick<Diagnosis, 'members'>): boolean {
  return members.some(({ condition }) => condition === 'unasked');
}

/** The first line of a diagnosis. */
export function verdictText(diagnosis: Diagnosis): string {
  return isUnasked(diagnosis) ? 'It is not known whether etcd works' : VERDICT_WORDS[diagnosis.verdict];
}

const VERDICT_WORDS: Readonly<Record<Diagnosis['verdict'], string>> = {
  whole: 'All members are healthy: none has to be replaced',
  readd: 'A repair is possible now',
  wait: 'No member can be replaced yet',
  refused: 'Refused: etcd would lose its quorum',
  'give-up': 'A restore was started, but other members are back: it can be aborted',
  'quorum-lost': 'etcd has no quorum, so it accepts no writes',
};
