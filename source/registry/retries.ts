import { setTimeout as delay } from 'node:timers/promises';
import { Refusal, type Answer } from './refusal';

/** Which failures are tried again, and how often. */
export interface RetryPolicy {
  readonly statuses: readonly number[];
  /** Matches the errors of connections; none is tried again without it. */
  readonly errors?: RegExp;
  /** The delay before each further attempt, unless the registry names a longer one. */
  readonly waitsMs: readonly number[];
  /** Is told of each long delay, so that a copy does not seem to hang. */
  readonly notify?: (line: string) => void;
}

/** A check waits briefly for a registry that limits requests, or is restarting. */
export const CHECKS: RetryPolicy = { statuses: [429, 503], waitsMs: [500, 1000, 2000] };

const RESET = /ECONNRESET|EPIPE|socket hang up|socket disconnected|^aborted$/;
const TIMEOUT = /ETIMEDOUT|no answer within/;
const RESTART = /ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|EAI_AGAIN|the proxy answers 50[234]/;

/** For all requests of a copy: tokens, manifests, downloads and uploads. 520 to 524 are Cloudflare's gateway errors. */
export const TRANSFERS: RetryPolicy = {
  statuses: [408, 429, 500, 502, 503, 504, 520, 521, 522, 523, 524],
  errors: new RegExp([RESET, TIMEOUT, RESTART].map(({ source }) => source).join('|')),
  waitsMs: [500, 2000, 5000, 10_000, 20_000],
};

/** For a request that may always fail: the first one to an address, which may be wrong, and HEAD, which some proxies drop. */
export function briefly(policy: RetryPolicy = CHECKS): RetryPolicy {
  return { ...policy, ...(policy.errors && { errors: RESET }), waitsMs: CHECKS.waitsMs };
}

const LONGEST_WAIT_MS = 60_000;
const NOTICED_MS = 5000;

/** The milliseconds to wait before a request is repeated, after `waits` earlier waits (RFC 9110, Retry-After: seconds, or a date); undefined if that takes too long. */
export function waitOf(
  { headers }: Pick<Answer, 'headers'>,
  waits: number,
  { waitsMs }: RetryPolicy = CHECKS,
): number | undefined {
  const backoffMs = waitsMs[waits];
  const after = headers['retry-after'];
  if (backoffMs === undefined || after === undefined) return backoffMs;
  const wait = /^\d+$/.test(after) ? Number(after) * 1000 : Date.parse(after) - Date.now();
  return wait > LONGEST_WAIT_MS ? undefined : Math.max(wait, backoffMs) || backoffMs;
}

/** A failure after which the same transfer may succeed. `headers` are those of the answer, if there was one. */
export class Setback extends Refusal {
  constructor(
    problem: Refusal['problem'],
    readonly headers: Answer['headers'] = {},
  ) {
    super(problem);
  }
}

/** The attempts of one request or transfer. */
export class Retries {
  #waits = 0;
  #timeouts = 0;

  constructor(private readonly policy: RetryPolicy) {}

  /** Waits for the next attempt; false if there is none. A timeout has taken long already, so only one is forgiven. */
  async wait(reason: string, headers: Answer['headers'] = {}): Promise<boolean> {
    if (TIMEOUT.test(reason)) this.#timeouts += 1;
    const wait = waitOf({ headers }, this.#waits, this.policy);
    if (wait === undefined || this.#timeouts > 1) return false;
    this.#waits += 1;
    if (wait >= NOTICED_MS || this.#timeouts > 0)
      this.policy.notify?.(`${reason}; trying again in ${Math.ceil(wait / 1000)} s`);
    await delay(wait);
    return true;
  }

  /** Waits after a Setback, and throws any other error. The last one is thrown as a plain Refusal, so that no outer transfer repeats it all. */
  async after(error: unknown): Promise<void> {
    if (!(error instanceof Setback)) throw error;
    if (!(await this.wait(error.message, error.headers))) throw new Refusal(error.problem);
  }

  /** Runs `act` until it ends without a Setback. */
  async run<Result>(act: () => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await act();
      } catch (error) {
        await this.after(error);
      }
    }
  }
}
