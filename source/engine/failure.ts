import type { FailureReport } from './event';
import { shell } from './shell';

/** An expected problem with a known solution; any other thrown value is a bug and shows its stack. */
export class Failure extends Error {
  override readonly name = 'Failure';
  readonly report: FailureReport;

  constructor(report: FailureReport) {
    super(report.message);
    this.report = report;
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The stack of an error, for the report of a bug. */
export function stackOf(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

const FILE_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist',
  ENOSPC: 'the file system is full',
  EDQUOT: 'the disk quota is used up',
  EROFS: 'the file system is read-only',
  EACCES: 'permission is denied',
  EPERM: 'it is not permitted (is the file immutable? see lsattr)',
  EISDIR: 'a directory exists at this path',
  ENOTDIR: 'a file exists where a directory is needed',
  EEXIST: 'something else exists at this path',
  EBUSY: 'it is a mount point, or is in use',
  ELOOP: 'its symbolic links form a loop',
  EIO: 'the disk fails (see dmesg)',
  ESTALE: 'its network file handle is stale',
};

/** What a file system's error code means; the code itself if it is unusual. */
export function fileReason(code: string): string {
  return FILE_ERRORS[code] ?? code;
}

/** The Failure in a thrown value: also a file that cannot be read or written, which is a problem of the host. Undefined for a bug. */
export function failureIn(error: unknown): Failure | undefined {
  if (error instanceof Failure) return error;
  const { code = '', path, syscall = '' } = Object(error) as Partial<Record<string, string>>;
  if (/^(ENOSPC|EDQUOT|EROFS)$/.test(code)) {
    // An error of write(2) has no path.
    return new Failure({
      code: 'disk-full',
      message: `${path ?? 'A file of the run'} cannot be written: ${fileReason(code)}.`,
      hint: `${path === undefined ? 'A run needs space in /run and /var/lib/kube-el7-install. Check them' : 'Check the file system of that path'} with df -h, df -i and findmnt, and run again.`,
      seen: [messageOf(error)],
    });
  }
  if (code === '' || path === undefined || !/^(read|open|scandir|l?stat|readlink)$/.test(syscall))
    return undefined;
  return new Failure({
    code: 'file-not-read',
    message: `${path} cannot be used: ${fileReason(code)}.`,
    hint: readHint(code, path),
    seen: [messageOf(error)],
  });
}

function readHint(code: string, path: string): string {
  if (code === 'EIO') return 'Check the disk or the file server with dmesg. Do not remove the file.';
  if (code === 'ESTALE') return 'Unmount its file system, and mount it again. Do not remove the file.';
  if (!/^E(ACCES|PERM)$/.test(code))
    return `Check it with ${shell`ls -ld ${path}`}, correct or remove it, and run again.`;
  return process.getuid() === 0
    ? 'Give root access to it, and run again. NFS with root_squash, or SELinux, can refuse root.'
    : 'Run it as root.';
}

export type { FailureReport };
