import { join } from 'node:path';
import type { MasterStatus, MemberStatus, Question } from '../engine/event';
import type { FailureReport } from '../engine/failure';
import { holderOf } from '../engine/lock';
import { type RunState, type StepStatus, memberState, type Wait } from '../engine/view/run-types';
import { stageStatus, stepTitle, waits } from '../engine/view/stage';
import { failureLines } from '../renderers/texts';
import { lastRun, recordedRun, type RecordedRun, peek } from './last-run';

interface ShownStage {
  readonly id: string;
  readonly title: string;
  readonly state: StepStatus;
  readonly running: readonly string[];
}

/** The status as one object, described in docs/events.md. Times are ISO 8601, UTC. */
export interface Status {
  readonly v: 1;
  readonly state: 'none' | 'at-work' | 'waits-for-answer' | 'ended' | 'cut-off';
  /** The process that performs the run, or holds the lock. */
  readonly process?: { readonly pid: number; readonly since: string; readonly attachable: boolean };
  readonly run?: {
    readonly id: string;
    readonly command: string;
    readonly host: string;
    readonly since: string;
    readonly until: string;
    readonly log: string;
    readonly outcome?: 'succeeded' | 'failed' | 'interrupted';
    readonly stages: readonly ShownStage[];
    readonly awaited: readonly (Omit<Wait, 'since'> & { readonly since: string })[];
    readonly members: readonly MemberStatus[];
    readonly masters: readonly MasterStatus[];
    readonly failure?: FailureReport;
  };
  /** If this host is a master. */
  readonly etcd?: EtcdNow;
  readonly question?: Pick<Question, 'text' | 'choices'>;
  readonly journal: { readonly path: string; readonly unreadableLines: number };
}

/** The current state of etcd's members, as seen from a master. */
export interface EtcdNow {
  readonly members: readonly MemberStatus[];
  /** What needs attention: an alarm, or a quota that is almost used up. */
  readonly notes: readonly string[];
}

/** Reads the status from the running engine, or else from the journal; changes nothing. */
export async function statusOf(directory: string, stateDirectory: string): Promise<Status> {
  const [live, holder, journal] = await Promise.all([
    peek(directory),
    holderOf(join(stateDirectory, 'lock')),
    lastRun(stateDirectory),
  ]);
  // While a process plans its run, the journal still holds the previous one.
  const isPrevious = holder !== undefined && (journal.inputs?.until ?? '') < holder.since.toISOString();
  const inputs = (live && recordedRun(live.events)) ?? (isPrevious ? undefined : journal.inputs);
  const { question } = live ?? {};
  const held = live !== undefined || holder !== undefined;
  return {
    v: 1,
    state: stateOf(inputs, held, question !== undefined),
    ...processOf(live?.hello, holder),
    ...(inputs === undefined ? {} : { run: shownRun(inputs) }),
    ...(question === undefined ? {} : { question: { text: question.text, choices: question.choices } }),
    journal: { path: journal.path, unreadableLines: journal.lost },
  };
}

function processOf(
  engine: { readonly pid: number; readonly since: string } | undefined,
  holder: { readonly pid: number; readonly since: Date } | undefined,
): Pick<Status, 'process'> {
  if (engine !== undefined) return { process: { pid: engine.pid, since: engine.since, attachable: true } };
  if (holder === undefined) return {};
  return { process: { pid: holder.pid, since: holder.since.toISOString(), attachable: false } };
}

function stateOf(inputs: RecordedRun | undefined, held: boolean, asked: boolean): Status['state'] {
  if (asked) return 'waits-for-answer';
  if (held) return 'at-work';
  if (inputs === undefined) return 'none';
  return inputs.run.end === undefined ? 'cut-off' : 'ended';
}

function shownRun({ run, id, command, since, until }: RecordedRun): NonNullable<Status['run']> {
  const report = run.failures[0]?.report ?? run.end?.failure;
  return {
    id,
    command,
    host: run.host,
    since,
    until,
    log: run.log,
    ...(run.end === undefined ? {} : { outcome: run.end.outcome }),
    stages: shownStages(run),
    awaited: waits(run).map(({ since: started, ...wait }) => ({
      ...wait,
      since: new Date(started).toISOString(),
    })),
    members: run.members,
    masters: run.masters,
    ...(report === undefined ? {} : { failure: report }),
  };
}

