import { randomBytes } from 'node:crypto';
import { Failure } from '../engine/failure';
import type {
  Command,
  CommandResult,
  ExecuteOptions,
  FileStat,
  Host,
  HostReader,
  HttpOutcome,
  HttpRequest,
  ServerTrust,
} from '../engine/host';
import { systemRoots } from './connections';
import { PATIENCE_MS } from './orphans';
import { localRequest } from './local-request';
import { RUN_VARIABLE } from './program';
import * as scripts from './ssh-files';
import type { SshConnection } from './ssh-connection';
import { script } from './ssh-line';
import { octal } from '../engine/format';

const QUERY_MS = 30_000;
/** The longest silence while a file is read or written, whatever its size. */
const FILE_MS = 60_000;

export interface SshHostOptions {
  readonly run?: string | undefined;
  /** Called if the run has to wait for these programs of another one; returns what to call afterwards. */
  readonly onLeftovers?: ((commands: readonly string[]) => () => void) | undefined;
  /** Files of the installer's host, by the paths at which steps on this host read them. */
  readonly here?: { readonly host: HostReader; readonly files: ReadonlyMap<string, string> };
  /** Sends a change to the API from the installer's host, which has the certificate. */
  readonly merge?: Host['merge'];
}

/** A host that is reached over ssh. Its programs keep running there if the connection is lost or the installer is killed. */
export class SshHost implements Host {
  readonly name: string;
  #settled: Promise<void> | undefined;
  /** The files that requests name; each is read once. */
  readonly #certificates = new Map<string, Promise<Buffer>>();

  constructor(
    readonly connection: Pick<SshConnection, 'target' | 'run' | 'look' | 'connect'>,
    private readonly options: SshHostOptions = {},
  ) {
    this.name = connection.target.hostname;
  }

  async read(path: string): Promise<Buffer | undefined> {
    const here = this.#here(path);
    if (here) return here.host.read(here.path);
    return this.#ask(scripts.READ, path);
  }

  async stat(path: string): Promise<FileStat | undefined> {
    const here = this.#here(path);
    if (here) return here.host.stat(here.path);
    const found = await this.#ask(scripts.STAT, path);
    return found && scripts.parseStat(found.toString());
  }

  async list(path: string): Promise<readonly string[] | undefined> {
    const found = await this.#ask(scripts.LIST, path);
    return found
      ?.toString()
      .split('\0')
      .filter(name => name !== '')
      .sort();
  }

  query(command: Command, options: { readonly timeoutMs?: number } = {}): Promise<CommandResult> {
    return this.execute(command, { timeoutMs: options.timeoutMs ?? QUERY_MS });
  }

  /**
   * A request to a registry comes from this host, with its resolver, routes and CAs. One with a client certificate, to the API or etcd,
   * is sent from the installer's host, which has that certificate. For any other one, run a program there instead.
   */
  request(request: HttpRequest): Promise<HttpOutcome> {
    if (request.trust !== undefined) return this.#relay(request, request.trust);
    const { here } = this.options;
    return here && request.certFile !== undefined ? here.host.request(request) : this.#refuse(request);
  }

  merge(request: HttpRequest): Promise<HttpOutcome> {
    return this.options.merge?.(request) ?? this.#refuse(request);
  }

  async #relay(request: HttpRequest, trust: ServerTrust): Promise<HttpOutcome> {
    const read = (path: string): Promise<Buffer> => {
      const content = this.#certificates.get(path) ?? this.#existing(path);
      this.#certificates.set(path, content);
      return content;
    };
    // Read the files first, so that they do not count for the request's time.
    if (trust !== 'anyone') await Promise.allSettled([systemRoots(read), ...trust.files.map(read)]);
    const connect = this.connection.connect.bind(this.connection);
    return localRequest({ ...request, origin: { read, connect } });
  }

  async #existing(path: string): Promise<Buffer> {
    const content = await this.read(path);
    if (content === undefined) throw new Error(`ENOENT: no such file or directory, open '${path}'`);
    return content;
  }

  #refuse({ url }: HttpRequest): Promise<HttpOutcome> {
    return Promise.resolve({
      error: `${url} cannot be requested from ${this.name}, which is reached over ssh`,
    });
  }

  async write(path: string, content: Buffer, mode: number): Promise<void> {
    await this.#change(path, scripts.WRITE, [octal(mode), random(), String(content.length)], content);
  }

  async makeDirectory(path: string, mode: number): Promise<void> {
    await this.#change(path, scripts.DIRECTORY, [octal(mode)]);
  }

  async link(path: string, target: string): Promise<void> {
    await this.#change(path, scripts.LINK, [target, random()]);
  }

  async remove(path: string): Promise<void> {
    await this.#change(path, scripts.REMOVE, []);
  }

  async execute(command: Command, options: ExecuteOptions): Promise<CommandResult> {
    await this.#settle();
    return this.connection.run(command, { ...options, run: this.options.run });
  }

  #here(path: string): { readonly host: HostReader; readonly path: string } | undefined {
    const { here } = this.options;
    const found = here?.files.get(path);
    return here === undefined || found === undefined ? undefined : { host: here.host, path: found };
  }

  /** Before a run first looks at the host, waits for the programs of an interrupted one there: they may still change what it would see. */
  #settle(): Promise<void> {
    const { run } = this.options;
    if (run === undefined) return Promise.resolve();
    return (this.#settled ??= this.#awaitLeftovers(run).catch((error: unknown) => {
      this.#settled = undefined;
      throw error;
    }));
  }

  async #awaitLeftovers(run: string): Promise<void> {
    const leftAfter = async (ms: number): Promise<readonly string[] | undefined> => {
      const command = script(scripts.SETTLE, RUN_VARIABLE, run, String(ms / 1000));
      const { code, stdout } = await this.connection.run(command, { timeoutMs: ms + QUERY_MS });
      return code === 0 ? undefined : stdout.split('\n').filter(line => line !== '');
    };
    const running = await leftAfter(0);
    if (running === undefined) return;
    const ended = this.options.onLeftovers?.(running.map(command => `on ${this.name}: ${command}`));
    const seen = await leftAfter(PATIENCE_MS).finally(ended);
    if (seen === undefined) return;
    throw new Failure({
      code: 'ssh-busy',
      message: `${this.name} is still running programs of an interrupted run.`,
      hint: `Check them (on ${this.name}: ps -ef), wait until they finish or stop them, then retry.`,
      seen,
    });
  }

  /** The output of a look; undefined if it reports that the path does not exist. */
  async #ask(text: string, path: string): Promise<Buffer | undefined> {
    await this.#settle();
    const result = await this.connection.look(text, path, FILE_MS);
    if (result.code === scripts.ABSENT) return undefined;
    if (result.code !== 0) throw scripts.fileError(this.name, path, 'read', result);
    return result.stdout;
  }

  async #change(path: string, text: string, words: readonly string[], content?: Buffer): Promise<void> {
    await this.#settle();
    const options = { timeoutMs: FILE_MS, run: this.options.run, content };
    const result = await this.connection.run(script(text, path, ...words), options);
    if (result.code !== 0) throw scripts.fileError(this.name, path, 'write', result);
  }
}

function random(): string {
  return randomBytes(6).toString('hex');
}
