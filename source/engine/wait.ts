import { matches, unmetOf } from './condition';
import type { ChangeContext, Changes, Condition, NextAnswer, PerformableChange, Retry } from './change';
import { Failure } from './failure';
import type { HostReader } from './host';
import { systemClock, type Clock } from './watch';
import { seconds } from './format';

/** Thrown if a wait was stopped before its condition was met or its time ran out; not a failure. */
export class Stopped extends Error {
  override readonly name = 'Stopped';
}

export interface WaitOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly clock?: Clock;
  /** Called whenever the last error changes, and at least every five seconds. */
  readonly onProgress: (elapsedMs: number, lastError: string) => void;
}

/**
 * The growing pauses between checks. A request over an open connection costs almost nothing, but a program such as kubectl
 * takes a third of a second of CPU time from the programs that are starting.
 */
const PAUSES = {
  request: { first: 250, more: 50, longest: 1000 },
  command: { first: 1500, more: 100, longest: 2500 },
} as const;
/** The nodes or pods of a large cluster are megabytes, and change all the time: the pause grows with the answer. */
const LONG_ANSWERS = { charactersPerMs: 200, longest: 20_000 } as const;
const LEAST_ANSWER_MS = 1000;
const PROGRESS_MS = 5000;
/** The timeout of one check; a slower one counts as unanswered. */
const ANSWER_MS = 10_000;
/** The number of different errors in a timeout's report. */
const SHOWN_ERRORS = 5;

/** Checks a condition repeatedly until it is met; returns the elapsed milliseconds. */
export async function waitUntil(
  host: HostReader,
  condition: Condition,
  options: WaitOptions,
): Promise<number> {
  const clock = options.clock ?? systemClock;
  const began = clock.elapsed();
  const errors = new Map<string, number>();
  let last = 'no answer yet';
  let reportedAt = -Infinity;
  const tell = () => {
    reportedAt = clock.elapsed();
    options.onProgress(reportedAt - began, last);
  };
  const tellOn = () => {
    if (clock.elapsed() - reportedAt >= PROGRESS_MS) tell();
  };
  for (let asked = 1; ; asked += 1) {
    const left = options.timeoutMs - (clock.elapsed() - began);
    const answer = unmetOf(host, condition, Math.max(LEAST_ANSWER_MS, Math.min(left, ANSWER_MS)));
    const unmet = await withProgress(answer, options.signal, clock, tellOn);
    if (unmet === undefined) return clock.elapsed() - began;
    const { error } = unmet;
    // The latest entry of the map comes last.
    const seen = (errors.get(error) ?? 0) + 1;
    errors.delete(error);
    errors.set(error, seen);
    const isNew = error !== last;
    last = error;
    if (isNew || clock.elapsed() - reportedAt >= PROGRESS_MS) tell();
    const { first, more, longest } = PAUSES[unmet.kind];
    const reading = Math.min((unmet.length ?? 0) / LONG_ANSWERS.charactersPerMs, LONG_ANSWERS.longest);
    const least = Math.max(first, Math.round(reading));
    const pause = Math.max(least, Math.min(first + more * asked, longest));
    const remaining = options.timeoutMs - (clock.elapsed() - began);
    if (remaining <= 0) throw timedOut(condition, options.timeoutMs, errors);
    const rest = (ms: number) => {
      const over = clock.sleep(Math.min(ms, remaining), options.signal);
      return ms > longest ? withProgress(over, options.signal, clock, tellOn) : over;
    };
    if (unmet.next === undefined) await rest(pause);
    else {
      // The minimum interval for a server that reports one change after the other.
      await rest(least);
      const news = changed(host, unmet.next, remaining - least);
      if (!(await withProgress(news, options.signal, clock, tellOn))) await rest(pause - least);
    }
    if (options.signal.aborted) throw new Stopped();
  }
}

/** Whether the answer reports a change. */
async function changed(host: HostReader, next: NextAnswer, remainingMs: number): Promise<boolean> {
  const { request } = next;
  const timeoutMs = Math.min(request.timeoutMs ?? ANSWER_MS, Math.max(LEAST_ANSWER_MS, remainingMs));
  const outcome = await host.request({ ...request, timeoutMs });
  return 'status' in outcome && outcome.status === 200 && matches(next.matches, outcome.body);
}

/** Waits for the answer, and calls `tick` every second; stops immediately on request. */
async function withProgress<Value>(
  answer: Promise<Value>,
  signal: AbortSignal,
  clock: Clock,
  tick: () => void,
): Promise<Value> {
  const pause = new AbortController();
  const stop = () => pause.abort();
  signal.addEventListener('abort', stop);
  const settled = answer.then(value => ({ value }));
  settled.catch(() => undefined);
  try {
    for (;;) {
      if (signal.aborted) throw new Stopped();
      const won = await Promise.race([settled, clock.sleep(1000, pause.signal)]);
      if (won) return won.value;
      tick();
    }
  } finally {
    pause.abort();
    signal.removeEventListener('abort', stop);
  }
}

function timedOut(condition: Condition, timeoutMs: number, errors: ReadonlyMap<string, number>): Failure {
  return new Failure({
    code: 'timed-out',
    message: `Timed out after ${Math.round(timeoutMs / 1000)} s, waiting until ${condition.title}.`,
    hint: 'The last answers below show what is missing. Fix it, then try again.',
    seen: [...errors]
      .slice(-SHOWN_ERRORS)
      .map(([error, times]) => `${error} (${times === 1 ? 'once' : `${times} times`})`),
  });
}

const PAUSE_MS = 1000;

/**
 * Repeats a change every second while it fails with matching output; after the timeout, throws the last refusal.
 * Repeated errors go only to the log, and an event every five seconds says that it is still being tried.
 */
export async function performWithRetry(
  change: PerformableChange,
  retry: Retry,
  { changes, clock, halt }: { readonly changes: Changes; readonly clock: Clock; readonly halt: AbortSignal },
  context: ChangeContext,
): Promise<void> {
  const began = clock.elapsed();
  const refused = new RegExp(retry.while);
  const shown = new Set<string>();
  let reportedAt = began;
  for (;;) {
    const lines: string[] = [];
    const output: ChangeContext['output'] = (stream, line) => {
      lines.push(line);
      const repeated = shown.has(line);
      shown.add(line);
      if (repeated) context.note(`${stream === 'stderr' ? '! ' : '| '}${line}`);
      else context.output(stream, line);
    };
    try {
      await changes.perform(change, { ...context, output });
      return;
    } catch (error) {
      const elapsed = clock.elapsed() - began;
      const late = elapsed + PAUSE_MS > retry.withinMs;
      if (late || !(error instanceof Failure) || !refused.test(lines.join('\n'))) throw error;
      if (clock.elapsed() - reportedAt >= PROGRESS_MS) {
        reportedAt = clock.elapsed();
        context.output(
          'stderr',
          `still refused after ${seconds(elapsed)}, with retries for ${seconds(retry.withinMs)}`,
        );
      }
    }
    await clock.sleep(PAUSE_MS, halt);
    if (halt.aborted) throw new Stopped();
  }
}
