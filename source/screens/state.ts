import type { Diagnosis, RestoreSource } from '../cluster/diagnosis';
import type { Event, Question, RunName } from '../engine/event';
import type { FailureReport } from '../engine/failure';
import { EMPTY_RUN, type RunState, without } from '../engine/view/run-types';
import type { Problem, Settings } from '../inputs/settings';
import type { Outcome, Plan, SavedAnswers, SshAnswer, SshQuestion } from '../installer';
import type { RegistryStatus } from '../registry/presence';
import type { TypedText } from './typing';
import type {
  EntryId,
  Health,
  Listed,
  Offer,
  NextAction,
  OpenChanges,
  Printed,
  Prompted,
  ScreensCommand,
  HostState,
  Titles,
} from './offers';
import type { PlanState } from './plan/tree';
import type { Key } from './terminal/decode-keys';
import type { Size } from './terminal/painter';
import { openWizard, type FullAnswers, type WizardState } from './wizard/answers';

/** An overlay, which handles the keys. */
export type Overlay =
  | { readonly kind: 'help' }
  /** The complete output. */
  | { readonly kind: 'log' }
  /** `details` has the summary's certificates and notes. */
  | { readonly kind: 'values' | 'notes' | 'details' | 'join' }
  /** After Ctrl-C during a run: detach, stop, or neither. */
  | { readonly kind: 'stop' }
  /** Which earlier step to go back to. */
  | { readonly kind: 'steps'; readonly index: number };

/** The state of the etcd check. Times in ms since 1970. */
export interface Examination {
  /** The start of the current check; absent if none is running. */
  readonly asking?: number;
  /** What the first check is reading, after it has found the quorum lost. */
  readonly progress?: string;
  readonly found?: Diagnosis;
  readonly at?: number;
  /** This host is not a master, so it cannot check etcd. */
  readonly none?: true;
  readonly failed?: string;
  /** The result of the last key. */
  readonly notice?: string;
}

/** The selection and the input on the screen of a lost quorum. */
export interface RestoreChoice {
  /** The id of the selected source. */
  readonly source: string;
  /** The cluster's name is being typed; otherwise a source is being selected. */
  readonly typing: boolean;
  readonly name: TypedText;
  /** The result of the last key. */
  readonly notice?: string;
}

/** The operands that are typed in the menu, with the problems of the last attempt. */
export interface Prompt {
  readonly id: Prompted;
  readonly field: TypedText;
  /** Present once the cluster has turned out to need one; it then gets the keys. */
  readonly vip?: TypedText;
  readonly problems?: readonly Problem[];
}

/** What has become of the offer to save the wizard's answers. */
export type Saving =
  SavedAnswers | { readonly kind: 'writing' } | { readonly kind: 'failed'; readonly reason: string };

/** The screens, each with the state that exists only while it is shown. */
export type Screen =
  | { readonly kind: 'wizard' }
  | {
      readonly kind: 'menu';
      /** The entry that the user moved to, and the entries that were shown so far. */
      readonly mark?: EntryId;
      readonly order?: readonly EntryId[];
      /** The second page. */
      readonly more?: boolean;
      readonly prompt?: Prompt;
      /** The result of the last key. */
      readonly notice?: string;
    }
  /** Without lines while the command runs. */
  | {
      readonly kind: 'listing';
      readonly command: Listed;
      readonly lines?: readonly string[];
    }
  /** `marked` is the choice that the user moved to. */
  | { readonly kind: 'recovery'; readonly marked?: number }
  /** Absent if there is no source for a restore. */
  | { readonly kind: 'restore'; readonly choice?: RestoreChoice }
  | {
      readonly kind: 'loading';
      readonly nextAction: NextAction;
      /** What was typed for it in the menu. */
      readonly prompt?: Prompt;
      /** Why the command cannot continue. */
      readonly unready?: { readonly problems: readonly Problem[] } | { readonly reason: string };
    }
  | { readonly kind: 'preflight'; readonly nextAction: NextAction; readonly saving?: Saving }
  | {
      readonly kind: 'ssh';
      readonly nextAction: NextAction;
      readonly question: SshQuestion;
      /** What is being typed, and the password that the host before has accepted. Neither is ever shown. */
      readonly password: string;
      readonly earlier: string;
      /** An answer has made the last checks out of date. */
      readonly isAnswered: boolean;
      readonly isTrying?: true;
      readonly problem?: string;
    }
  | {
      readonly kind: 'plan';
      readonly nextAction: NextAction;
      /** The step at which it is opened, to start again there. */
      readonly at?: string;
      /** Absent until it is loaded. */
      readonly plan?: PlanState | { readonly failed: string };
    }
  | {
      readonly kind: 'run';
      /** The selected stage; absent while it follows the current step. */
      readonly stage?: number;
      readonly stepsOpen: boolean;
    }
  | {
      readonly kind: 'failure';
      /** What follows after the run that waited for an answer has ended. */
      readonly afterwards?: 'leave' | 'undo';
    }
  | { readonly kind: 'health' }
  | { readonly kind: 'summary' };

