import { check, orOk, type Check, type Findings } from '../engine/check';
import type { HostReader } from '../engine/host';
import type { Loaded, RawInputs } from '../inputs/load';
import type { Settings } from '../inputs/settings';
import type { Arguments, Asset, Declaration, Examination, Recipe, Work } from '../installer';

/** A check that reads nothing itself: its findings follow from the command's examination of the cluster. */
export interface StateCheck<State> {
  readonly id: string;
  readonly title: string;
  findings(state: State): Findings;
}

/** A command that starts a run. `Request` is what the operator asks for, and `State` is what the command finds. */
export type RecipeDefinition<Request, State> = Parts<Request, State> & (Harmless | Destructive<State>);

interface Harmless {
  readonly destroys: 'nothing';
}

interface Destructive<State> {
  readonly destroys: readonly Asset[];
  /** What the plan for this state gives up: a `loss` for each thing, or `notChecked`. A pure function. */
  losses(state: State): Findings;
}

interface Parts<Request, State> extends Omit<Declaration, 'destroys'>, Pick<Recipe, 'registry'> {
  /** The only part of a command that sees the command line. */
  request(args: Arguments): Request;
  /** Creates the settings, if they do not come from the site's files and flags alone; `inputs` has those values. */
  settings?(host: HostReader, request: Request, inputs: RawInputs): Loaded | Promise<Loaded>;
  /** Reads all that the plan depends on. */
  examine(settings: Settings, host: HostReader, request: Request): Promise<State>;
  /** A `Check` reads a host itself, for what the plan does not depend on. `others` are the hosts that are reached over ssh. */
  checks(
    settings: Settings,
    request: Request,
    others: ReadonlyMap<string, HostReader>,
  ): readonly (Check | StateCheck<State>)[];
  /** A pure function. */
  plan(state: State): Work;
}

/** Hides the types of the request and the state. The checks and the plan that share an `Examination` examine the cluster once. */
export function recipe<Request, State>(definition: RecipeDefinition<Request, State>): Recipe {
  const { command, runsOn, changes, destroys, registry } = definition;
  const load = definition.settings?.bind(definition);
  const examine = (settings: Settings, host: HostReader, args: Arguments, shared: Examination) =>
    (shared.state ??= definition.examine(settings, host, definition.request(args))) as Promise<State>;
  return {
    ...{ command, runsOn, changes, destroys },
    ...(registry && { registry }),
    ...(load && { settings: (host, args, inputs) => load(host, definition.request(args), inputs) }),
    checks: (settings, others, args, shared = {}) =>
      [...definition.checks(settings, definition.request(args), others), ...lossCheck(definition)].map(one =>
        'run' in one
          ? one
          : check(one.id, one.title, async host => one.findings(await examine(settings, host, args, shared))),
      ),
    work: async (settings, host, args, shared = {}) =>
      definition.plan(await examine(settings, host, args, shared)),
  };
}

/** The screens ask about each warning here, also about a loss that could not be checked. */
function lossCheck<State>(definition: Harmless | Destructive<State>): readonly StateCheck<State>[] {
  if (definition.destroys === 'nothing') return [];
  const findings = (state: State): Findings =>
    orOk(definition.losses(state), 'no data is given up').map(one =>
      one.level === 'warning' ? { ...one, confirm: true } : one,
    );
  return [{ id: 'losses', title: 'Data that is given up', findings }];
}
