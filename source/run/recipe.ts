import { check, notChecked, orOk, type Check, type Findings } from '../engine/check';
import { failureIn } from '../engine/failure';
import type { HostReader } from '../engine/host';
import type { Loaded, RawInputs } from '../inputs/load';
import type { Settings } from '../inputs/settings';
import type { Arguments, Asset, Declaration, Examination, Reached, Recipe, Work } from '../installer';

/** A check that reads nothing itself: its findings follow from the command's examination of the cluster. */
export interface StateCheck<State> {
  readonly id: string;
  readonly title: string;
  findings(state: State): Findings;
}

/** A command that starts a run. `Request` is what the operator asks for, and `State` is what the command finds. */
export type RecipeDefinition<Request, State> = Parts<Request, State> &
  (Harmless | Destructive<Request, State>);

interface Harmless {
  readonly destroys: 'nothing';
}

interface Destructive<Request, State> {
  readonly destroys: readonly Asset[];
  /** For a command that refuses to destroy anything without a flag: whether the request has it. */
  mayDestroy?(request: Request): boolean;
  /** What the plan for this state gives up: a `loss` for each thing, or `notChecked`. A pure function. */
  losses(state: State): Findings;
}

interface Parts<Request, State> extends Omit<Declaration, 'destroys'>, Pick<Recipe, 'registry'> {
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
  const { command, runsOn, changes, destroys, registry } = definition;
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
    ...(load && { settings: (host, args, inputs) => load(host, definition.request(args), inputs) }),
    checks: (settings, others, args, shared = {}) => {
      const request = definition.request(args);
      const state = (host: HostReader) => examine(settings, host, args, shared, others);
      const own = definition
        .checks(settings, request, others)
        .map(one =>
          'run' in one ? one : check(one.id, one.title, async host => one.findings(await state(host))),
        );
      const isHarmless = definition.destroys === 'nothing' || definition.mayDestroy?.(request) === false;
      return isHarmless ? own : [...own, lossCheck(async host => definition.losses(await state(host)))];
    },
    work: async (settings, host, args, shared = {}, others = new Map()) =>
      definition.plan(await examine(settings, host, args, shared, others)),
  };
}

/** The screens ask about each warning here, also about a loss that could not be checked. */
function lossCheck(losses: (host: HostReader) => Promise<Findings>): Check {
  const run = async (host: HostReader) =>
    orOk(await losses(host).catch(unexamined), 'no data is given up').map(one =>
      one.level === 'warning' ? { ...one, confirm: true as const } : one,
    );
  // Last, because the examination may open the same snapshot as another check.
  return { ...check('losses', 'Data that is given up', run), isLast: true };
}

/** Not fatal: the run examines again, and then fails with its own code. */
function unexamined(error: unknown): Findings {
  const { message, hint = '' } = failureIn(error)?.report ?? {};
  if (message === undefined) throw error;
  return notChecked('what the run gives up', `the cluster could not be examined: ${message}`, hint);
}
