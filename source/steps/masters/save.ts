import { storedFor } from '../../cluster/record/stored';
import { outdatedFiles, readVersions } from '../../cluster/record/stored-versions';
import { Failure } from '../../engine/failure';
import { step, type Step } from '../../engine/step';
import { kindsOf } from '../../kubernetes/etcd/cluster';
import { saveBefore } from '../etcd/snapshot';
import type { MembershipPlan } from './replacement';

/** An interrupted run that continues uses its first snapshot. */
const FRESH_MS = 30 * 60_000;

/** The suffix of the snapshot's name: the replaced members, or the alarm, so that it cannot be mistaken for another one. */
export function suffix({ pending, alarms, snapshot }: MembershipPlan): string {
  if (snapshot !== undefined) return snapshot;
  if (pending.length === 0) return `before-clearing-${kindsOf(alarms).join('-')}`;
  const names = pending.map(
    ({ master, outgoing }) => `${master.hostname}${outgoing === undefined ? '' : `-${outgoing}`}`,
  );
  return `before-readd-${names.join('-')}`;
}

/**
 * Saves and verifies a snapshot of etcd on this host before its members change.
 * Reuses a recent snapshot only if it is the latest: a later one may mean that the members changed again.
 */
export function saveSnapshot(membershipPlan: MembershipPlan): Step {
  return saveBefore(membershipPlan.here, 'masters-save', suffix(membershipPlan), FRESH_MS, { latest: true });
}

/** Repeats the check of the stored versions during the run. Changes nothing. */
export function checkStoredVersion({ here, healthyMasters, pending }: MembershipPlan): Step {
  const all = [...pending.map(({ master }) => master), ...healthyMasters];
  return step({
    id: 'masters-version',
    title: 'Verify that the stored files are as new as the running control plane',
    probe: host => readVersions(host, here, { healthyMasters, all }, storedFor),
    plan: observed => {
      const report = outdatedFiles(observed);
      if (report !== undefined) throw new Failure(report);
      return [];
    },
  });
}
