// The quorum guard of every step that stops or removes an etcd member.
import type { Master } from '../../inputs/master';
import { quorumOf } from '../../kubernetes/etcd/cluster';
import { answerOf } from './answers';
import { isVoter, type EtcdView } from './view';

/** How many voters etcd has, and how many of them are healthy. */
export interface Voters {
  readonly voters: number;
  readonly healthy: number;
}

/** The member that is stopped or removed. */
interface Outgoing {
  readonly learner?: boolean;
  /** Whether it is counted among the healthy voters. */
  readonly healthy: boolean;
}

/** Counts all voters in etcd's list, and the healthy ones among these masters. Without a list, every healthy master counts. */
export function countVoters(view: EtcdView, masters: readonly Master[]): Voters {
  const voting = masters.filter(master => view.members === undefined || isVoter(view, master));
  return {
    voters: (view.members ?? []).filter(({ learner }) => !learner).length,
    healthy: voting.filter(master => answerOf(view, master).healthy).length,
  };
}

/** A stopped member still counts as a voter. */
export function afterStop({ voters, healthy }: Voters, member: Outgoing): Voters {
  return { voters, healthy: member.healthy && member.learner !== true ? healthy - 1 : healthy };
}

export function afterRemoval(before: Voters, member: Outgoing): Voters {
  return member.learner === true ? before : { ...afterStop(before, member), voters: before.voters - 1 };
}

/**
 * When etcd would lack its quorum; undefined if the change is safe. It needs one to commit the change, and the remaining
 * members need one afterwards. A caller that has not asked all voters leaves `before` out: a healthy answer proves that quorum.
 */
export function missingQuorum({
  before,
  after,
}: {
  readonly before?: Voters;
  readonly after: Voters;
}): 'before' | 'after' | undefined {
  if (before !== undefined && before.healthy < quorumOf(before.voters)) return 'before';
  return after.healthy < quorumOf(after.voters) ? 'after' : undefined;
}
