// A host's own XFS file systems, in files. Unlike the machine's file system, they can lose what was not synced.
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { perform } from './command';

/** Images have their own disk, as on many sites. Otherwise, each unmount of a container's overlay would sync everything. */
const disksIn = (directory: string) => [join(directory, 'system'), join(directory, 'images')] as const;

/** Whether something is mounted on that very path. */
export function isMounted(path: string): boolean {
  return readFileSync('/proc/self/mounts', 'utf8').includes(` ${path} `);
}

/** Creates a host's disks, and returns where they are mounted. */
export async function createDisks(directory: string): Promise<readonly [system: string, images: string]> {
  for (const disk of disksIn(directory)) {
    mkdirSync(disk, { recursive: true });
    await perform('truncate', ['--size=40G', `${disk}.xfs`]);
    // EL7's XFS cannot share blocks between files.
    await perform('mkfs.xfs', ['-q', '-m', 'reflink=0', `${disk}.xfs`]);
  }
  await mountDisks(directory);
  return disksIn(directory);
}

/** Mounts a host's disks if it has any, which replays their logs. */
export async function mountDisks(directory: string): Promise<void> {
  for (const disk of disksIn(directory).filter(one => existsSync(`${one}.xfs`) && !isMounted(one))) {
    // A new device: the mount namespace of another host may still hold the file system that was stopped.
    const device = (await perform('losetup', ['--find', '--show', `${disk}.xfs`])).trim();
    try {
      await perform('mount', ['-t', 'xfs', '-o', 'nouuid', device, disk]);
    } finally {
      // This takes effect when the device is no longer in use.
      await perform('losetup', ['--detach', device]);
    }
  }
}

/** Runs a program on each mounted disk, and returns whether there is one. */
async function onDisks(directory: string, program: string, ...args: readonly string[]): Promise<boolean> {
  const disks = disksIn(directory).filter(isMounted);
  await Promise.all(disks.map(disk => perform(program, [...args, disk])));
  return disks.length > 0;
}

export const unmountDisks = (directory: string) => onDisks(directory, 'umount', '--lazy');

export const syncDisks = (directory: string) => onDisks(directory, 'sync', '--file-system');

/**
 * Names survive this, but content that was not synced does not, as when the power fails just after
 * any program's fsync (ioctl_xfs_goingdown(2), XFS_FSOP_GOING_FLAGS_LOGFLUSH).
 */
export async function stopDisks(directory: string): Promise<boolean> {
  await thawDisks(directory);
  // A disk that has already stopped has no readable directory.
  return onDisks(directory, 'sh', '-c', '[ ! -e "$0" ] || xfs_io -x -c "shutdown -f" "$0"');
}

/** Running containers can still read their images after this. */
export async function stopSystemDisk(directory: string): Promise<void> {
  await perform('xfs_io', ['-x', '-c', 'shutdown -f', disksIn(directory)[0]]);
}

/** A stand-in for storage that does not answer: all writes wait. Unlike there, reads go on. */
export const freezeDisks = (directory: string) => onDisks(directory, 'xfs_freeze', '-f');

/** Does nothing to disks that are not frozen. */
export const thawDisks = (directory: string) => onDisks(directory, 'sh', '-c', 'xfs_freeze -u "$0" || :');

export async function removeDisks(directory: string): Promise<void> {
  await unmountDisks(directory);
  for (const disk of disksIn(directory)) rmSync(`${disk}.xfs`, { force: true });
}
