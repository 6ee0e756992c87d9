import { Readable } from 'node:stream';
import { DRAIN_MS, drained, STOPPED, TIMED_OUT } from './program';
import { shellLine } from './ssh-line';
import { endSession, randomMark, type Session } from './ssh-session';

type Stream = 'stdout' | 'stderr';
const STREAMS: readonly Stream[] = ['stdout', 'stderr'];

/** What a shell is asked to do. */
export interface Job {
  /** A `program` gets a shell to itself. A `look` is a few lines for the shell, with their arguments; it takes no input, and ends at once. */
  readonly kind: 'program' | 'look';
  /** They may depend on who has logged in. */
  readonly words: (user: string) => readonly string[];
  /** A stream has no known length, so it ends the shell's input. */
  readonly input?: Buffer | (() => Readable) | undefined;
  readonly limitMs: number;
  /** The limit starts again whenever bytes pass, in either direction. */
  readonly limitsSilence: boolean;
  readonly signal?: AbortSignal | undefined;
  readonly output: (stream: Stream, bytes: Buffer) => void;
}

/** The exit code; or the last lines of ssh, if the session has ended first; or that another job has ended the shell before this one began. */
export type JobEnd = number | { readonly lost: string } | 'not-begun';

/**
 * Each job prints its output, then the mark with its exit code, and the mark alone when the shell is free again.
 * A program writes to `forward`, which keeps reading if the connection is lost, so that the program gets no SIGPIPE.
 * A daemon that it has left behind may keep that pipe open: the shell then does not become free, and is replaced.
 */
const FUNCTIONS = `
trap : HUP
say() { echo "$mark$1"; echo "$mark$1" >&2; }
forward() { trap '' HUP; cat || exec cat >/dev/null; }
program() { { { setsid "$@" 3>&-; say $?; } 2>&1 >&3 | forward >&2; } 3>&1 | forward; }
fed() { head -c "$1" | { shift; program "$@"; exec cat >/dev/null; }; }
lines() { eval "shift; $1"; }
look() { lines "$@"; say $?; }
`;

/** An unused session closes after this time. */
const IDLE_MS = 30_000;
const PIECE = 64 * 1024;
const KEPT_STDERR = 2000;

interface Begun {
  readonly job: Job;
  readonly end: (how: JobEnd) => void;
  /** How many of its two marks each stream has had. */
  readonly marks: Record<Stream, number>;
}

/** A bash on another host that performs one job after the other, so that a job costs no session, no sudo and no process on this host. */
export class RemoteShell {
  readonly #mark = randomMark();
  #jobs: readonly Begun[] = [];
  #timer: NodeJS.Timeout | undefined;
  #stderr = '';
  #isOpen = true;

  /** Calls `changed` when it has become free, or has closed. */
  constructor(
    private readonly session: Session,
    private readonly user: string,
    private readonly changed: () => void,
  ) {
    session.stdin.write(`mark=${this.#mark}${FUNCTIONS}\0`);
    for (const stream of STREAMS) this.#follow(stream);
    session.stderr.on('data', (text: string) => (this.#stderr = (this.#stderr + text).slice(-KEPT_STDERR)));
    session.once('exit', () => {
      this.#isOpen = false;
      void drained(session).then(() => this.close());
    });
    this.#limit();
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** The kind of its jobs; undefined while it is free. */
  get doing(): Job['kind'] | undefined {
    return this.#jobs[0]?.job.kind;
  }

  /** Sends the job at once, so that looks that are asked together take one round trip. */
  begin(job: Job, end: (how: JobEnd) => void): void {
    const { kind, input, signal } = job;
    const line = shellLine(job.words(this.user));
    const stop = (): void => this.#abandon(STOPPED);
    signal?.addEventListener('abort', stop);
    const ended = (how: JobEnd): void => {
      signal?.removeEventListener('abort', stop);
      end(how);
    };
    this.#jobs = [...this.#jobs, { job, end: ended, marks: { stdout: 0, stderr: 0 } }];
    if (this.#jobs.length === 1) this.#limit();
    const { stdin } = this.session;
    if (input === undefined) return void stdin.write(`${kind} ${line} </dev/null; say\0`);
    const isStream = !Buffer.isBuffer(input);
    stdin.write(isStream ? `${kind} ${line}; exit\0` : `fed ${input.length} ${line}; say\0`);
    const source = isStream ? input() : Readable.from(piecesOf(input));
    source.on('data', () => this.#progress()).pipe(stdin, { end: isStream });
    if (isStream) stdin.once('close', () => source.destroy());
  }

  /** Jobs that have not ended are lost. */
  close(): void {
    this.#closeWith({ lost: this.#stderr });
  }

  #closeWith(how: JobEnd): void {
    const jobs = this.#jobs;
    this.#jobs = [];
    this.#isOpen = false;
    clearTimeout(this.#timer);
    endSession(this.session);
    for (const { end } of jobs) end(how);
    this.changed();
  }

  /** Nothing interrupts a shell that is busy, so it is given up. */
  #abandon(code: number): void {
    this.#jobs[0]?.end(code);
    this.#closeWith('not-begun');
  }

  #limit(ms = this.#jobs[0]?.job.limitMs ?? IDLE_MS): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#abandon(TIMED_OUT), ms);
  }

  #progress(): void {
    if (this.#jobs[0]?.job.limitsSilence === true) this.#timer?.refresh();
  }

  /** Passes on whole lines, because a mark ends with its line. Progress bars end theirs with a carriage return. */
  #follow(stream: Stream): void {
    const marks = new RegExp(`${this.#mark}(\\d*)\\n`);
    let rest = '';
    this.session[stream].on('data', (text: string) => {
      this.#progress();
      const cut = Math.max(text.lastIndexOf('\n'), text.lastIndexOf('\r')) + 1;
      if (cut === 0) return void (rest += text);
      const parts = (rest + text.slice(0, cut)).split(marks);
      rest = text.slice(cut);
      for (const [at, part] of parts.entries()) {
        const begun = this.#jobs.find(one => one.marks[stream] < 2);
        if (begun !== undefined && at % 2 === 1) this.#marked(begun, stream, part);
        else if (begun?.marks[stream] === 0) begun.job.output(stream, Buffer.from(part, 'latin1'));
      }
    });
  }

  #marked({ marks, end }: Begun, stream: Stream, code: string): void {
    marks[stream] += 1;
    if (marks[stream] > Math.min(marks.stdout, marks.stderr)) return;
    if (marks[stream] === 1) {
      this.#limit(DRAIN_MS);
      end(Number(code));
      return;
    }
    this.#jobs = this.#jobs.slice(1);
    this.#limit();
    this.changed();
  }
}

function* piecesOf(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += PIECE) yield bytes.subarray(at, at + PIECE);
}
