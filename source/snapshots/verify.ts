import type { Cluster } from '../cluster/cluster';
import { Failure } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { targetOf } from '../hosts/ask';
import { snapshot, snapshotPaths, type Snapshot } from './data';
import { openedSnapshot } from './opened';
import { listSnapshots } from './inventory';

/** Reads the entire snapshot, restores it to a separate directory, and opens the result with etcd. */
export async function verifySnapshot(host: HostReader, record: Cluster, path: string): Promise<Snapshot> {
  const found = await snapshot(host, record, path);
  if ('rejected' in found) return found;
  const opened = await openedSnapshot(host, record, path);
  if ('unusable' in opened) {
    const { unusable, ...untested } = opened;
    return { path, rejected: unusable, ...untested };
  }
  return opened.revision === found.revision
    ? found
    : { path, rejected: `etcd restores it only up to revision ${opened.revision} of ${found.revision}` };
}

/** Resolves paths, or names from the snapshot list, to snapshots. Defaults to the newest snapshot. */
export async function meantSnapshots(
  host: HostReader,
  words: readonly string[],
  absolute: (path: string) => string,
): Promise<readonly string[]> {
  const paths = await snapshotPaths(host);
  if (words.length > 0)
    return Promise.all(
      words.map(word => targetOf(host, paths.find(path => path.endsWith(`/${word}`)) ?? absolute(word))),
    );
  const [newest] = await listSnapshots(host);
  if (newest !== undefined) return [newest.path];
  throw new Failure({
    code: 'no-snapshot',
    message: 'There are no snapshots on this host.',
    hint: 'Save one with `kube-el7-install snapshot save`, or name a snapshot file.',
  });
}

export function resultOf(found: Snapshot): 'good' | 'damaged' | 'not-checked' {
  if (!('rejected' in found)) return 'good';
  return found.untested === true ? 'not-checked' : 'damaged';
}

export function verifiedLine(found: Snapshot): string {
  return 'rejected' in found
    ? `${found.untested === true ? 'NOT CHECKED' : 'DAMAGED'} ${found.path}: ${found.rejected}`
    : `ok      ${found.path}: etcd opens it, revision ${found.revision}`;
}
