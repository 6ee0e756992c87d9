import type { HostReader } from '../engine/host';
import { readText } from '../hosts/ask';
import { lackForRebuild } from './backup';
import type { ListedSnapshot } from './inventory';
import { LAST_BACKUP, type LastGood } from './last-good';

export interface NewestBackup {
  /** The newest one from which the cluster could be rebuilt; without a path if another master has saved it. */
  readonly whole?: { readonly time: string; readonly path?: string };
  /** What a later one on this host lacks for that. */
  readonly lack?: string;
}

/** The snapshots before a change have no files beside them, and are not meant for a rebuild. */
const BEFORE_CHANGE = /Z-before-[^/]*$/;

/** Judges this host's backups by their files, and another master's by its record. `saved` has the oldest first. */
export async function newestBackup(
  host: HostReader,
  saved: readonly ListedSnapshot[],
  { backup: recorded = '' }: LastGood,
): Promise<NewestBackup> {
  const elsewhere = (await readText(host, LAST_BACKUP)).trim() === recorded ? '' : recorded;
  const later = saved.filter(({ path, time }) => time > elsewhere && !BEFORE_CHANGE.test(path));
  let lacking: NewestBackup = {};
  for (const { path, time } of later.reverse()) {
    const lack = await lackForRebuild(host, path);
    if (lack === undefined) return { whole: { time, path }, ...lacking };
    lacking = { lack: lack.text, ...lacking };
    // Earlier ones, on any master, have those CAs too.
    if (lack.outdated) return lacking;
  }
  return { ...(elsewhere !== '' && { whole: { time: elsewhere } }), ...lacking };
}
