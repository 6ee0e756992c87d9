import type { Arguments } from '../installer';
import type { CommandTable } from './command';
import type { ProcessContext } from '../run/process-context';
import { lostCluster, namedSnapshot, namedSource, showSchedule } from './snapshot';

/**
 * Restores a cluster that has lost its quorum, as readd-member does; one that has it needs --roll-back-data.
 * On a host without a cluster, the named snapshot is that of a cluster without any master.
 */
export async function restoreSnapshot(
  args: Arguments,
  context: ProcessContext,
  table: CommandTable,
): Promise<number> {
  const { words, ...rest } = args;
  if (args.rollBackData === true)
    return table.start({ ...rest, snapshot: await namedSnapshot(words, context) }, context);
  const file = await lostCluster(words, context);
  if (file !== undefined) return table.start({ ...rest, snapshot: file }, context);
  const snapshot = await namedSource(words, context);
  const source = snapshot === undefined ? {} : { snapshot };
  return table.start({ ...rest, ...source, command: 'readd-member' }, context);
}

/** Changes the schedule, or shows it where no flag says how. */
export async function scheduleSnapshots(
  args: Arguments,
  context: ProcessContext,
  table: CommandTable,
): Promise<number> {
  const { every, keep, keepDays, copyTo, off, ssh, planOnly, yes } = args;
  const says = [every, keep, keepDays, copyTo, off, ssh, planOnly].some(one => one !== undefined);
  return says || yes ? table.start(args, context) : showSchedule(args, context);
}
