import { messageOf } from '../engine/failure';
import type { FileStat, HostReader } from '../engine/host';
import { targetOf } from '../hosts/ask';

export type NamedFile =
  { readonly text: string; readonly stat: FileStat | undefined } | { readonly wrong: string };

/** Variables, keys and passwords have some dozens of lines, and all public CAs together less than half of this. */
const LARGEST = 1024 * 1024;

/** Links to what this process has open, such as a pipe from the shell. They lead elsewhere in another process. */
export const OPEN_FILE = /^\/(dev\/(stdin$|fd\/)|proc\/self\/)/;

/** Reads a file that the operator has named; undefined if it does not exist. A named pipe would block forever. */
export async function readNamed(host: HostReader, path: string): Promise<NamedFile | undefined> {
  try {
    const stat = await host.stat(OPEN_FILE.test(path) ? path : await targetOf(host, path));
    if (stat?.kind === 'directory') return { wrong: 'is a directory' };
    if (stat?.kind === 'other') return { wrong: 'is not a regular file' };
    if (stat !== undefined && stat.size > LARGEST) return { wrong: 'is larger than 1 MiB' };
    const content = await host.read(path);
    // Other encodings do no harm in a comment; elsewhere, the line is reported.
    return content && { text: content.toString('utf8'), stat };
  } catch (error) {
    return { wrong: `cannot be read: ${messageOf(error)}` };
  }
}
