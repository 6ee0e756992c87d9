import { constants } from 'node:fs';
import { mkdtemp, rm, writeFile, open, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Failure } from '../engine/failure';

/** A test write as large as a burst of output, because a full file system still accepts directories and short files. */
const PROBE = Buffer.alloc(16 * 1024);

/**
 * A directory for temporary files without a name. /run is the first choice: it is in memory, only root can write to it, and it is not filled by
 * other programs, as /tmp may be. `places` are tried in order.
 */
export async function scratchDirectory(
  places: readonly string[] = ['/run', tmpdir(), '/var/tmp'],
): Promise<string> {
  const wrong: string[] = [];
  for (const place of new Set(places)) {
    let directory: string | undefined;
    try {
      directory = await mkdtemp(join(place, 'kube-el7-install-'));
      const probe = join(directory, 'probe');
      await writeFile(probe, PROBE);
      await rm(probe);
      return directory;
    } catch (error) {
      if (directory !== undefined) await rm(directory, { recursive: true, force: true });
      wrong.push(`${place}: ${(error as NodeJS.ErrnoException).code ?? String(error)}`);
    }
  }
  throw new Failure({
    code: 'file-not-written',
    message: `Temporary files cannot be written to any directory (${wrong.join('; ')}).`,
    hint: 'Free space there, or mount it writable (df -h /run /tmp /var/tmp; df -i), then run again.',
  });
}

const PAUSE_MS = 200;
const PIECE = 16 * 1024;

/**
 * A file for a program's output, instead of a pipe: so the program can finish, and gets no SIGPIPE in the
 * middle of its work, if the installer disappears. The file has no name, so it leaves nothing behind.
 */
export class Spool {
  readonly #piece = Buffer.alloc(PIECE);
  #position = 0;
  #following: Promise<void> | undefined;
  #ended = false;
  #wake: () => void = () => undefined;

  private constructor(
    private readonly file: FileHandle,
    private readonly take: (chunk: Buffer) => void,
  ) {}

  /** `take` receives the output in order, piece by piece. */
  static async open(take: (chunk: Buffer) => void): Promise<Spool> {
    const directory = await scratchDirectory();
    try {
      const { O_APPEND, O_CREAT, O_EXCL, O_RDWR } = constants;
      const file = await open(join(directory, 'output'), O_RDWR | O_CREAT | O_EXCL | O_APPEND, 0o600);
      const spool = new Spool(file, take);
      spool.#following = spool.#follow();
      return spool;
    } finally {
      await rm(directory, { recursive: true });
    }
  }

  /** The file descriptor for the program. */
  get descriptor(): number {
    return this.file.fd;
  }

  /** Reads the rest and closes the file. Call this after the program has exited. */
  async close(): Promise<void> {
    this.#ended = true;
    this.#wake();
    await this.#following;
    await this.#read();
    await this.file.close();
  }

  async #follow(): Promise<void> {
    while (!this.#ended) {
      await this.#read();
      await new Promise<void>(resolve => {
        const timer = setTimeout(resolve, PAUSE_MS);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
        if (this.#ended) this.#wake();
      });
    }
  }

  async #read(): Promise<void> {
    for (;;) {
      const { bytesRead, buffer } = await this.file.read(this.#piece, 0, PIECE, this.#position);
      if (bytesRead === 0) return;
      this.#position += bytesRead;
      this.take(buffer.subarray(0, bytesRead));
    }
  }
}
