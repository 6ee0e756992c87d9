import { listed } from '../../engine/format';
import { namesOf } from '../../inputs/master';
import { quorumOf } from '../../kubernetes/etcd/cluster';
import { answerOf, UNKNOWN_CA } from './answers';
import { memberAt, type Membership } from './membership';
import { countVoters, missingQuorum, type Voters } from './quorum';

/** The effect of removing a host on etcd. */
export type Departure =
  /** No effect: the host has no etcd, or is not a member any more. */
  | { readonly kind: 'free' }
  /** It is the last member: the cluster ends with it. */
  | { readonly kind: 'last' }
  /** There are other members, but none can be reached. */
  | { readonly kind: 'unknown' }
  /** An alarm is raised, so members cannot be changed. */
  | { readonly kind: 'alarm' }
  | { readonly kind: 'leaves' | 'costs-quorum'; readonly figures: Figures };

/** The quorum before and after the removal. */
export interface Figures extends Voters {
  readonly votersAfter: number;
  readonly healthyAfter: number;
  /** The names of the unhealthy remaining members. */
  readonly unhealthy: readonly string[];
}

/** Whether a host can be removed: the remaining members must have a quorum, and etcd must have one now to remove it. */
export function departureOf(membership: Membership): Departure {
  const { role, members, mine, others } = membership;
  if (role.kind !== 'master' && role.kind !== 'incomplete') return { kind: 'free' };
  if (role.maker !== 'ours') return ofAnother(membership);
  const { kind, data, etcd, asks } = role;
  if (others.length === 0)
    // Its data may be on a disk that is not mounted now.
    return kind === 'master' && (data ?? etcd) !== undefined ? { kind: 'last' } : { kind: 'free' };
  if (members === undefined) {
    // Before the first master has an apiserver, no other host can have joined.
    const first = etcd?.named.includes(',') !== true && asks.length === 0;
    return kind === 'incomplete' && first ? { kind: 'free' } : { kind: 'unknown' };
  }
  return mine === undefined ? { kind: 'free' } : counted(membership);
}

/** Clusters of other tools have no record of their masters here, so missing answers mean that they are unknown. */
function ofAnother(membership: Membership): Departure {
  const { role, members, mine, others } = membership;
  if (role.etcd === undefined) return { kind: role.data === undefined ? 'free' : 'unknown' };
  if (members === undefined || mine === undefined) return { kind: 'unknown' };
  return others.length === 0 ? { kind: 'last' } : counted(membership);
}

/** Members are found by `memberAt`, because the etcd of another tool may use other ports. */
function counted(membership: Membership): Departure {
  const { own, mine, others, members, alarms } = membership;
  if (alarms.length > 0) return { kind: 'alarm' };
  const remaining = others.filter(one => memberAt(members, one)?.learner === false);
  const unhealthy = remaining
    .filter(one => !answerOf(membership, one).healthy)
    .map(({ hostname }) => hostname);
  const after = { voters: remaining.length, healthy: remaining.length - unhealthy.length };
  const ownHealthy = mine?.learner === false && answerOf(membership, own).healthy;
  const before = { ...countVoters(membership, []), healthy: after.healthy + (ownHealthy ? 1 : 0) };
  return {
    kind: missingQuorum({ before, after }) === undefined ? 'leaves' : 'costs-quorum',
    figures: { ...before, votersAfter: after.voters, healthyAfter: after.healthy, unhealthy },
  };
}

/** "now 3 of 3 voters are healthy, quorum 2; after it 2 of 2, quorum 2" */
export function figuresText({ voters, healthy, votersAfter, healthyAfter }: Figures): string {
  return `now ${healthy} of ${voters} voters are healthy, quorum ${quorumOf(voters)}; without this host ${healthyAfter} of ${votersAfter}, quorum ${quorumOf(votersAfter)}`;
}

/**
 * Why an operator may give up this member although that costs the quorum: there is none to protect, or another cluster
 * has taken over. Undefined while enough members run, even if they are just electing a leader.
 */
export function whyExpendable(membership: Membership, figures: Figures): string | undefined {
  const { others, rivals, running } = membership;
  if (rivals.length > 0)
    return `etcd on ${listed(rivals)} belongs to another cluster, as after a restore there`;
  if (figures.healthy > 0 || running >= quorumOf(figures.voters)) return undefined;
  const untrusted = others.filter(one => UNKNOWN_CA.test(answerOf(membership, one).reason ?? ''));
  return untrusted.length > 0
    ? `etcd on ${namesOf(untrusted)} has another CA`
    : `only ${running} of etcd's ${figures.voters} voters can be reached`;
}