export type ScreenOf<Kind extends Screen['kind']> = Extract<Screen, { readonly kind: Kind }>;

/** The current screen, and the state that all screens share. */
export interface ScreensState {
  /** An installer that aborts a restore has been opened. */
  readonly givesUp?: true;
  readonly product: string;
  readonly size: Size;
  /** The displayed time, ms since 1970; updated once a second. */
  readonly now: number;
  readonly screen: Screen;
  readonly overlay?: Overlay;
  /** The selected choice of the engine's question. */
  readonly choice: number;
  readonly offers: readonly Offer[];
  readonly titles: Titles;
  readonly command: ScreensCommand;
  /** The answers; they are kept when the user goes back to the questions. */
  readonly wizard: WizardState;
  /** The settings from the answers, once all are valid. */
  readonly settings?: Settings;
  /** The state of this host; present if the menu was the first screen, to which `back` returns. */
  readonly hostState?: HostState;
  /** The state of etcd's members, after the first check. */
  readonly examination?: Examination;
  /** The health of the whole cluster, after the first check; with the fields of `Examination`. */
  readonly health?: Pick<Examination, 'asking' | 'at' | 'failed'> & { readonly found?: Health };
  /** The masters to replace, or the source of the restore. */
  readonly aim?: { readonly putBack: readonly string[] } | { readonly restored: RestoreSource };
  /** The notes of the confirmed plan. */
  readonly notes?: readonly string[];
  readonly bundle?: string;
  /** From the events of the checks and the run. */
  readonly run: RunState;
  /** Whether a run was started here, so that something may have changed, and whether it still runs. */
  readonly phase: 'not-started' | 'running' | 'over';
  /** The user has requested a stop. */
  readonly stopping?: 'after-change' | 'at-once';
  /** The run was started elsewhere: without its settings, no plan or new run is possible here. */
  readonly attached?: true;
  /** The screens close while a run continues, in the background or on the screens of attach; or for a command that prints text. */
  readonly left?: 'detached' | 'attaching' | Printed;
  /** Present during a replay. */
  readonly replay?: ReplayShown;
}

/** The additional text of a replay in the header and footer. */
export interface ReplayShown {
  readonly title: string;
  readonly status: string;
  readonly playing: boolean;
}

/** What a list reports: the arrows have moved its mark, or Enter was pressed there. */
export interface ListAction {
  readonly type: 'highlighted' | 'selected';
  readonly index: number;
}

export type Action =
  | ListAction
  | { readonly type: 'opened' }
  | { readonly type: 'key'; readonly key: Key }
  | { readonly type: 'resized'; readonly size: Size }
  | { readonly type: 'tick'; readonly now: number }
  | { readonly type: 'events'; readonly events: readonly Event[]; readonly now: number }
  | { readonly type: 'offered'; readonly versions: readonly string[] }
  | { readonly type: 'validated'; readonly checked: NonNullable<WizardState['checked']> }
  | {
      readonly type: 'registry';
      readonly for: string;
      readonly status?: RegistryStatus;
      readonly reason?: string;
    }
  | { readonly type: 'planned'; readonly plan: Plan; readonly at?: string }
  | { readonly type: 'not-planned'; readonly reason: string }
  | { readonly type: 'saved'; readonly note: string }
  | { readonly type: 'answers-saved'; readonly saving: Saving }
  | { readonly type: 'asked'; readonly question: Question }
  | { readonly type: 'ended'; readonly outcome: Outcome }
  /** The run could not start or was interrupted, for an expected reason. */
  | { readonly type: 'refused'; readonly report: FailureReport }
  | { readonly type: 'stop' | 'stop-now' }
  /** The terminal was closed. */
  | { readonly type: 'gone' }
  /** The installer of another command is available, or could not be opened. */
  | { readonly type: 'installer'; readonly defaults: FullAnswers }
  | { readonly type: 'not-opened'; readonly reason: string }
  | { readonly type: 'loaded'; readonly settings: Settings }
  | { readonly type: 'not-loaded'; readonly problems: readonly Problem[] }
  | { readonly type: 'checked' }
  /** Without a question, none is left. */
  | { readonly type: 'ssh'; readonly question?: SshQuestion | undefined; readonly problem?: string }
  | { readonly type: 'examining'; readonly progress: string }
  /** The state of etcd's members; without a diagnosis or a reason, this host is not a master. */
  | { readonly type: 'examined'; readonly found?: Diagnosis; readonly reason?: string; readonly now: number }
  | { readonly type: 'health'; readonly found?: Health; readonly reason?: string; readonly now: number }
  | { readonly type: 'listed'; readonly command: Listed; readonly text: string }
  | { readonly type: 'stands'; readonly hostState: HostState }
  | { readonly type: 'bundled'; readonly note: string };

