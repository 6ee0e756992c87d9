import type { Target } from '../../../changes/undo/read';
import { run, type Change, write } from '../../../engine/change';
import type { HostReader } from '../../../engine/host';
import { step, type Step } from '../../../engine/step';
import { flushExisting } from '../../../hosts/flush';
import { UNDO } from '../../../hosts/paths';
import { removeTree } from '../../../steps/teardown/kept';

/** Deletes the directories that were created for the changes. A directory that contains other files stays. */
export function directories(targets: readonly Target[], host: string | undefined): Step {
  const paths = targets
    .filter(target => target.host === host)
    .flatMap(({ inverse }) =>
      inverse.kind === 'path' && inverse.former.was === 'absent' ? [inverse.path] : [],
    )
    // The deepest first.
    .sort((one, other) => other.split('/').length - one.split('/').length || (one < other ? -1 : 1));
  return step({
    id: host === undefined ? 'undo-directories' : `undo-directories@${host}`,
    title: 'Remove empty directories that the run created',
    ...(host === undefined ? {} : { host }),
    probe: reader => emptyOnes(reader, paths),
    plan: empty => empty.map(path => run(`Remove the directory ${path}`, ['rmdir', '--', path], 10_000)),
  });
}

/** A directory that contains only other deleted ones counts as empty. */
async function emptyOnes(host: HostReader, paths: readonly string[]): Promise<readonly string[]> {
  const gone = new Set<string>();
  for (const path of paths) {
    if ((await host.stat(path))?.kind !== 'directory') continue;
    const names = (await host.list(path)) ?? [];
    if (names.every(name => gone.has(`${path}/${name}`))) gone.add(path);
  }
  return [...gone];
}

/**
 * Marks the runs as reverted, the oldest first; then the saved copies of their files are deleted.
 * `changed` are the files and directories that are synced to disk before, if they exist.
 */
export function markUndone(runs: readonly string[], changed: readonly string[]): Step {
  return step({
    id: 'undo-end',
    title: 'Record that it was reverted',
    probe: async host => {
      const found = await Promise.all(
        runs.map(async id => {
          const [marked, kept] = await Promise.all([
            host.stat(`${UNDO}/${id}.undone`),
            host.stat(`${UNDO}/${id}`),
          ]);
          return marked === undefined || kept !== undefined ? [id] : [];
        }),
      );
      return {
        // Runs that are not marked yet, or whose saved files still exist.
        open: found.flat().sort(),
      };
    },
    plan: ({ open }) =>
      open.length === 0 ? [] : [flushExisting('Sync the changes to disk', changed), open.flatMap(mark)],
  });
}

function mark(id: string): readonly Change[] {
  return [
    write(`${UNDO}/${id}.undone`, 'yes\n', 0o600),
    removeTree(`${UNDO}/${id}`, `Remove the saved copies of files that run ${id} changed`),
  ];
}
