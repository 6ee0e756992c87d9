import type { Cluster } from '../cluster/cluster';
import { Failure, failureIn } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { ask, targetOf } from '../hosts/ask';
import { SNAPSHOTS } from '../hosts/paths';
import { archivePath, lackForRebuild } from './backup';
import { snapshot, snapshotPaths, type Snapshot } from './data';
import { isEncryptedCopy, openCopy } from './encrypted-copy';
import type { LastGood } from './last-good';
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

/** A good snapshot is `whole` if a blank host could rebuild the cluster from it and its archive. Otherwise, `lack` says why not. */
export type Verified = Snapshot & { readonly whole?: boolean; readonly lack?: string };

/** Where an encrypted copy is opened. */
const OPENED = `${SNAPSHOTS}/.opened`;

/** Verifies a snapshot and the archive beside it, or an encrypted copy of both. */
export async function verifyBackup(
  host: HostReader,
  record: Cluster,
  path: string,
  keyFile?: string,
): Promise<Verified> {
  if (!(await isEncryptedCopy(host, path))) return verifyPlain(host, record, path);
  try {
    return { ...(await verifyPlain(host, record, await openCopy(host, path, keyFile, OPENED))), path };
  } catch (error) {
    const { code, message, hint } = failureIn(error)?.report ?? {};
    if (message === undefined) throw error;
    const rejected = `${message.replace(path, 'it')} ${hint ?? ''}`.trim();
    return { path, rejected, ...(code === 'copy-damaged' ? {} : { untested: true }) };
  } finally {
    await ask(host, 'rm', ['-rf', OPENED]);
  }
}

async function verifyPlain(host: HostReader, record: Cluster, path: string): Promise<Verified> {
  const found = await verifySnapshot(host, record, path);
  if ('rejected' in found) return found;
  if ((await host.stat(archivePath(path))) === undefined)
    return { ...found, whole: false, lack: "no .tar with a master's keys and files is beside it" };
  const lack = await lackForRebuild(host, path);
  if (lack === undefined) return { ...found, whole: true };
  if (lack.outdated) return { ...found, whole: false, lack: lack.text };
  return { path, rejected: `etcd opens it, but the cluster cannot be rebuilt from it: ${lack.text}` };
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
      words
        .map(word => word.replace(OTHER_FILE, '$1.db'))
        .map(word => targetOf(host, paths.find(path => path.endsWith(`/${word}`)) ?? absolute(word))),
    );
  const [newest] = await listSnapshots(host);
  if (newest !== undefined) return [newest.path];
  throw new Failure({
    code: 'no-snapshot',
    message: 'There are no snapshots on this host.',
    hint: 'Save one with `kube-el7-install snapshot save`, or name a snapshot file.',
  });
}

/** The other files of a backup stand for its snapshot. */
const OTHER_FILE = /(\d{8}T\d{6}Z-[^/]+)\.(?:tar|json|sha256)$/;

export function resultOf(found: Snapshot): 'good' | 'damaged' | 'not-checked' {
  if (!('rejected' in found)) return 'good';
  return found.untested === true ? 'not-checked' : 'damaged';
}

export function verifiedLine(found: Verified): string {
  if ('rejected' in found)
    return `${found.untested === true ? 'NOT CHECKED' : 'DAMAGED'} ${found.path}: ${found.rejected}`;
  const opens = `${found.path}: etcd opens it, revision ${found.revision}`;
  return found.lack === undefined
    ? `ok      ${opens}; a blank host can rebuild the cluster from it`
    : `DATA ONLY ${opens}; but ${found.lack}. For a whole backup: \`kube-el7-install snapshot save\``;
}

/** Says whether a backup would outlive the masters. */
export function copyNote(copy: LastGood['copy']): string {
  const command = 'kube-el7-install snapshot schedule';
  const elsewhere = `\`${command} --copy-to USER@HOST:/DIRECTORY\``;
  if (copy === undefined) return `No copy of a backup has left the masters. To make copies: ${elsewhere}`;
  const last = `The last copy went to ${copy.place} at ${copy.time}`;
  if (!copy.hasKeys) return `${last}, without the keys. To include them: \`${command} --encrypt-for FILE\``;
  return copy.leftHost
    ? `${last}.`
    : `${last}, but has not left the master's own disks. For that: ${elsewhere}`;
}
