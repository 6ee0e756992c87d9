import type { Stats } from 'node:fs';
import { lstat, mkdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Failure, fileReason } from '../../../engine/failure';

const STICKY = 0o1000;

/**
 * In a directory such as /tmp, another user can take a name first, and later change what is packed, signed or run.
 * Owners are compared only there, because NFS and FAT may report another one for this user's own files.
 */
export async function refuseForeign(path: string, found: Stats | undefined): Promise<void> {
  if (found === undefined || found.uid === process.getuid()) return;
  if (((await stat(dirname(path))).mode & STICKY) === 0) return;
  throw new Failure({
    code: 'images-file',
    message: `${path} belongs to another user, who could change what is written there.`,
    hint: 'Write to a directory that only you can write to, such as your home directory.',
  });
}

/** Creates a work directory, or continues with this user's own. */
export async function ownDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true });
  await refuseForeign(path, await lstat(path));
}

/** What the system refuses: a full disk, a missing directory, no permission. An error of write(2) has no path, so `file` names it. */
export function fromSystem(error: unknown, file = 'The file'): never {
  const { syscall, code = '', path = file } = error as NodeJS.ErrnoException;
  if (syscall === undefined) throw error;
  throw new Failure({
    code: 'images-file',
    message: `${path} cannot be used: ${fileReason(code)}.`,
    hint:
      code === 'ENOENT'
        ? 'Check the path, and that its directory exists.'
        : 'Fix that, then run the same command again: it continues.',
  });
}
