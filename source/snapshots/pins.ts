import type { HostReader } from '../engine/host';
import { RESTORE, SNAPSHOTS, UPGRADE_NOTE } from '../hosts/paths';
import { unfinishedAttempt } from './attempt';

/**
 * The names, without extension, of the snapshots that an unfinished operation needs, and that are never pruned.
 * If the record of a restore cannot be understood, any of them may be its source.
 */
export async function pinnedAmong(host: HostReader, names: readonly string[]): Promise<readonly string[]> {
  const [upgrade, restore, attempt] = await Promise.all([
    host.stat(UPGRADE_NOTE),
    host.stat(RESTORE),
    unfinishedAttempt(host),
  ]);
  if (restore !== undefined && attempt === undefined) return names;
  return names.filter(
    name =>
      // `undo --roll-back-data` needs the first one of the upgrade, not the latest.
      (upgrade !== undefined && name.includes('Z-before-upgrade-')) ||
      (attempt !== undefined &&
        (attempt.source === `${SNAPSHOTS}/${name}.db` || name === `${attempt.id}-before-restore`)),
  );
}
