import { EXIT } from '../engine/exit-codes';
import { EMPTY_RUN, without } from '../engine/view/run-types';
import { listed } from '../engine/format';
import type { Offer, OpenChanges, Opening, NextAction } from './offers';
import { recheck, restoreScreen } from './recovery/refresh';
import {
  RUN_SCREEN,
  uncovered,
  type Action,
  type Next,
  type Screen,
  type ScreensState,
  commandOf,
} from './state';
import { openWizard } from './wizard/answers';

export function openedWith(state: ScreensState, opening: Opening, offers: readonly Offer[]): ScreensState {
  const open: ScreensState = { ...state, offers };
  switch (opening.kind) {
    case 'wizard':
      return open;
    case 'menu':
      return { ...open, screen: { kind: 'menu' }, hostState: opening.hostState };
    case 'recovery':
      return { ...open, screen: { kind: 'recovery' }, command: 'readd-member' };
    case 'plan': {
      const { command } = opening;
      // This command begins with a plan only to abort a restore.
      const aim = command === 'readd-member' && ({ givesUp: true } as const);
      return { ...open, ...aim, screen: { kind: 'loading', nextAction: 'check' }, command };
    }
  }
}

/** The screen for the last diagnosis, if any; `source` is selected if the quorum is lost. */
function diagnosisScreen({ examination }: ScreensState, source?: string): Screen {
  const found = examination?.found;
  return found?.verdict === 'quorum-lost' ? restoreScreen(found, source) : { kind: 'recovery' };
}

/** Resets the state of the previous command. */
function cleared(state: ScreensState): ScreensState {
  const bare = without(without(without(uncovered(state), 'settings'), 'notes'), 'stopping');
  return { ...bare, run: EMPTY_RUN };
}

/** Requests another command's installer, and stores what follows. */
export function openOther(state: ScreensState, changes: OpenChanges, nextAction: NextAction): Next {
  const { command } = changes;
  return [
    { ...cleared(state), screen: { kind: 'loading', nextAction }, command },
    { kind: 'open', changes },
  ];
}

/** Continues with the current installer: reads its settings first. */
export function goOn(state: ScreensState, nextAction: NextAction): Next {
  return [{ ...cleared(state), screen: { kind: 'loading', nextAction } }, { kind: 'load' }];
}

/** The screen before a command; undefined if there is none. */
export function before(state: ScreensState): ScreensState | undefined {
  const { command, hostState, examination, aim } = state;
  if (command === 'readd-member' && examination !== undefined) {
    const chosen = aim !== undefined && 'restored' in aim ? aim.restored.id : undefined;
    return { ...cleared(state), screen: diagnosisScreen(state, chosen) };
  }
  return hostState === undefined ? undefined : { ...cleared(state), screen: { kind: 'menu' } };
}

/** Back to the screen before the checks. */
export function back(state: ScreensState): Next {
  if (state.command === 'install') return [{ ...state, screen: { kind: 'wizard' } }];
  return [before(state) ?? state];
}

export function installed(state: ScreensState, action: Extract<Action, { type: 'installer' }>): Next {
  if (state.screen.kind !== 'loading') return [state];
  switch (state.screen.nextAction) {
    case 'wizard':
      return [{ ...state, screen: { kind: 'wizard' }, wizard: openWizard(action.defaults) }];
    case 'examine':
      return recheck({ ...state, screen: diagnosisScreen(state) });
    default:
      return [state, { kind: 'load' }];
  }
}

/** The settings are available: show the plan, or run the checks first. */
export function loaded(state: ScreensState, { settings }: Extract<Action, { type: 'loaded' }>): Next {
  if (state.screen.kind !== 'loading') return [state];
  const { nextAction } = state.screen;
  const ready: ScreensState = { ...state, settings };
  return nextAction === 'plan' ? toPlan(ready, nextAction) : toChecks(ready, nextAction);
}

/** Starts the checks with the current settings. */
export function toChecks(state: ScreensState, nextAction: NextAction): Next {
  const { settings } = state;
  if (settings === undefined) return [state];
  return [
    { ...uncovered(state), screen: { kind: 'preflight', nextAction }, run: EMPTY_RUN },
    { kind: 'preflight', settings },
  ];
}

/** The checks are done. If the run is already confirmed, it starts, unless a finding is fatal or must be read. */
export function checked(state: ScreensState): Next {
  const { screen, run } = state;
  const agreed = screen.kind === 'preflight' && screen.nextAction === 'run';
  // The user has typed the cluster's name below the loss of a restore.
  const accepted = state.aim !== undefined && 'restored' in state.aim ? ['data-loss'] : [];
  const unread = run.checks.some(({ findings = [] }) =>
    findings.some(({ confirm, code = '' }) => confirm === true && !accepted.includes(code)),
  );
  return agreed && run.preflight?.fatal === 0 && !unread ? starting(state) : [state];
}

/** Requests a new plan, opened at a step if one is given. */
export function toPlan(state: ScreensState, nextAction: NextAction, at?: string): Next {
  const { settings } = state;
  if (settings === undefined) return [state];
  const step = at === undefined ? {} : { at };
  return [
    { ...uncovered(state), screen: { kind: 'plan', nextAction, ...step } },
    { kind: 'plan', settings, ...step },
  ];
}

export function starting(state: ScreensState): Next {
  const { settings } = state;
  if (settings === undefined) return [state];
  return [
    {
      ...without(without(state, 'bundle'), 'stopping'),
      screen: RUN_SCREEN,
      run: EMPTY_RUN,
      phase: 'running',
    },
    { kind: 'run', settings },
  ];
}

const WRITING = 'is being written …';

/** Requests a support bundle, if that is available; only one at a time. */
export function bundled(state: ScreensState): Next {
  if (!state.offers.includes('support-bundle') || state.bundle === WRITING) return [state];
  return [{ ...state, bundle: WRITING }, { kind: 'support-bundle' }];
}

export function commandTitle(state: ScreensState): string {
  const { aim } = state;
  switch (commandOf(state)) {
    case 'install':
      return 'what to install';
    case 'prepare':
      return 'prepare this host';
    case 'undo':
      return 'undo the most recent run';
    case 'reset':
      return 'reset this host';
    case 'certs renew':
      return 'renew certificates';
    case 'certs rotate-ca':
      return 'replace the CAs';
    case 'upgrade':
      return 'upgrade Kubernetes';
    case 'readd-member':
      if (aim !== undefined && 'restored' in aim) return 'restore the cluster';
      return aim === undefined || aim.putBack.length === 0 ? 'recovery' : `replace ${listed(aim.putBack)}`;
    default:
      return commandOf(state);
  }
}

/** The exit code when leaving the current screen. */
export function codeWhenLeft({ screen, run, phase }: ScreensState): number {
  if (screen.kind === 'summary') return EXIT.done;
  if (phase !== 'not-started') return EXIT.failed;
  if (screen.kind === 'loading' && screen.unready !== undefined) return EXIT.invalid;
  return ['preflight', 'ssh'].includes(screen.kind) && (run.preflight?.fatal ?? 0) > 0
    ? EXIT.preflight
    : EXIT.interrupted;
}
