import { nextToUndo, readUndoRuns } from '../../changes/undo/read';
import type { HostReader } from '../../engine/host';
import { sequence } from '../../engine/schedule';
import type { Recipe, Arguments } from '../../installer';
import { runtimeOf } from '../../runtime';
import { rollBackCheck } from '../../steps/restore/roll-back-check';
import { backWork, snapshotBefore } from '../../steps/upgrade/revert';
import { forgetBefore } from '../../steps/upgrade/backup';
import { undoNotes, undoStages } from './stages';
import { markUndone } from './steps/end';
import { loadSettings, NO_INPUTS, type Loaded } from '../../inputs/load';
import type { Settings } from '../../inputs/settings';
import { rawSsh } from '../../inputs/ssh';
import { root } from '../../preflight/root';
import { resetStateOf, isUpgrade } from './state';
import { NO_UPGRADE, refusal } from './refusals';
import { undoCheck } from './check';

/** The programs that yum replaces. It does not sync them to disk. */
const DOWNGRADED = ['kubelet', 'kubeadm', 'kubectl'].map(name => `/usr/bin/${name}`);

/** Reverts an unfinished upgrade, with all runs that continued it. */
export async function undoUpgrade(host: HostReader, withData = false): ReturnType<Recipe['work']> {
  const upgrades = (await readUndoRuns(host)).filter(
    ({ command, undone }) => command === 'upgrade' && !undone,
  );
  return backWork(
    host,
    since => {
      const first = upgrades.findIndex(({ time }) => time <= since);
      const runs = upgrades.slice(0, Math.max(first, 0) + 1).map(({ run }) => run);
      return sequence(markUndone(runs, DOWNGRADED), forgetBefore);
    },
    withData,
  );
}

export const undoRecipe: Recipe = {
  command: 'undo',
  settings,
  checks: (settings, others, args) => [
    root,
    undoCheck(reachedBy(settings), runtimeOf(settings), args, others),
    ...(args.rollBackData === true ? [rollBackCheck(args, snapshotBefore)] : []),
  ],
  async work(settings, host, { rollBackData }) {
    const runtime = runtimeOf(settings);
    const undoing = nextToUndo(await readUndoRuns(host));
    if (undoing === undefined) return { stages: [], notes: ['There is no run on this host to revert.'] };
    if (isUpgrade(undoing)) return undoUpgrade(host, rollBackData);
    const refused = rollBackData === true ? NO_UPGRADE : refusal(undoing, runtime);
    if (refused !== undefined) {
      const message = `Nothing is reverted: ${refused.message}.`;
      return { stages: [], refused: { code: 'undo-refused', message, hint: refused.fix ?? '' } };
    }
    const resetState = undoing.cluster ? await resetStateOf(host, undoing) : undefined;
    const reached = reachedBy(settings);
    return {
      stages: await undoStages(host, settings, undoing, reached, resetState),
      notes: undoNotes(undoing, reached, resetState, runtime),
    };
  },
};

/** The site's files are not needed: the record contains the hosts. */
async function settings(host: HostReader, args: Arguments): Promise<Loaded> {
  const undoing = nextToUndo(await readUndoRuns(host));
  const ssh = args.ssh && rawSsh(args.ssh, process.cwd());
  const topology = { ...NO_INPUTS.topology, ...(ssh === undefined ? {} : { ssh }) };
  const loaded = await loadSettings({ ...NO_INPUTS, registry: 'optional', topology }, host);
  if ('problems' in loaded) return loaded;
  const named = new Map(
    (undoing?.runs ?? []).flatMap(({ others }) => others).map(other => [other.hostname, other]),
  );
  const touched = new Set(undoing?.targets.flatMap(({ host: name }) => name ?? []));
  const runs = (undoing?.runs ?? []).map(({ run, command }) => `${run} (${command})`).join(', ');
  return {
    settings: {
      ...loaded.settings,
      others: [...named.values()].filter(({ hostname }) => touched.has(hostname)),
      values: [{ name: 'run', value: runs === '' ? 'none' : runs, source: 'the latest record' }],
    },
  };
}

function reachedBy({ ssh, others }: Settings): readonly string[] {
  return ssh === undefined ? [] : others.map(({ hostname }) => hostname);
}
