import { stat } from 'node:fs/promises';
import type { Command, CommandResult } from '../engine/host';

/** By command. It belongs to the process, because each screen and each run has a host object of its own. */
const results = new Map<string, { readonly identity: string; readonly result: CommandResult }>();

/** Runs a query whose result depends on a file, unless it has succeeded before and the file has not changed since. */
export async function cachedQuery(
  path: string,
  command: Command,
  query: () => Promise<CommandResult>,
): Promise<CommandResult> {
  const key = JSON.stringify(command);
  // Read first, so that a file that changes during the query is read again the next time.
  const identity = await identityOf(path);
  const earlier = results.get(key);
  if (earlier !== undefined && earlier.identity === identity) return earlier.result;
  const result = await query();
  if (identity !== undefined && isAnswer(command, result)) results.set(key, { identity, result });
  return result;
}

/** Exit code 1 of grep means that nothing matches. */
function isAnswer({ file }: Command, { code }: CommandResult): boolean {
  return code === 0 || (file === 'grep' && code === 1);
}

/** Uses ctime, which `cp -p` and `rsync -t` cannot set back. */
async function identityOf(path: string): Promise<string | undefined> {
  const found = await stat(path, { bigint: true }).catch(() => undefined);
  return found && [found.dev, found.ino, found.size, found.ctimeNs].join(' ');
}
