import { type Diagnosis, type ExaminedMember, memberText, verdictText } from '../../cluster/diagnosis';
import { count, listed } from '../../engine/format';
import { durationText } from '../format';
import type { Examination } from '../state';

/** The age of the result, or the duration of the current check. */
export function ageText(now: number, { asking, at }: Pick<Examination, 'asking' | 'at'> = {}): string {
  if (at === undefined) return '';
  return asking !== undefined
    ? `checking again, ${durationText(Math.max(0, now - asking))}`
    : `checked ${durationText(Math.max(0, now - at))} ago`;
}

/** The verdict in a few words. */
export function headline(found: Diagnosis): string {
  const { verdict, readd } = found;
  if (verdict !== 'readd') return verdictText(found);
  return readd.length === 0 ? "etcd's alarm can be cleared now" : `${listed(readd)} can be replaced now`;
}

/** What a possible repair does, in one line: several names may not fit into it. */
export function repairText(found: Diagnosis): string {
  if (found.verdict === 'give-up') return 'Abort the restore that was started here';
  return found.readd.length === 0 || found.postponed !== undefined
    ? "Clear etcd's alarm"
    : `Replace ${found.readd.length === 1 ? listed(found.readd) : count(found.readd.length, 'etcd member')}`;
}

/** A member's condition with its evidence, or with its round trip if it is healthy. */
export function conditionText(member: ExaminedMember): string {
  const { condition, roundTripMs } = member;
  const trip = condition === 'healthy' && roundTripMs !== undefined ? `   ${roundTripMs.toFixed(1)} ms` : '';
  return memberText(member) + trip;
}

export const NOT_A_MASTER =
  '▲ This host is not a master, so it cannot check the etcd members. Run this on one of the remaining masters.';

export const ASKING_MEMBERS =
  'The installer asks each member at its own address for its state and its member list, and the apiserver here for the nodes and their addresses. It waits a few seconds for members that do not answer. Nothing is changed.';

export const READING_SOURCES =
  'etcd has no quorum, so the installer looks for data to restore from. It reads each file completely, which can take minutes for a large cluster. Nothing is changed.';
