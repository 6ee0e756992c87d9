import { check, notChecked, orOk, refusing, type Check, type Finding, type Findings } from '../engine/check';
import { failureIn } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { flattened } from '../engine/nested';
import { unwitnessed } from '../hosts/witness';
import type { Loaded, RawInputs } from '../inputs/load';
import type { Settings } from '../inputs/settings';
import type { Arguments, Declaration, Examination, Reached, Recipe, Work } from '../installer';
import { DESTROYS, judgeLoss, lacksConsent, lossRefusal, needsConsent } from './consent';

/** A check that reads nothing itself: its findings follow from the command's examination of the cluster. */
export interface StateCheck<State> {
  readonly id: string;
  readonly title: string;
  findings(state: State): Findings;
}

/** A command that starts a run. `Request` is what the operator asks for, and `State` is what the command finds. */
export type RecipeDefinition<Request, State> = Parts<Request, State> &
  (Harmless | Destructive<Request, State>);

type DestructiveCommand = keyof typeof DESTROYS;

interface Harmless {
  readonly command: Exclude<Declaration['command'], DestructiveCommand>;
  readonly destroys: 'nothing';
}

interface Destructive<Request, State> {
  readonly command: DestructiveCommand;
  /** False if no plan for this request has a loss. The checks then need no examination for it. */
  mayDestroy?(request: Request): boolean;
  /** What the plan for this state gives up: a `loss` for each thing, or `notChecked`. A pure function. */
  losses(state: State): Findings;
}

interface Parts<Request, State> extends Pick<Recipe, 'runsOn' | 'changes' | 'registry' | 'repairsMembers'> {
  /** The only part of a command that sees the command line. */
  request(args: Arguments): Request;
  /** Creates the settings, if they do not come from the site's files and flags alone; `inputs` has those values. */
  settings?(host: HostReader, request: Request, inputs: RawInputs): Loaded | Promise<Loaded>;
  /** Reads all that the plan depends on. */
  examine(settings: Settings, host: HostReader, request: Request, others: Reached): Promise<State>;
  /** A `Check` reads a host itself, for what the plan does not depend on. */
  checks(settings: Settings, request: Request, others: Reached): readonly (Check | StateCheck<State>)[];
  /** A pure function. */
  plan(state: State): Work;
}

/** Hides the types of the request and the state. The checks and the plan that share an `Examination` examine the cluster once. */
export function recipe<Request, State>(definition: RecipeDefinition<Request, State>): Recipe {
  const { command, runsOn, changes, registry, repairsMembers } = definition;
  const destructive = 'losses' in definition ? definition : undefined;
  const destroys: Declaration['destroys'] = destructive ? DESTROYS[destructive.command] : 'nothing';
  const load = definition.settings?.bind(definition);
  const examine = (
    settings: Settings,
    host: HostReader,
    args: Arguments,
    shared: Examination,
    others: Reached,
  ) =>
    (shared.state ??= definition.examine(settings, host, definition.request(args), others)) as Promise<State>;
  return {
    ...{ command, runsOn, changes, destroys },
    ...(registry && { registry }),
    ...(repairsMembers && { repairsMembers }),
    ...(load && { settings: (host, args, inputs) => load(host, definition.request(args), inputs) }),
    checks: (settings, others, args, shared = {}) => {
      const request = definition.request(args);
      // A command's examination judges a missing answer itself.
      const state = (host: HostReader) => examine(settings, unwitnessed(host), args, shared, others);
      const own = definition
        .checks(settings, request, others)
        .map(one =>
          'run' in one ? one : check(one.id, one.title, async host => one.findings(await state(host))),
        );
      const judged = own.map(one => judgingLosses(one, args));
      if (destructive === undefined || destructive.mayDestroy?.(request) === false) return judged;
      return [...judged, lossCheck(args, async host => destructive.losses(await state(host)))];
    },
    work: async (settings, host, args, shared = {}, others = new Map()) => {
      const state = await examine(settings, host, args, shared, others);
      const work = definition.plan(state);
      if (destructive === undefined || work.refused !== undefined) return work;
      return withConsent(work, destructive.losses(state), args);
    },
  };
}

/** A run examines afresh, and may find a loss that the checks did not. A plan without the checks' screen names the losses itself. */
function withConsent(work: Work, findings: Findings, args: Arguments): Work {
  const losses = flattened(findings).filter(needsConsent);
  if (losses.length === 0) return work;
  if (lacksConsent(args)) return { stages: [], refused: lossRefusal(losses) };
  if (args.planOnly !== true) return work;
  return { ...work, notes: [...(work.notes ?? []), ...losses.map(({ message }) => `Data loss: ${message}`)] };
}

/** Any check may find a loss that the plan does not depend on, such as a setting that is not carried over. */
function judgingLosses(one: Check, args: Arguments): Check {
  const judged = (found: Finding): Finding => (found.code === 'data-loss' ? judgeLoss(found, args) : found);
  return { ...one, run: async host => (await one.run(host)).map(judged) };
}

function lossCheck(args: Arguments, losses: (host: HostReader) => Promise<Findings>): Check {
  const run = (host: HostReader) =>
    losses(host).then(
      found => orOk(found, 'no data is given up').map(one => judgeLoss(one, args)),
      (error: unknown) => unexamined(error, args),
    );
  // Last, because the examination may open the same snapshot as another check.
  return { ...check('losses', 'Data that is given up', run), isLast: true };
}

/** The flag is not advised here: with it, the run examines again, and fails for the same cause. */
function unexamined(error: unknown, args: Arguments): Findings {
  const report = failureIn(error)?.report;
  if (report === undefined) throw error;
  if (lacksConsent(args)) return refusing(report);
  const cause = `the cluster could not be examined: ${report.message}`;
  return judgeLoss(notChecked('what the run gives up', cause, report.hint ?? ''), args);
}