/** Effects: the session performs them, and their results come back as actions. */
export type Effect =
  | { readonly kind: 'ask-versions' }
  | { readonly kind: 'validate'; readonly answers: FullAnswers }
  /** Waits for a pause in typing. */
  | { readonly kind: 'ask-registry'; readonly answers: FullAnswers }
  | { readonly kind: 'preflight'; readonly settings: Settings }
  | { readonly kind: 'answer-ssh'; readonly question: SshQuestion; readonly answer: SshAnswer }
  | { readonly kind: 'plan'; readonly settings: Settings; readonly at?: string }
  | { readonly kind: 'save-plan'; readonly text: string }
  | { readonly kind: 'save-answers'; readonly answers: FullAnswers; readonly replace: boolean }
  | { readonly kind: 'run'; readonly settings: Settings }
  /** Takes part in a run that was started elsewhere. */
  | { readonly kind: 'follow' }
  | { readonly kind: 'answer'; readonly choice: string }
  | { readonly kind: 'stop' | 'stop-now' }
  /** Replaces the installer with that of another command. */
  | { readonly kind: 'open'; readonly changes: OpenChanges }
  | { readonly kind: 'load' }
  | { readonly kind: 'examine' }
  | { readonly kind: 'doctor' }
  | { readonly kind: 'list'; readonly command: Listed }
  | { readonly kind: 'stand' }
  | { readonly kind: 'support-bundle' }
  | { readonly kind: 'exit'; readonly code: number };

export interface Shown<Kind extends Screen['kind']> {
  readonly state: ScreensState;
  readonly screen: ScreenOf<Kind>;
}

/** What every screen and overlay gets from the app. */
export interface Props {
  readonly state: ScreensState;
  readonly dispatch: (action: Action) => void;
}

export type ScreenProps<Kind extends Screen['kind']> = Props & Shown<Kind>;

export type Next = readonly [ScreensState, ...Effect[]];

export const RUN_SCREEN: ScreenOf<'run'> = { kind: 'run', stepsOpen: false };

export function openingState(product: string, size: Size, now: number, defaults: FullAnswers): ScreensState {
  return {
    product,
    size,
    now,
    screen: { kind: 'wizard' },
    wizard: openWizard(defaults),
    run: EMPTY_RUN,
    phase: 'not-started',
    choice: 0,
    command: 'install',
    offers: [],
    titles: {},
  };
}

/** The initial state for a run that was started elsewhere. */
export function attachedState(product: string, size: Size, now: number): ScreensState {
  const nothing = { KUBE_VERSION: '', DOCKER_REGISTRY: '', vip: '', masters: '', join: 'command' } as const;
  const opened = openingState(product, size, now, nothing);
  return { ...opened, screen: RUN_SCREEN, phase: 'running', attached: true };
}

/** Whether a step has failed and the engine waits for an answer. */
export function failureAsked({ phase, run }: ScreensState): boolean {
  return phase === 'running' && run.failureQuestion !== undefined;
}

/** The command of the run on the screen; an attached client did not select it. */
export function commandOf({ run, command }: ScreensState): RunName {
  return run.command ?? command;
}

export function uncovered(state: ScreensState): ScreensState {
  return without(state, 'overlay');
}

/** Smaller terminals show only one sentence. tmux and screen take one or two of the 24 rows for their status lines. */
export const SMALLEST: Size = { columns: 80, rows: 22 };

export function isTooSmall({ size }: ScreensState): boolean {
  return size.columns < SMALLEST.columns || size.rows < SMALLEST.rows;
}
