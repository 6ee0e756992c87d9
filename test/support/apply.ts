import { expect } from 'vitest';
import { changesOn } from '../../source/changes';
import { isMet } from '../../source/engine/condition';
import type { Change } from '../../source/engine/change';
import { Failure } from '../../source/engine/failure';
import type { Stage, Step } from '../../source/engine/step';
import type { FakeHost } from './fake-host';

/** Called before each change; throws to interrupt the run. */
export type Before = (change: Change, step: Step) => void;

export const silent = { output: () => undefined, note: () => undefined, secret: () => undefined };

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
 * Applies steps as the engine does, one after the other, and returns the ids of those that changed something. Commands with a retry
 * are retried, awaited conditions must hold, and afterwards nothing may be left to do.
 */
export async function apply(
  steps: readonly Step[],
  host: FakeHost,
  before: Before = () => undefined,
): Promise<readonly string[]> {
  const changed: string[] = [];
  for (const step of steps) {
    const changes = step.plan(await step.probe(host));
    if (changes.length > 0) changed.push(step.id);
    for (const change of changes) {
      before(change, step);
      if (change.kind !== 'await') await perform(change, host);
      else {
        const { condition } = change;
        for (const question of condition.kind === 'all' ? condition.of : [condition]) {
          if (await isMet(host, question)) continue;
          const what = [...new Set([condition.title, question.title])].join(': ');
          throw new Failure({ code: 'timed-out', message: `${what}, and it did not happen` });
        }
      }
    }
    if (changes.length > 0) expect(step.plan(await step.probe(host)), `${step.id} is verified`).toEqual([]);
  }
  return changed;
}

/** The same after the plan of the whole run, which an operator sees first: no step may refuse what an earlier one is yet to change. */
export async function planAndApply(
  ...[steps, host, before]: Parameters<typeof apply>
): Promise<readonly string[]> {
  for (const step of steps) step.plan(await step.probe(host));
  return apply(steps, host, before);
}

export async function perform(change: Exclude<Change, { kind: 'await' }>, host: FakeHost): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    try {
      await changesOn(host).perform(change, silent);
      return;
    } catch (error) {
      const stdout = error instanceof Failure ? (error.report.seen ?? []).join('\n') : '';
      const again = change.kind === 'run' ? change.retry : undefined;
      if (again === undefined || tries > 20 || !new RegExp(again.while).test(stdout)) throw error;
    }
  }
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
