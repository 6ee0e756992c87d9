import { messageOf } from '../engine/failure';
import type { FileStat, HostReader } from '../engine/host';
import { decoded } from '../engine/text-bytes';
import { targetOf } from '../hosts/ask';

export type NamedFile =
  | { readonly text: string; readonly bytes: Buffer; readonly stat: FileStat | undefined }
  | { readonly wrong: string };

/** Variables, keys and passwords have some dozens of lines, and all public CAs together less than half of this. */
export const LARGEST = 1024 * 1024;
const TOO_LARGE = { wrong: 'is larger than 1 MiB' };

/** Links to what this process has open, such as a pipe from the shell. They lead elsewhere in another process. */
export const OPEN_FILE = /^\/(dev\/(stdin$|fd\/)|proc\/self\/)/;

/** Reads a small file that the operator has named; undefined if it does not exist. A named pipe would block forever. */
export async function readNamed(host: HostReader, path: string): Promise<NamedFile | undefined> {
  try {
    const stat = await host.stat(OPEN_FILE.test(path) ? path : await targetOf(host, path));
    if (stat?.kind === 'directory') return { wrong: 'is a directory' };
    if (stat?.kind === 'other') return { wrong: 'is not a regular file' };
    if (stat !== undefined && stat.size > LARGEST) return TOO_LARGE;
    // A pipe and a file in /proc have no size.
    const bytes = await host.read(path, LARGEST + 1);
    if (bytes === undefined) return undefined;
    return bytes.length > LARGEST ? TOO_LARGE : { text: decoded(bytes), bytes, stat };
  } catch (error) {
    return { wrong: `cannot be read: ${messageOf(error)}` };
  }
}
