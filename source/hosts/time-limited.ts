import type { HostReader, Command, CommandResult, FileStat, HttpOutcome, HttpRequest } from '../engine/host';
import { systemClock } from '../engine/watch';

/** The error of a request that the overall time limit cut short. It says nothing about the server. */
export const LATE = 'no answer in time';

/** A host that is up answers within milliseconds. */
const REQUEST_MS = 3000;
/** The timeout for slow requests in the retry, such as to a registry that must fetch an image first. */
export const PATIENT_MS = 8000;
/** Extra time for a program, which can take this long to start on a busy host. */
const START_MS = 2000;

/**
 * Limits the time of each request and program, and of all of them together, so that a check ends even if hosts are down.
 * Runs each program once, for everyone who asks: `docker info` takes seconds on a busy host.
 */
export class TimeLimitedHost implements HostReader {
  readonly name: string;
  readonly #until: number;
  readonly #asked = new Map<string, Promise<CommandResult>>();

  constructor(
    readonly host: HostReader,
    limitMs: number,
    /** The upper limit for a request that asks for a longer timeout. */
    private readonly mostMs = REQUEST_MS,
  ) {
    this.name = host.name;
    this.#until = systemClock.elapsed() + limitMs;
  }

  /** The time that is left for all of them. */
  get leftMs(): number {
    return this.#until - systemClock.elapsed();
  }

  read(path: string): Promise<Buffer | undefined> {
    return this.host.read(path);
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.host.stat(path);
  }

  list(path: string): Promise<readonly string[] | undefined> {
    return this.host.list(path);
  }

  query(command: Command, { timeoutMs = Infinity } = {}): Promise<CommandResult> {
    const most = this.mostMs + START_MS;
    const key = JSON.stringify(command);
    const asked =
      this.#asked.get(key) ?? this.host.query(command, { timeoutMs: this.#limit(timeoutMs, most) });
    this.#asked.set(key, asked);
    return asked;
  }

  async request(request: HttpRequest): Promise<HttpOutcome> {
    const wanted = Math.min(request.timeoutMs ?? REQUEST_MS, this.mostMs);
    const timeoutMs = this.#limit(wanted, this.mostMs);
    const outcome = await this.host.request({ ...request, timeoutMs });
    const isLate = timeoutMs < wanted && 'error' in outcome && outcome.error.includes('no answer within');
    return isLate ? { error: LATE } : outcome;
  }

  #limit(wanted: number, most: number): number {
    return Math.max(1, Math.min(wanted, most, this.#until - systemClock.elapsed()));
  }
}
