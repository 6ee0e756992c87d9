import { dataFault } from '../cluster/etcd/data';
import { readRecord } from '../cluster/record/record';
import { check, ok, refusing } from '../engine/check';

/** A run that verifies etcd would record the wrong data as this cluster's, and new masters would receive it. */
export const ownData = check('own-data', "etcd's data", async host => {
  const record = await readRecord(host);
  if (record === undefined) return [];
  const fault = await dataFault(host, record.here, record.settings.others);
  if (fault === undefined) return ok('no sign of another cluster');
  // Other checks report an etcd that does not answer, unless an interrupted run has stopped it.
  return fault.code === 'etcd-data-missing' ? [] : refusing(fault);
});
