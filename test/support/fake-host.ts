import { posix } from 'node:path';
import type {
  Command,
  CommandResult,
  ExecuteOptions,
  FileStat,
  Host,
  HttpOutcome,
  HttpRequest,
} from '../../source/engine/host';
import { headingOnEl7, newerThanEl7, unknownSettings } from './el7';

/** The result of a scripted command; omitted fields are 0 or empty. */
export type Answer = Partial<CommandResult> | string;

type Matches<Asked> = string | RegExp | ((asked: Asked) => boolean);

/** One call to the host. Commands are written as "file arg arg". */
export interface Call {
  readonly kind:
    | 'read'
    | 'stat'
    | 'list'
    | 'query'
    | 'request'
    | 'write'
    | 'directory'
    | 'link'
    | 'remove'
    | 'execute'
    | 'merge';
  readonly what: string;
}

interface Entry {
  readonly kind: 'file' | 'directory' | 'link';
  readonly content: Buffer;
  readonly mode: number;
}

interface Script<Asked, Answered> {
  readonly matches: Matches<Asked>;
  readonly answer: (asked: Asked, host: FakeHost) => Answered | Promise<Answered>;
}

/** A part of a fake host, from test/fakes. Its constructor scripts the commands and requests that it answers. */
interface Part {
  /** Takes over the state of the same part of another host. Records of calls are not state. */
  take?(other: this): void;
}

/** The scripts with which a run on another master takes and releases a host's lock. */
export const CLAIMS = /^sh -c \numask 077\nmkdir -p "\$1" && cd/;
export const RELEASES = /^sh -c cd "\$1" && for one/;

const CHANGING: readonly Call['kind'][] = ['write', 'directory', 'link', 'remove', 'execute', 'merge'];

/**
 * A stand-in for a host: files in memory, scripted answers, a record of every call.
 * A command or request that no script answers throws an error that names it. Later scripts win over earlier ones.
 * `readlink -- PATH` is answered from the files unless scripted; a sync of files and the host's lock succeed, and `rpm -qa` lists nothing.
 */
export class FakeHost implements Host {
  readonly calls: Call[] = [];
  readonly #entries = new Map<string, Entry>();
  readonly #commands: Script<Command, Answer>[] = [];
  readonly #requests: Script<HttpRequest, HttpOutcome>[] = [];
  readonly #parts: Part[] = [];
  #merge: ((path: string, patch: object) => HttpOutcome | undefined) | undefined;

