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
import { Secret } from '../engine/secret';
import { systemRoots } from './connections';
import { PATIENCE_MS } from './orphans';
import { localRequest } from './local-request';
import { RUN_VARIABLE } from './program';
import * as scripts from './ssh-files';
import type { SshConnection } from './ssh-connection';
import { limited, outliving, script } from './ssh-frame';
import { octal } from '../engine/format';

const QUERY_MS = 30_000;
const FILE_MS = 60_000;
const SETTLE_MS = PATIENCE_MS + 30_000;

export interface SshHostOptions {
  readonly run?: string | undefined;
  /** Files of the installer's host, by the paths at which steps on this host read them. */
  readonly here?: { readonly host: HostReader; readonly files: ReadonlyMap<string, string> };
  /** Sends a change to the API from the installer's host, which has the certificate. */
  readonly merge?: Host['merge'];
}

/** A host that is reached over ssh. Reads share one connection; changes keep running there if the connection is lost or the installer is killed. */
export class SshHost implements Host {
  readonly name: string;
  #settled: Promise<void> | undefined;
  /** The files that requests name; each is read once. */
  readonly #certificates = new Map<string, Promise<Buffer>>();

  constructor(
    readonly connection: Pick<SshConnection, 'target' | 'run' | 'connect'>,
    private readonly options: SshHostOptions = {},
  ) {
    this.name = connection.target.name;
  }

  async read(path: string): Promise<Buffer | undefined> {
    const here = this.#here(path);
    if (here) return here.host.read(here.path);
    const found = await this.#ask(scripts.READ, path);
    return found === undefined ? undefined : Buffer.from(found, 'base64');
  }

  async stat(path: string): Promise<FileStat | undefined> {
    const here = this.#here(path);
    if (here) return here.host.stat(here.path);
    const found = await this.#ask(scripts.STAT, path);
    return found === undefined ? undefined : scripts.parseStat(found);
  }

  async list(path: string): Promise<readonly string[] | undefined> {
    const found = await this.#ask(scripts.LIST, path);
    return found
      ?.split('\0')
      .filter(name => name !== '')
      .sort();
  }

  query(command: Command, options: { readonly timeoutMs?: number } = {}): Promise<CommandResult> {
    const timeoutMs = options.timeoutMs ?? QUERY_MS;
    return this.connection.run(limited(command, timeoutMs), { timeoutMs, run: this.options.run });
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
    // Read the files first: the connection takes one of the few ssh sessions, and reading needs one, too.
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
    // The content may be secret, and may not be text.
    const input = new Secret(content.toString('base64'));
    await this.#change(path, scripts.WRITE, [octal(mode), random(), String(content.length)], input);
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
    return this.connection.run(outliving(limited(command, options.timeoutMs)), {
      ...options,
      run: this.options.run,
      outlive: true,
    });
  }

  #here(path: string): { readonly host: HostReader; readonly path: string } | undefined {
    const { here } = this.options;
    const found = here?.files.get(path);
    return here === undefined || found === undefined ? undefined : { host: here.host, path: found };
  }

  /** Before the first change of a run, waits for the programs of an interrupted one there, because two runs would conflict. */
  #settle(): Promise<void> {
    const { run } = this.options;
    if (run === undefined) return Promise.resolve();
    const last = `${PATIENCE_MS / 1000}`;
    this.#settled ??= this.query(script(scripts.SETTLE, RUN_VARIABLE, run, last), { timeoutMs: SETTLE_MS })
      .then(({ code, stdout }) => {
        if (code === 0) return;
        throw new Failure({
          code: 'ssh-busy',
          message: `${this.name} is still running programs of an interrupted run.`,
          hint: `Check them (on ${this.name}: ps -ef), wait until they finish or stop them, then retry.`,
          seen: stdout.split('\n').filter(line => line !== ''),
        });
      })
      .catch((error: unknown) => {
        this.#settled = undefined;
        throw error;
      });
    return this.#settled;
  }

  /** The output of a script; undefined if it reports that the path does not exist. */
  async #ask(text: string, path: string): Promise<string | undefined> {
    const result = await this.query(script(text, path), { timeoutMs: FILE_MS });
    if (result.code === scripts.ABSENT) return undefined;
    if (result.code !== 0) throw scripts.fileError(this.name, path, 'read', result);
    return result.stdout;
  }

  async #change(path: string, text: string, words: readonly string[], input?: Secret): Promise<void> {
    await this.#settle();
    const command = { ...script(text, path, ...words), ...(input && { input }) };
    const result = await this.connection.run(limited(command, FILE_MS), {
      timeoutMs: FILE_MS,
      run: this.options.run,
      outlive: true,
    });
    if (result.code !== 0) throw scripts.fileError(this.name, path, 'write', result);
  }
}

function random(): string {
  return randomBytes(6).toString('hex');
}
