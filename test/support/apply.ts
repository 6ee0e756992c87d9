import { setImmediate } from 'node:timers/promises';
import { changesOn } from '../../source/changes';
import { applyStep, type ApplyContext } from '../../source/engine/apply';
import { performChange } from '../../source/engine/perform-change';
import type { Change } from '../../source/engine/change';
import { EventStream } from '../../source/engine/events';
import { Failure } from '../../source/engine/failure';
import type { Stage, Step } from '../../source/engine/step';
import { FakeClock } from './fake-clock';
import type { FakeHost } from './fake-host';
import { NoMasks, ReportMasks } from './masks';

/** Called before each change; throws to interrupt the run. */
export type Before = (change: Change, step: Step) => void;

/** All steps but those that prepare a host, in an order that their dependencies allow. */
export function ordered(stages: readonly Stage[]): readonly Step[] {
  const waiting = stages.filter(stage => stage.id !== 'prepare').flatMap(stage => stage.steps);
  const done = new Set(stages.find(stage => stage.id === 'prepare')?.steps.map(step => step.id));
  const order: Step[] = [];
  while (waiting.length > 0) {
    const index = waiting.findIndex(step => step.after.every(id => done.has(id)));
    const [next] = index < 0 ? [] : waiting.splice(index, 1);
    if (next === undefined) throw new Error(`never ready: ${waiting.map(step => step.id).join(', ')}`);
    done.add(next.id);
    order.push(next);
  }
  return order;
}

/**
 * Applies steps through the engine, one after the other, and returns the ids of those that changed something. A condition is checked
 * only once. A failure is thrown without its diagnosis and its rollback, so that the host stays as after a kill.
 */
export async function apply(
  steps: readonly Step[],
  host: FakeHost,
  before: Before = () => undefined,
): Promise<readonly string[]> {
  // For tests that repeat a run many times; see setup.ts.
  await setImmediate();
  const changed: string[] = [];
  for (const step of steps) {
    let due: Change[] = [];
    let interruption: { readonly error: unknown } | undefined;
    const plain: Step = {
      ...{ id: step.id, title: step.title, after: [] },
      probe: reader => step.probe(reader),
      plan: observed => {
        due = [...step.plan(observed)];
        return due.map(change => (change.kind === 'await' ? { ...change, timeoutMs: 0 } : change));
      },
    };
    const outcome = await applyStep(plain, {
      ...contextOn(host),
      mayChange: () => {
        try {
          before(due.shift() as Change, step);
        } catch (error) {
          interruption = { error };
          throw error;
        }
        return Promise.resolve();
      },
    });
    if (interruption !== undefined) throw interruption.error;
    if (outcome.kind === 'failed') throw new Failure(outcome.report);
    if (outcome.kind === 'changed') changed.push(step.id);
  }
  return changed;
}

export function contextOn(host: FakeHost): ApplyContext {
  const redactor = new ReportMasks();
  const clock = new FakeClock();
  return {
    ...{ host, redactor, clock, changes: changesOn(host) },
    stream: new EventStream({ redactor: new NoMasks(), clock }),
    files: { note: () => undefined, journal: { sync: () => Promise.resolve() } },
    halt: new AbortController().signal,
    mayChange: () => Promise.resolve(),
    onFailure: () => undefined,
  };
}

/** The same after the plan of the whole run, which an operator sees first: no step may refuse what an earlier one is yet to change. */
export async function planAndApply(
  ...[steps, host, before]: Parameters<typeof apply>
): Promise<readonly string[]> {
  for (const step of steps) step.plan(await step.probe(host));
  return apply(steps, host, before);
}

/** Makes one change, with the engine's retries. */
export function perform(change: Exclude<Change, { kind: 'await' }>, host: FakeHost): Promise<void> {
  const alone = {
    id: 'alone',
    title: 'One change',
    after: [],
    probe: () => Promise.resolve(),
    plan: () => [],
  };
  return performChange(alone, change, contextOn(host), () => undefined);
}

export interface Moment<Host> {
  readonly host: Host;
  readonly step: string;
  readonly change: Change;
  /** What comes next, for messages. */
  readonly at: string;
}

/** The host as it is before each change of a run: where the run may be killed. */
export async function momentsOf<Host>(
  copy: () => Host,
  run: (before: Before) => Promise<unknown>,
): Promise<readonly Moment<Host>[]> {
  const moments: Moment<Host>[] = [];
  await run((change, { id: step }) => {
    const what = 'title' in change ? change.title : 'path' in change ? change.path : change.kind;
    moments.push({ host: copy(), step, change, at: `${step}: ${what}` });
  });
  return moments;
}