  /** Files by path: text or bytes (mode 0644), or with a mode of their own. */
  constructor(
    files: Readonly<Record<string, string | Buffer | { content: string | Buffer; mode: number }>> = {},
    readonly name = 'master1',
  ) {
    this.answer(/^sh -c (?:find|for one;) .* conv=fsync |\.syncfs\(|^rpm -qa --qf %\{NVRA\}/);
    this.answer(CLAIMS).answer(RELEASES);
    for (const [path, file] of Object.entries(files)) {
      if (typeof file === 'string' || Buffer.isBuffer(file)) this.put(path, file);
      else this.put(path, file.content, file.mode);
    }
  }

  /** Adds a part. Its public members become members of this host; a name that is taken is an error. */
  use<Kind extends object>(part: Kind): Kind {
    this.#parts.push(part);
    const names = [...Object.keys(part), ...Object.getOwnPropertyNames(Object.getPrototypeOf(part))];
    for (const name of names.filter(one => one !== 'constructor' && one !== 'take')) {
      if (name in this) throw new Error(`the fake host already has a member named ${name}`);
      Object.defineProperty(this, name, {
        get: () => {
          const member: unknown = Reflect.get(part, name);
          return typeof member === 'function' ? member.bind(part) : member;
        },
        set: value => Object.assign(part, { [name]: value }),
      });
    }
    return part;
  }

  /** Takes over the files of another host, and the state of the parts that both have. */
  take(other: FakeHost): this {
    this.#entries.clear();
    for (const part of this.#parts) {
      const same = other.#parts.find(one => one.constructor === part.constructor);
      if (same !== undefined) part.take?.(same);
    }
    return this.adopt(other);
  }

  /** Gives a new host the state of this one. */
  duplicate<Kind extends FakeHost>(blank: Kind): Kind {
    return blank.take(this);
  }

  /** Puts a file there without recording a call. */
  put(path: string, content: string | Buffer, mode = 0o644): this {
    this.#entries.set(path, { kind: 'file', content: Buffer.from(content), mode });
    return this;
  }

  /** Removes a path without recording a call. */
  drop(path: string): this {
    this.#entries.delete(path);
    return this;
  }

  /** Removes a path and all below it, without recording a call. */
  dropTree(path: string): this {
    for (const [one] of this.#tree(path)) this.drop(one);
    return this;
  }

  /** Copies a path and all below it, without recording a call. */
  copyTree(from: string, to: string): this {
    for (const [one, entry] of this.#tree(from)) this.#entries.set(to + one.slice(from.length), entry);
    return this;
  }

  #tree(path: string): readonly (readonly [string, Entry])[] {
    return [...this.#entries].filter(([one]) => one === path || one.startsWith(`${path}/`));
  }

  /** Copies the files of another fake host, without recording a call. */
  adopt(other: FakeHost): this {
    for (const [path, entry] of other.#entries) this.#entries.set(path, entry);
    return this;
  }

  /** Every path with its mode, by path. */
  modes(): readonly (readonly [string, number])[] {
    return [...this.#entries]
      .map(([path, { mode }]) => [path, mode] as const)
      .sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /** A file's text, or undefined if it does not exist. */
  text(path: string): string | undefined {
    return this.#entries.get(path)?.content.toString('utf8');
  }

  /** Scripts queries and executed commands: the full command line, a pattern over it, or a predicate. */
  answer(
    matches: Matches<Command>,
    answer: Answer | ((command: Command, host: FakeHost) => Answer | Promise<Answer>) = {},
  ): this {
    this.#commands.unshift({ matches, answer: typeof answer === 'function' ? answer : () => answer });
    return this;
  }

  /** Scripts requests by URL, a pattern over it, or a predicate. */
  respond(
    matches: Matches<HttpRequest>,
    answer: HttpOutcome | ((request: HttpRequest, host: FakeHost) => HttpOutcome | Promise<HttpOutcome>),
  ): this {
    this.#requests.unshift({ matches, answer: typeof answer === 'function' ? answer : () => answer });
    return this;
  }

  /** Scripts what the API does with a merge patch for the object at a path; without an answer, it accepts it. */
  accept(merge: (path: string, patch: object) => HttpOutcome | undefined): this {
    this.#merge = merge;
    return this;
  }

  /** The calls that may have changed the host. */
  get changes(): readonly Call[] {
    return this.calls.filter(call => CHANGING.includes(call.kind));
  }

  /** The command lines of all executed commands. */
  get executed(): readonly string[] {
    return this.calls.filter(call => call.kind === 'execute').map(call => call.what);
  }

  read(path: string): Promise<Buffer | undefined> {
    this.calls.push({ kind: 'read', what: path });
    const entry = this.#entries.get(path);
    if (entry?.kind === 'link')
      return this.read(posix.resolve(posix.dirname(path), entry.content.toString()));
    if (entry?.kind === 'directory' || (entry === undefined && this.#isParent(path)))
      return Promise.reject(Object.assign(new Error(`EISDIR: ${path}`), { code: 'EISDIR', path }));
    return Promise.resolve(entry?.kind === 'file' ? Buffer.from(entry.content) : undefined);
  }

  /** A directory that exists only because something is in it. */
  #isParent(path: string): boolean {
    return [...this.#entries.keys()].some(other => other.startsWith(`${path}/`));
  }

  stat(path: string): Promise<FileStat | undefined> {
    this.calls.push({ kind: 'stat', what: path });
    const entry = this.#entries.get(path);
    if (entry) return Promise.resolve({ kind: entry.kind, mode: entry.mode, size: entry.content.length });
    return Promise.resolve(this.#isParent(path) ? { kind: 'directory', mode: 0o755, size: 0 } : undefined);
  }

  list(path: string): Promise<readonly string[] | undefined> {
    this.calls.push({ kind: 'list', what: path });
    const entry = this.#entries.get(path);
    if (entry?.kind === 'link')
      return this.list(posix.resolve(posix.dirname(path), entry.content.toString()));
    const prefix = path.endsWith('/') ? path : `${path}/`;
    const names = [...this.#entries.keys()]
      .filter(other => other.startsWith(prefix))
      .map(other => other.slice(prefix.length).split('/')[0] ?? '');
    if (names.length === 0 && this.#entries.get(path)?.kind !== 'directory')
      return Promise.resolve(undefined);
    return Promise.resolve([...new Set(names)].sort());
  }

  query(command: Command): Promise<CommandResult> {
    this.calls.push({ kind: 'query', what: spelled(command) });
    return this.#run(command);
  }

  async request(request: HttpRequest): Promise<HttpOutcome> {
    this.calls.push({ kind: 'request', what: `${request.method ?? 'GET'} ${request.url}` });
    const script = this.#requests.find(one => fits(one.matches, request, request.url));
    if (!script) throw new Error(`the fake host has no answer to the request ${request.url}`);
    return script.answer(request, this);
  }

  write(path: string, content: Buffer, mode: number): Promise<void> {
    this.calls.push({ kind: 'write', what: path });
    this.put(path, content, mode);
    const isUnit = path.includes('/systemd/system/') && !path.endsWith('.env');
    const unknown = isUnit ? unknownSettings(content.toString()) : [];
    return unknown.length === 0
      ? Promise.resolve()
      : Promise.reject(new Error(`EL7's systemd may not know: ${unknown.join('; ')}`));
  }

  makeDirectory(path: string, mode: number): Promise<void> {
    this.calls.push({ kind: 'directory', what: path });
    this.#entries.set(path, { kind: 'directory', content: Buffer.alloc(0), mode });
    return Promise.resolve();
  }

  link(path: string, target: string): Promise<void> {
    this.calls.push({ kind: 'link', what: `${path} -> ${target}` });
    this.#entries.set(path, { kind: 'link', content: Buffer.from(target), mode: 0o777 });
    return Promise.resolve();
  }

  remove(path: string): Promise<void> {
    this.calls.push({ kind: 'remove', what: path });
    this.#entries.delete(path);
    return Promise.resolve();
  }

  merge({ url, body = '' }: HttpRequest): Promise<HttpOutcome> {
    this.calls.push({ kind: 'merge', what: url });
    if (this.#merge === undefined) throw new Error(`the fake host accepts no object at ${url}`);
    const merged = this.#merge(new URL(url).pathname, JSON.parse(body) as object);
    return Promise.resolve(merged ?? { status: 200, headers: {}, body: '{}', roundTripMs: 1 });
  }

  async execute(command: Command, options: ExecuteOptions): Promise<CommandResult> {
    this.calls.push({ kind: 'execute', what: spelled(command) });
    const result = await this.#run(command);
    for (const stream of ['stdout', 'stderr'] as const) {
      for (const line of result[stream].split('\n').filter(text => text !== ''))
        options.onLine?.(stream, line);
    }
    return result;
  }

  async #run(command: Command): Promise<CommandResult> {
    const newer = newerThanEl7(spelled(command));
    if (newer !== undefined) throw new Error(`EL7's programs do not have: ${newer}`);
    // Root's .curlrc may have `insecure`. Only a first argument -q keeps curl from reading it.
    if (/\bcurl -(?!q )/.test(spelled(command))) throw new Error('curl would read .curlrc: begin with -q');
    const script = this.#commands.find(one => fits(one.matches, command, spelled(command)));
    if (!script) {
      const link = command.file === 'readlink' ? this.#entries.get(command.args.at(-1) ?? '') : undefined;
      if (link?.kind === 'link') return { code: 0, stdout: `${link.content.toString()}\n`, stderr: '' };
      throw new Error(`the fake host has no answer to the command: ${spelled(command)}`);
    }
    const answer = await script.answer(command, this);
    const { code = 0, stdout = '', stderr = '' } = typeof answer === 'string' ? { stdout: answer } : answer;
    return { code, stdout: code === 0 ? headingOnEl7(command, stdout) + stdout : stdout, stderr };
  }
}

/** FakeHost, typed with the members of the parts that a subclass gives to `use`. */
export const HostWith = FakeHost as new <Parts>(
  ...args: ConstructorParameters<typeof FakeHost>
) => FakeHost & Omit<Parts, 'take'>;

function spelled(command: Command): string {
  return [command.file, ...command.args].join(' ');
}

function fits<Asked>(matches: Matches<Asked>, asked: Asked, text: string): boolean {
  if (typeof matches === 'string') return matches === text;
  return matches instanceof RegExp ? matches.test(text) : matches(asked);
}
