import { Box } from 'ink';
import { type ReactNode, useCallback, useSyncExternalStore } from 'react';
import { DisplayContext } from './components/display';
import { FocusContext, Keyboard } from './components/keyboard';
import { Column } from './components/layout';
import { Paragraph } from './components/text';
import { FailureScreen } from './failure/failure-screen';
import { HealthScreen } from './health/health-screen';
import { LoadingScreen } from './loading-screen';
import { ListingScreen } from './menu/listing-screen';
import { MenuScreen } from './menu/menu-screen';
import { OverlayScreen } from './overlay/overlay-screen';
import { QuestionScreen } from './overlay/question-screen';
import { PlanScreen } from './plan/plan-screen';
import { PreflightScreen } from './preflight/preflight-screen';
import { RecoveryScreen } from './recovery/recovery-screen';
import { SEEKING } from './replay/keys';
import { ReplayChrome } from './replay/replay-chrome';
import { RestoreScreen } from './restore/restore-screen';
import { RunScreen } from './run/run-screen';
import type { ShownSession } from './session/session';
import { SshScreen } from './ssh/ssh-screen';
import { isTooSmall, type Props, SMALLEST } from './state';
import { SummaryScreen } from './summary/summary-screen';
import type { Key } from './terminal/decode-keys';
import { WizardScreen } from './wizard/wizard-screen';

interface AppProps {
  readonly session: ShownSession;
  readonly colour: boolean;
  readonly ascii: boolean;
}

/** Shows the state of a session, and sends it the keys. */
export function App({ session, colour, ascii }: AppProps): ReactNode {
  const state = useSyncExternalStore(session.subscribe, session.getState);
  const { dispatch } = session;
  const onKey = useCallback((key: Key) => dispatch({ type: 'key', key }), [dispatch]);
  const cover = coverOf({ state, dispatch });
  const isReplayShown = state.replay !== undefined && cover === undefined;
  return (
    <DisplayContext.Provider value={{ ...state.size, colour, ascii }}>
      <Keyboard onKey={onKey} reserved={isReplayShown ? SEEKING : undefined}>
        <ReplayChrome replay={state.replay} isCovered={cover !== undefined}>
          {cover}
          {/* A covered screen stays mounted, so that it keeps its scroll position. */}
          <FocusContext.Provider value={cover === undefined}>
            <Box display={cover === undefined ? 'flex' : 'none'}>
              {!isTooSmall(state) && <Screen state={state} dispatch={dispatch} />}
            </Box>
          </FocusContext.Provider>
        </ReplayChrome>
      </Keyboard>
    </DisplayContext.Provider>
  );
}

/** What is shown instead of the screen. A question of the engine covers everything except the question whether to stop. */
function coverOf(props: Props): ReactNode | undefined {
  const { overlay, screen, run } = props.state;
  if (isTooSmall(props.state)) return <TooSmall {...props} />;
  const asksToStop = overlay?.kind === 'stop';
  if (run.question !== undefined && !asksToStop) return <QuestionScreen {...props} question={run.question} />;
  // The screen of a run asks that itself.
  if (overlay === undefined || (asksToStop && screen.kind === 'run')) return undefined;
  return <OverlayScreen key={overlay.kind} {...props} overlay={overlay} />;
}

function Screen(props: Props): ReactNode {
  const { screen } = props.state;
  switch (screen.kind) {
    case 'wizard':
      return <WizardScreen {...props} screen={screen} />;
    case 'menu':
      return <MenuScreen {...props} screen={screen} />;
    case 'listing':
      return <ListingScreen {...props} screen={screen} />;
    case 'health':
      return <HealthScreen {...props} screen={screen} />;
    case 'recovery':
      return <RecoveryScreen {...props} screen={screen} />;
    case 'restore':
      return <RestoreScreen {...props} screen={screen} />;
    case 'loading':
      return <LoadingScreen {...props} screen={screen} />;
    case 'preflight':
      return <PreflightScreen {...props} screen={screen} />;
    case 'ssh':
      return <SshScreen {...props} screen={screen} />;
    case 'plan':
      return <PlanScreen {...props} screen={screen} />;
    case 'run':
      return <RunScreen {...props} screen={screen} />;
    case 'failure':
      return <FailureScreen {...props} screen={screen} />;
    case 'summary':
      return <SummaryScreen {...props} screen={screen} />;
  }
}

function TooSmall({ state: { size, phase } }: Props): ReactNode {
  const meanwhile =
    phase === 'running'
      ? 'The run continues meanwhile; "kube-el7-install status" prints its progress.'
      : 'Ctrl-C quits.';
  return (
    <Column width={Math.max(2, size.columns)}>
      <Paragraph>
        {`This terminal has ${size.columns} columns and ${size.rows} rows. Please make it at least ${SMALLEST.columns} by ${SMALLEST.rows}. ${meanwhile}`}
      </Paragraph>
    </Column>
  );
}
