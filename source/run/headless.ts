import { count } from '../engine/format';
import type { Arguments, Installer, Plan } from '../installer';
import type { Finding, Listener } from '../engine/event';
import { EventStream } from '../engine/events';
import { EXIT, EXIT_OF } from '../engine/exit-codes';
import { Redactor } from '../engine/redact';
import { interrupted, type Interruptions } from './interruptions';
import { problemsText } from '../renderers/texts';
import type { Loaded } from '../inputs/load';
import type { Problem, Settings } from '../inputs/settings';

interface Headless extends Interruptions {
  readonly installer: Installer;
  /** Problems with files that the settings would not report. */
  readonly problems: readonly Problem[];
  readonly arguments: Arguments;
  readonly root?: boolean;
  readonly listener: Listener;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
}

/** The settings if nothing is wrong with them or with the files that they come from; otherwise, reports all problems. */
export function validSettings(
  loaded: Loaded,
  problems: readonly Problem[],
  complain: Headless['complain'],
): Settings | undefined {
  // What is not set may be in the file that could not be read.
  const isUnread = problems.some(({ field }) => field === 'variables file');
  const found = ('problems' in loaded ? loaded.problems : []).filter(
    ({ where, value }) => !(isUnread && where === 'default' && value === ''),
  );
  const key = (problem: Problem) => JSON.stringify(problem);
  const known = new Set(found.map(key));
  const all = [...problems.filter(problem => !known.has(key(problem))), ...found];
  if (all.length === 0 && 'settings' in loaded) return loaded.settings;
  complain(problemsText(all));
  return undefined;
}

/** Shows the state of each member before the plan of their repair, because line output has no screen for it. */
async function showDiagnosis({ installer, arguments: args, print, complain }: Headless): Promise<void> {
  if (installer.repairsMembers !== true || args.output !== 'plain') return;
  const found = await installer.examine?.(text => complain(`${text}\n`));
  if (found === undefined) return;
  const { diagnosisLines } = await import('../renderers/diagnosis-text');
  print(`${diagnosisLines(found).join('\n')}\n\n`);
}

/** The fatal findings that would stop the run of a plan. `plan` has no checks, and neither has a user who could not pass them. */
async function obstacles(run: Headless, settings: Settings): Promise<readonly Finding[]> {
  if (run.arguments.command === 'plan' || run.root !== true) return [];
  const found: Finding[] = [];
  await run.installer.preflight(settings, event => {
    if (event.type === 'check-finished')
      found.push(...event.findings.filter(({ level }) => level === 'fatal'));
  });
  return found;
}

function withObstacles(plan: Plan, fatal: readonly Finding[]): Plan {
  const [first] = fatal;
  if (first === undefined) return plan;
  const notes = fatal.map(({ message, fix = '' }) => `Fatal: ${message.replace(/\.$/, '')}. ${fix}`.trim());
  return { ...plan, notes: [...(plan.notes ?? []), ...notes], refused: first.code ?? 'check-fatal' };
}

async function showPlan(run: Headless, settings: Settings): Promise<number> {
  await showDiagnosis(run);
  const made = await run.installer.plan(settings);
  const plan = made.refused === undefined ? withObstacles(made, await obstacles(run, settings)) : made;
  const stream = new EventStream({ redactor: new Redactor() });
  stream.add(run.listener);
  stream.emit({ type: 'plan', ...plan });
  if (plan.refused === undefined) return EXIT.done;
  run.complain('The run would be refused: the notes of the plan say why.\n');
  return EXIT.preflight;
}

/** Everything before the run: the settings if it can start, otherwise the exit code. */
async function prepare(run: Headless): Promise<Settings | number> {
  const settings = validSettings(await run.installer.settings({}), run.problems, run.complain);
  if (settings === undefined) return EXIT.invalid;
  if (run.arguments.planOnly) return showPlan(run, settings);
  const { fatal } = await run.installer.preflight(settings, run.listener);
  if (fatal === 0) return settings;
  run.complain(`${count(fatal, 'fatal finding')} of the preflight checks; nothing was changed.\n`);
  return EXIT.preflight;
}

/** Runs a command without prompts, and returns the exit code. */
export async function runHeadless(run: Headless): Promise<number> {
  // Nothing has changed yet, so nothing has to be finished.
  const ready = await Promise.race([interrupted(run.signal, run.hangUp), prepare(run)]);
  if (ready === 'interrupted') {
    run.complain('Interrupted; nothing was changed.\n');
    return EXIT.interrupted;
  }
  if (typeof ready === 'number') return ready;
  const outcome = await run.installer.run(ready, {
    listener: run.listener,
    ask: question => Promise.resolve(question.otherwise),
    signal: run.signal,
    now: run.now,
    leave: run.hangUp,
  });
  return EXIT_OF[outcome];
}
