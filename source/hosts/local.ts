import { randomBytes } from 'node:crypto';
import { constants, createReadStream } from 'node:fs';
import { chmod, lstat, mkdir, open, readdir, readFile, rename, rm, symlink } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname } from 'node:path';
import type {
  Command,
  CommandResult,
  ExecuteOptions,
  FileStat,
  Host,
  HttpOutcome,
  HttpRequest,
  QueryOptions,
} from '../engine/host';
import { cachedQuery } from './file-cache';
import { localRequest } from './local-request';
import { runProgram } from './program';
import { syncDirectory } from '../engine/sync';
import { Stopped } from '../engine/wait';
import { replacedBy } from './paths';

const QUERY_MS = 30_000;

interface LocalOptions {
  readonly name?: string;
  /** Marks the programs that it starts, so that those of a killed run can be found. */
  readonly run?: string | undefined;
  /** Ends all queries. */
  readonly signal?: AbortSignal;
  /** Ends the stoppable queries. */
  readonly stop?: AbortSignal | undefined;
}

/** The host that the installer runs on. */
export class LocalHost implements Host {
  readonly name: string;
  readonly #run: string | undefined;
  readonly #signal: AbortSignal | undefined;
  readonly #stop: AbortSignal | undefined;

  constructor(options: LocalOptions = {}) {
    this.name = options.name ?? hostname();
    this.#run = options.run;
    this.#signal = options.signal;
    this.#stop = options.stop;
  }

  async read(path: string, most?: number): Promise<Buffer | undefined> {
    return unlessAbsent(path, most === undefined ? readFile(path) : readStart(path, most));
  }

  async stat(path: string): Promise<FileStat | undefined> {
    const found = await unlessAbsent(path, lstat(path));
    if (!found) return undefined;
    const kind = found.isFile()
      ? 'file'
      : found.isDirectory()
        ? 'directory'
        : found.isSymbolicLink()
          ? 'link'
          : 'other';
    return { kind, mode: found.mode & 0o7777, size: found.size };
  }

  async list(path: string): Promise<readonly string[] | undefined> {
    return (await unlessAbsent(path, readdir(path)))?.sort();
  }

  async query(command: Command, options: QueryOptions = {}): Promise<CommandResult> {
    const { timeoutMs = QUERY_MS, cachedFor, stoppable } = options;
    const stop = stoppable ? this.#stop : undefined;
    const signal = stop ?? this.#signal;
    const query = () =>
      runProgram(command, { timeoutMs, run: this.#run, endsAtExit: stoppable, ...(signal && { signal }) });
    const result = await (cachedFor === undefined ? query() : cachedQuery(cachedFor, command, query));
    if (stop?.aborted) throw new Stopped();
    return result;
  }

  request(request: HttpRequest): Promise<HttpOutcome> {
    return localRequest(request);
  }

  async write(path: string, content: Buffer, mode: number): Promise<void> {
    await this.#replace(path, async temporary => {
      const file = await open(temporary, constants.O_CREAT | constants.O_EXCL | constants.O_WRONLY, mode);
      try {
        // The umask reduces the mode that is passed to open.
        await file.chmod(mode);
        await file.writeFile(content);
        await file.sync();
      } finally {
        await file.close();
      }
    });
  }

  async makeDirectory(path: string, mode: number): Promise<void> {
    await mkdir(path, { recursive: true, mode: 0o755 });
    await chmod(path, mode);
    await syncDirectory(dirname(path));
  }

  async link(path: string, target: string): Promise<void> {
    await this.#replace(path, temporary => symlink(target, temporary));
  }

  async remove(path: string): Promise<void> {
    const found = await unlessAbsent(path, lstat(path));
    if (!found) return;
    await rm(path, { force: true });
    await syncDirectory(dirname(path));
  }

  async merge({ url, body = '{}', ...request }: HttpRequest): Promise<HttpOutcome> {
    const typed = (type: string) => ({ 'Content-Type': type, 'User-Agent': 'kube-el7-install' });
    if (request.method === 'POST')
      return localRequest({ ...request, url, headers: typed('application/json'), body });
    const headers = typed('application/merge-patch+json');
    const merged = await localRequest({ ...request, url, method: 'PATCH', headers, body });
    if ('error' in merged || merged.status !== 404 || !('kind' in JSON.parse(body))) return merged;
    // In a new object, a null would become an empty value.
    const object = JSON.stringify(JSON.parse(body, (_, value: unknown) => value ?? undefined));
    const list = url.slice(0, url.lastIndexOf('/'));
    const made = { url: list, method: 'POST', headers: typed('application/json'), body: object };
    return localRequest({ ...request, ...made });
  }

  execute(command: Command, options: ExecuteOptions): Promise<CommandResult> {
    return runProgram(command, { ...options, run: this.#run, outlive: true });
  }

  /** The names of temporary files are ignored by the kubelet (a leading dot) and by systemd. */
  async #replace(path: string, make: (temporary: string) => Promise<void>): Promise<void> {
    const directory = dirname(path);
    await mkdir(directory, { recursive: true, mode: 0o755 });
    const name = path.slice(directory.length).replace(/^\//, '');
    await removeLeftovers(directory, name);
    const temporary = `${directory}/.${name}.${randomBytes(6).toString('hex')}.new`;
    try {
      await make(temporary);
      await rename(temporary, path);
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    }
    await syncDirectory(directory);
  }
}

/** The first bytes of a file, also of a pipe without an end. */
async function readStart(path: string, most: number): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const piece of createReadStream(path, { end: most - 1 })) pieces.push(piece as Buffer);
  return Buffer.concat(pieces);
}

/** Temporary files of a run that was killed while it wrote this file. */
async function removeLeftovers(directory: string, name: string): Promise<void> {
  for (const other of await readdir(directory)) {
    if (replacedBy(other) === name) await rm(`${directory}/${other}`, { force: true });
  }
}

/** Undefined if the path does not exist, or if a parent does not exist or is a file. Errors of open files have no path. */
async function unlessAbsent<Value>(path: string, found: Promise<Value>): Promise<Value | undefined> {
  try {
    return await found;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw Object.assign(error as NodeJS.ErrnoException, { path });
  }
}
