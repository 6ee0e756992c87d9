import type { Cluster } from '../../source/cluster/cluster';
import type { Diagnosis, ExaminedMember } from '../../source/cluster/diagnosis';
import { readdOf, type MembershipPlan } from '../../source/steps/masters/replacement';
import { examinedMember, whole } from '../screens/support/diagnoses';

/** The readd plan for the masters of a record that were found unhealthy. */
export function readdFor(
  record: Cluster,
  found: Readonly<Record<string, Partial<ExaminedMember>>>,
  readd: readonly string[] = Object.keys(found),
): MembershipPlan {
  const members = record.masters.map(({ hostname, address }) =>
    examinedMember(hostname, 'healthy', { address, ...found[hostname] }),
  );
  const diagnosis: Diagnosis = { ...whole, members, readd, verdict: 'readd' };
  return readdOf(record, diagnosis);
}
