import type { Diagnosis, ExaminedMember } from '../../source/cluster/diagnosis';
import type { ClusterRecord } from '../../source/cluster/record/record';
import { readdOf, type Readd } from '../../source/steps/masters/replacement';
import { examinedMember, whole } from '../screens/support/diagnoses';

/** The readd plan for the masters of a record that were found unhealthy. */
export function readdFor(
  record: ClusterRecord,
  found: Readonly<Record<string, Partial<ExaminedMember>>>,
  readd: readonly string[] = Object.keys(found),
): Readd {
  const members = record.masters.map(({ hostname, address }) =>
    examinedMember(hostname, 'well', { address, ...found[hostname] }),
  );
  const diagnosis: Diagnosis = { ...whole, members, readd, verdict: 'readd' };
  return readdOf(record, diagnosis);
}
