import { pressedFailure } from './failure/keys';
import { before, codeWhenLeft, goOn } from './flow';
import type { KeyHint } from './components/key-hints';
import { pressedHealth } from './health/keys';
import { highlightedEntry, pressedMenu } from './menu/keys';
import { pressedListing } from './menu/listing';
import { pressedPlan } from './plan/keys';
import { pressedPreflight } from './preflight/keys';
import { pressedRecovery } from './recovery/keys';
import { highlightedSource, pressedRestore } from './restore/keys';
import { pressedRun } from './run/keys';
import { pressedSsh } from './ssh/keys';
import type { Next, ScreensState, ScreenOf, Shown } from './state';
import { pressedSummary } from './summary/keys';
import type { Key } from './terminal/decode-keys';
import { highlightedInWizard, pressedWizard } from './wizard/keys';

/** The key handlers of all screens without an overlay. */
export function pressedScreen(state: ScreensState, key: Key): Next {
  const { screen } = state;
  switch (screen.kind) {
    case 'wizard':
      return pressedWizard(state, key);
    case 'menu':
      return pressedMenu(state, screen, key);
    case 'listing':
      return pressedListing(state, screen, key);
    case 'loading':
      return pressedLoading(state, screen, key);
    case 'recovery':
      return pressedRecovery(state, screen, key);
    case 'restore':
      return pressedRestore(state, screen, key);
    case 'preflight':
      return pressedPreflight(state, screen, key);
    case 'ssh':
      return pressedSsh(state, screen, key);
    case 'plan':
      return pressedPlan(state, screen, key);
    case 'run':
      return pressedRun(state, screen, key);
    case 'failure':
      return pressedFailure(state, screen, key);
    case 'health':
      return pressedHealth(state, key);
    case 'summary':
      return pressedSummary(state, key);
  }
}

/** Moves the mark of the list that is shown. */
export function highlighted(state: ScreensState, index: number): Next {
  const { run, overlay, screen } = state;
  if (run.question !== undefined) return [{ ...state, choice: index }];
  if (overlay?.kind === 'steps') return [{ ...state, overlay: { ...overlay, index } }];
  switch (screen.kind) {
    case 'wizard':
      return highlightedInWizard(state, index);
    case 'menu':
      return highlightedEntry(state, screen, index);
    case 'recovery':
      return [{ ...state, screen: { ...screen, marked: index } }];
    case 'restore':
      return highlightedSource(state, screen, index);
    default:
      return [state];
  }
}

/** Retry: reads the settings again, or requests the installer again. */
function mayRetry({ unready }: ScreenOf<'loading'>): boolean {
  return unready !== undefined && 'problems' in unready;
}

/** The keys while an installer or its settings are being loaded, or after that has failed. */
function pressedLoading(state: ScreensState, screen: ScreenOf<'loading'>, key: Key): Next {
  switch (key) {
    case 'b':
    case 'escape':
      return [before(state) ?? state];
    case 'r':
      return mayRetry(screen) ? goOn(state, screen.nextAction) : [state];
    case 'q':
      return [state, { kind: 'exit', code: codeWhenLeft(state) }];
    default:
      return [state];
  }
}

export function loadingKeys({ state, screen }: Shown<'loading'>): readonly KeyHint[] {
  return [
    ...(mayRetry(screen) ? [['r', 'reload'] as const] : []),
    ...(before(state) === undefined ? [] : [['b', 'back'] as const]),
    ['q', 'quit'],
  ];
}
