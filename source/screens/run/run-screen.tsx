import { Box } from 'ink';
import type { ReactNode } from 'react';
import { duration } from '../../engine/format';
import { MASTERS_STAGE, type RunState, type StageState, type Wait } from '../../engine/view/run-types';
import { currentStage } from '../../engine/view/stage';
import { useWidth } from '../components/display';
import { Frame } from '../components/frame';
import { Column, FILL, Indent, Labelled, Rule, useBorder } from '../components/layout';
import { MemberPane } from '../components/member-pane';
import { StagePane } from '../components/stage-pane';
import { Gap, Line, Paragraph } from '../components/text';
import type { ScreenProps, Shown } from '../state';
import { hostsAtWork, HostsPane } from './hosts-pane';
import { runKeys } from './keys';
import { MastersPane } from './masters-pane';
import { StageList } from './stage-list';
import { elapsedText, runTitle } from './text';
import { Waits } from './waits';

/** A run: its stages with the selected one beside them, the members of etcd, and what it waits for. */
export function RunScreen({ state, screen }: ScreenProps<'run'>): ReactNode {
  const { run, now } = state;
  return (
    <Frame title={runTitle(state)} note={elapsedText(run, now)} keys={runKeys({ state, screen })}>
      <Box {...FILL}>
        {run.stages.length === 0 ? (
          <BeforeStart wait={run.before} now={now} />
        ) : (
          <Stages state={state} screen={screen} />
        )}
      </Box>
      <Rule />
      <MemberPane members={run.members} trips={run.trips} />
      <Rule />
      <Waits state={state} />
    </Frame>
  );
}

/** The line between the list and the pane, with a blank on each side. */
const DIVIDER = 3;

function Stages({ state: { run, now }, screen }: Shown<'run'>): ReactNode {
  const width = useWidth();
  const listWidth = width >= 110 ? 46 : 34;
  const chosen = screen.stage ?? currentStage(run);
  return (
    <Box flexGrow={1} flexBasis={0}>
      <Column width={listWidth}>
        <StageList run={run} chosen={chosen} stepsOpen={screen.stepsOpen} now={now} />
      </Column>
      <Box marginLeft={1} paddingLeft={1} {...useBorder('left')}>
        <Column width={width - listWidth - DIVIDER}>
          <Pane run={run} stage={run.stages[chosen]} follows={screen.stage === undefined} />
        </Column>
      </Box>
    </Box>
  );
}

interface PaneProps {
  readonly run: RunState;
  readonly stage: StageState | undefined;
  /** The user has not selected a stage. */
  readonly follows: boolean;
}

/** What is shown beside the stages. */
export function Pane({ run, stage, follows }: PaneProps): ReactNode {
  const hosts = follows ? hostsAtWork(run) : [];
  if (hosts.length > 1) return <HostsPane hosts={hosts} />;
  if (stage?.id === MASTERS_STAGE && run.masters.length > 0) return <MastersPane run={run} stage={stage} />;
  return <StagePane stage={stage} />;
}

const WHY =
  'An earlier run was killed or interrupted while programs that it had started were running. The installer lets them finish, because stopping them would leave more to repair, and stops those that take too long. Then this run starts and does the rest. You do not have to do anything.';

/** A run before its stages are known: what it waits for, and why. */
function BeforeStart({ wait, now }: { readonly wait: Wait | undefined; readonly now: number }): ReactNode {
  return (
    <Indent right={1}>
      {wait === undefined ? (
        <Line>Checking once more before the first change. Hosts that are off delay this.</Line>
      ) : (
        <Labelled label="●" tone="accent" width={2}>
          <Line bold>
            Before the run starts: waiting for {duration(Math.max(0, now - wait.since))}, at most{' '}
            {duration(wait.timeoutMs)}, until
          </Line>
          <Paragraph>{wait.title}</Paragraph>
          <Gap />
          <Paragraph>{WHY}</Paragraph>
        </Labelled>
      )}
    </Indent>
  );
}
