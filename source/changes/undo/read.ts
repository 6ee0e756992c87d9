import { Failure } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { isObject, parsed } from '../../engine/json';
import { fits, read } from '../../engine/schema';
import { unlessLater } from '../../engine/stored-formats';
import { readText } from '../../hosts/ask';
import { UNDO } from '../../hosts/paths';
import { undoEntry, undoHeader, type Inverse, type UndoEntry, type UndoHeader } from './entry';
import { subjectOf } from './look';

/** One run, as recorded. */
export interface UndoRun extends UndoHeader {
  readonly entries: readonly UndoEntry[];
  readonly undone: boolean;
}

/** The runs that are reverted together, and the resulting inverses. */
export interface Undoing {
  /** Latest first; several if a cluster was created in several runs. */
  readonly runs: readonly UndoRun[];
  /** Whether a cluster was started on this host. */
  readonly cluster: boolean;
  /** An upgrade of that cluster was reverted since: a repeated `undo` must not delete it. */
  readonly upgraded?: boolean;
  /** In the order in which they are applied. */
  readonly targets: readonly Target[];
}

/** The previous state of one item, and where it belongs. */
export interface Target {
  readonly host?: string;
  readonly step: string;
  readonly title: string;
  readonly inverse: Inverse;
  /** The file with its saved content. */
  readonly kept?: string;
  /** The digests of everything that was written there since. */
  readonly wrote: readonly string[];
}

/**
 * Returns all recorded runs on this host, latest first. Truncated lines are ignored: their change was never made.
 * Throws the Failure "undo-unreadable" for other invalid lines.
 */
export async function readUndoRuns(host: HostReader): Promise<readonly UndoRun[]> {
  const names = (await host.list(UNDO)) ?? [];
  const records = names.filter(name => name.endsWith('.jsonl')).reverse();
  const runs = await Promise.all(
    records.map(async name => {
      const path = `${UNDO}/${name}`;
      const [first, ...rest] = (await readText(host, path)).split('\n').map(parsed);
      unlessLater('undo record', path, first);
      if (!isObject(first) || !('run' in first)) return [];
      const header = read(undoHeader, first, wrong => unreadable(`${path}, line 1`, wrong));
      const undone = names.includes(`${header.run}.undone`);
      // A reverted run is not needed any more, whichever version recorded it.
      // The first line may be repeated, because the first write is retried if the disk did not confirm it.
      const entries = (undone ? [] : rest).flatMap((line, at) =>
        !isObject(line) || (!('inverse' in line) && fits(undoHeader, line))
          ? []
          : [read(undoEntry, line, wrong => unreadable(`${path}, line ${at + 2}`, wrong))],
      );
      return [{ ...header, undone, entries }];
    }),
  );
  return runs.flat();
}

function unreadable(where: string, wrong: string): Failure {
  return new Failure({
    code: 'undo-unreadable',
    message: `The undo record cannot be read: ${where}: ${wrong}. Nothing was changed.`,
    hint: 'Use the version of kube-el7-install that wrote it, or revert that run manually and move its record elsewhere.',
  });
}

/** Selects what to revert next: the latest run that was not reverted, or all runs that created a cluster, because half a cluster is useless. */
export function nextToUndo(runs: readonly UndoRun[]): Undoing | undefined {
  const left = runs.filter(run => !run.undone);
  const [newest] = left;
  if (newest === undefined) return undefined;
  if (newest.renewal !== undefined) {
    const first = left.findIndex(({ renewal }) => renewal !== 'continues');
    return undoing(
      (first < 0 ? left : left.slice(0, first + 1)).filter(({ renewal }) => renewal !== undefined),
    );
  }
  // Skip certificate renewals: they have nothing to revert, and masters also run them after an upgrade has stopped.
  // The earlier bundle is unpacked again before an upgrade is reverted.
  const before = left.find(
    ({ command }) => !['certs renew', 'bundle unpack', 'join-command'].includes(command),
  );
  if (before?.command === 'upgrade') return undoing([before]);
  if (!beginsCluster(newest)) return undoing([newest]);
  // Stop at any other run that used the cluster.
  const barrier = left.findIndex(run => run.entries.length === 0);
  const within = barrier < 0 ? left : left.slice(0, barrier);
  const oldest = within.map(beginsCluster).lastIndexOf(true);
  const upgraded = runs.slice(0, runs.indexOf(newest)).some(({ command }) => command === 'upgrade');
  return { ...undoing(within.slice(0, oldest + 1)), upgraded };
}

function beginsCluster({ entries }: UndoRun): boolean {
  return entries.some(({ host, inverse }) => host === undefined && inverse.kind === 'cluster');
}

function undoing(runs: readonly UndoRun[]): Undoing {
  return { runs, cluster: runs.some(beginsCluster), targets: targetsOf([...runs].reverse()) };
}

/** For each item, only the earliest entry counts. Steps are reverted in the reverse order of their end, and so are their parts. */
function targetsOf(oldestFirst: readonly UndoRun[]): readonly Target[] {
  const found = new Map<string, Target & { readonly at: number }>();
  const ended = new Map<string, number>();
  let at = 0;
  for (const [go, { run, entries }] of oldestFirst.entries()) {
    const started = oldestFirst.slice(0, go).some(beginsCluster);
    const ofCluster = new Set<string>();
    for (const { host, step, title, inverse, beforeCluster } of entries) {
      const key = `${host ?? ''} ${subjectOf(inverse)}`;
      if (beforeCluster === true && started) {
        ofCluster.add(key);
        continue;
      }
      at += 1;
      ended.set(stepKey({ host, step }), at);
      const before = found.get(key);
      const wrote = inverse.kind === 'path' && inverse.wrote !== undefined ? [inverse.wrote] : [];
      if (before !== undefined) {
        found.set(key, { ...before, wrote: [...before.wrote, ...wrote] });
        continue;
      }
      // The file is deleted with the cluster; only the run's first entry for it has saved content.
      if (ofCluster.has(key)) continue;
      const name = keptName(inverse);
      found.set(key, {
        step,
        title,
        inverse,
        wrote,
        at,
        ...(host === undefined ? {} : { host }),
        ...(name === undefined ? {} : { kept: `${UNDO}/${run}/${name}` }),
      });
    }
  }
  const end = (target: Target): number => ended.get(stepKey(target)) ?? 0;
  return [...found.values()].sort((one, other) => end(other) - end(one) || other.at - one.at);
}

function stepKey({ host, step }: { readonly host?: string | undefined; readonly step: string }): string {
  return `${host ?? ''} ${step}`;
}

function keptName(inverse: Inverse): string | undefined {
  if (inverse.kind === 'packages') return inverse.before;
  return inverse.kind === 'path' && inverse.former.was === 'file' ? inverse.former.kept : undefined;
}
