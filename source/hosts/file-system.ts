import { posix } from 'node:path';
import type { HostReader } from '../engine/host';
import { ask } from './ask';

/** The directory, or its closest existing parent, which shows the file system. */
export async function nearestDirectory(host: HostReader, path: string): Promise<string> {
  for (let at = path; at !== '/'; at = posix.dirname(at)) {
    if ((await host.list(at)) !== undefined) return at;
  }
  return '/';
}

/** Network file systems, including folders that a hypervisor shares with its virtual machine. */
export const NETWORK =
  /^(?:nfs4?|cifs|smb3?|ceph|glusterfs|fuse\..+|9p|vboxsf|afs|ocfs2|gfs2|lustre|beegfs|gpfs)$/;

/** The file system of a directory; its type is '' if findmnt does not report it. */
export async function fileSystemOf(
  host: HostReader,
  directory: string,
): Promise<{ readonly type: string; readonly target: string; readonly options: readonly string[] }> {
  const { stdout } = await ask(host, 'findmnt', ['-n', '-o', 'FSTYPE,TARGET,OPTIONS', '-T', directory]);
  const [type = '', target = '/', options = ''] = stdout.trim().split(/\s+/);
  return { type, target, options: options.split(',') };
}
