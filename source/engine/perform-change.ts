import type { Change, ChangeContext, Changes } from './change';
import type { EventStream } from './events';
import { Failure } from './failure';
import type { HostReader } from './host';
import type { Redactor } from './redact';
import type { Step } from './step';
import { performWithRetry, Stopped, waitUntil } from './wait';
import type { Clock } from './watch';

/** What a single change needs of a run. */
export interface PerformContext {
  readonly host: HostReader;
  readonly changes: Changes;
  readonly stream: EventStream;
  readonly redactor: Redactor;
  readonly clock: Clock;
  /** Aborted when nothing else is to be started: the current change is finished, but a wait is stopped. */
  readonly halt: AbortSignal;
  /** Lines about a cause that any wait may have, shown while it still runs; none if there is no such cause. */
  readonly explainWait?: () => Promise<readonly string[]>;
}

const EXPLAIN_MS = 10_000;

/** Looks for a cause in the background, so that the wait is not delayed. A later call returns its lines, once. */
function explaining({ explainWait }: PerformContext): (elapsedMs: number) => readonly string[] {
  const found: string[] = [];
  let next = EXPLAIN_MS;
  return elapsedMs => {
    if (elapsedMs < next) return found.splice(0);
    next = Infinity;
    void explainWait?.()
      .catch(() => [])
      .then(lines => {
        found.push(...lines);
        if (lines.length === 0) next = elapsedMs + Math.min(elapsedMs, 6 * EXPLAIN_MS);
      });
    return [];
  };
}

/** Makes one change, or waits, and emits its progress. `note` writes to the step's log. Throws a Failure, or Stopped. */
export async function performChange(
  step: Step,
  change: Change,
  context: PerformContext,
  note: (line: string) => void,
): Promise<void> {
  const { stream, redactor } = context;
  if (change.kind === 'await') return performWait(step, change, context, note);
  const masks = { stdout: redactor.lines(), stderr: redactor.lines() };
  const into: ChangeContext = {
    output: (from, line) =>
      stream.emit({ type: 'output', step: step.id, stream: from, line: masks[from](line) }),
    note,
    secret: secret => redactor.add(secret),
    step: { id: step.id, title: step.title },
  };
  if ('retry' in change) {
    await performWithRetry(change, change.retry, context, into);
  } else if ('stoppable' in change) {
    await context.changes.perform(change, { ...into, signal: context.halt }).catch((error: unknown) => {
      throw context.halt.aborted ? new Stopped() : error;
    });
  } else {
    await context.changes.perform(change, into);
  }
}

async function performWait(
  step: Step,
  change: Extract<Change, { readonly kind: 'await' }>,
  context: PerformContext,
  note: (line: string) => void,
): Promise<void> {
  const { stream } = context;
  const { condition, timeoutMs } = change;
  const wait = { step: step.id, title: condition.title };
  stream.emit({ type: 'wait-started', ...wait, timeoutMs });
  let noted = '';
  const explanation = explaining(context);
  const ms = await waitUntil(context.host, condition, {
    timeoutMs,
    signal: context.halt,
    clock: context.clock,
    onProgress: (elapsedMs, lastError) => {
      for (const line of explanation(elapsedMs))
        stream.emit({ type: 'output', step: step.id, stream: 'stderr', line });
      stream.emit({ type: 'wait-progress', ...wait, elapsedMs, lastError });
      if (lastError !== noted) note(`not yet: ${lastError}`);
      noted = lastError;
    },
  }).catch((error: unknown) => {
    if (!change.optional || !(error instanceof Failure)) throw error;
    const line = `${error.message} Continuing, although ${noted}.`;
    stream.emit({ type: 'output', step: step.id, stream: 'stderr', line });
    return timeoutMs;
  });
  stream.emit({ type: 'wait-finished', ...wait, ms });
}
