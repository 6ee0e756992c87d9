import { readRecord } from '../../../cluster/record';
import { check, ok, warning, refusing } from '../../../engine/check';
import { runElsewhere } from '../steps/lease-object';

/** Whether a run on another master changes the masters, too. */
export const otherRun = check('other-run', 'Other runs', async host => {
  const record = await readRecord(host);
  const found = record && (await runElsewhere(host, record));
  if (found === undefined) return ok('no other run is changing the masters');
  if ('refused' in found) return refusing(found.refused);
  return warning(
    `a run was interrupted, and has not been continued: ${found.interrupted}`,
    'Run the same command there again, if that master still exists. This run can start a minute after the interruption.',
  );
});
