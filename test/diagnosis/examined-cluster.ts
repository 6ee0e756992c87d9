import type { Diagnosis, ExaminedMember, MemberCondition } from '../../source/cluster/diagnosis';
import type { ExaminedCluster } from '../../source/diagnosis/members';
import { examinedMember } from '../screens/support/diagnoses';

/** A member that has to be removed. */
export const OLD = { outgoing: 'a1b2' };
export const ALIVE = { ...OLD, healthy: true };

/** Masters by condition, as seen from the first one, master1. All their nodes are Ready. */
export function cluster(
  conditions: readonly (MemberCondition | readonly [MemberCondition, Partial<ExaminedMember>])[],
  more: Partial<ExaminedCluster> = {},
): ExaminedCluster {
  const members = conditions.map((one, at) => {
    const [condition, rest] = typeof one === 'string' ? ([one, {}] as const) : one;
    return examinedMember(`master${at + 1}`, condition, rest);
  });
  const voters = members.filter(({ role }) => role === 'voter' || role === 'leader');
  const healthy = voters.filter(one => one.healthy).length;
  return {
    ...{ cluster: '10.0.0.100', here: 'master1', runtime: 'docker', members, learners: true },
    alarms: [],
    unknownMembers: [],
    rivals: [],
    nearlyFull: new Map(),
    ready: members.map(({ name }) => name),
    reporting: members.filter(({ condition }) => condition !== 'unreachable').map(({ name }) => name),
    ...{ voters: voters.length, healthy, alive: healthy },
    ...more,
  };
}

/** The main fields of a diagnosis. */
export const plain = ({ verdict, readd, quorum }: Diagnosis) => [verdict, readd.join(' '), quorum.join('; ')];