function shownStages(run: RunState): readonly ShownStage[] {
  return run.stages.map(stage => ({
    id: stage.id,
    title: stage.title,
    state: stageStatus(stage),
    running: stage.steps.filter(({ status }) => status === 'running').map(stepTitle),
  }));
}

const STATES = {
  pending: 'not started',
  running: 'running',
  changed: 'done',
  unchanged: 'nothing to change',
  failed: 'failed',
} as const;

/** "2026-11-24 03:12:44 UTC" */
function moment(iso: string): string {
  return `${iso.slice(0, 19).replace('T', ' ')} UTC`;
}

/** One sentence: whether a run is in progress, or how the last one ended. */
export function statusHeadline({ state, process, run }: Status): readonly string[] {
  const what = run === undefined ? 'A run' : `${run.command} on ${run.host}, run ${run.id},`;
  switch (state) {
    case 'none':
      return ['No run is in progress, and this host has no record of an earlier one.'];
    case 'ended':
      return [
        'No run is in progress.',
        `The last one, ${what} ${run?.outcome ?? 'ended'} at ${moment(run?.until ?? '')}.`,
      ];
    case 'cut-off':
      return [
        'No run is in progress.',
        `The last one, ${what} was interrupted at ${moment(run?.until ?? '')}: it was killed, or the host went down.`,
        'Run the same command again: it continues from there.',
      ];
    case 'at-work':
    case 'waits-for-answer': {
      const by = `process ${process?.pid ?? 0}, since ${moment(process?.since ?? '')}`;
      if (process?.attachable === false) {
        return [`Process ${process.pid} of the installer has been running since ${moment(process.since)}.`];
      }
      return [`${what} is in progress: ${by}.`, 'Watch it: `kube-el7-install attach`'];
    }
  }
}

function memberLine(member: MemberStatus): string {
  const { name, address, role } = member;
  return `  ${name}  ${address}  ${role}  ${memberState(member)}`;
}

function runLines({ state, run }: Status): readonly string[] {
  if (run === undefined) return [];
  const width = Math.max(0, ...run.stages.map(({ title }) => title.length));
  const live = state === 'at-work' || state === 'waits-for-answer';
  const now = Date.now();
  const failing = run.outcome === undefined ? state === 'waits-for-answer' : run.outcome === 'failed';
  return [
    '',
    'Stages',
    ...run.stages.map(({ title, state: stage, running }) => {
      const doing = live && running.length > 0 ? `: ${running.join(', ')}` : '';
      return `  ${title.padEnd(width)}  ${STATES[stage]}${doing}`;
    }),
    ...(live && run.awaited.length > 0 ? ['', 'Awaited'] : []),
    ...(live ? run.awaited : []).flatMap(({ title, since, timeoutMs, lastError }) => [
      `  ${title}: ${Math.max(0, Math.round((now - Date.parse(since)) / 1000))} s of at most ${Math.round(timeoutMs / 1000)} s`,
      ...(lastError === undefined ? [] : [`    last error: ${lastError}`]),
    ]),
    ...(run.members.length > 0 ? ['', live ? 'etcd' : 'etcd, last known state'] : []),
    ...run.members.map(memberLine),
    ...(failing && run.failure !== undefined
      ? ['', 'Failed', ...failureLines(run.failure).map(line => `  ${line}`)]
      : []),
    ...(run.log === '' ? [] : ['', `Log  ${run.log}`]),
  ];
}

export function statusLines(status: Status): readonly string[] {
  const { question, journal, etcd } = status;
  const lost = journal.unreadableLines;
  return [
    ...statusHeadline(status),
    ...(question === undefined
      ? []
      : [
          '',
          'The run waits for an answer. Run kube-el7-install attach in a terminal to give it.',
          `  ${question.text}`,
        ]),
    ...runLines(status),
    ...(etcd === undefined
      ? []
      : ['', 'etcd now', ...etcd.members.map(memberLine), ...etcd.notes.map(text => `  ${text}`)]),
    ...(lost === 0
      ? []
      : [
          '',
          `${lost === 1 ? 'One line' : `${lost} lines`} of ${journal.path} cannot be read (truncated, or altered), so information is missing here.`,
        ]),
  ];
}
