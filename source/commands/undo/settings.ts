import { nextToUndo, readUndoRuns } from '../../changes/undo/read';
import type { HostReader } from '../../engine/host';
import type { UndoRequest } from './request';
import { hostSettings, NO_INPUTS, type Loaded } from '../../inputs/load';
import type { Settings } from '../../inputs/settings';
import { rawSsh } from '../../inputs/ssh';

/** Settings with the hosts from the undo record; the site's files are not needed. */
export async function undoSettings(host: HostReader, request: UndoRequest): Promise<Loaded> {
  const undoing = nextToUndo(await readUndoRuns(host));
  const ssh = request.ssh && rawSsh(request.ssh, process.cwd());
  const topology = { ...NO_INPUTS.topology, ...(ssh === undefined ? {} : { ssh }) };
  const loaded = await hostSettings(host, topology);
  if ('problems' in loaded) return loaded;
  const named = new Map(
    (undoing?.runs ?? [])
      .flatMap(({ others, workers = [] }) => [...others, ...workers])
      .map(other => [other.hostname, other]),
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

/** The names of the other hosts that can be changed from here. */
export function reachedBy({ ssh, others }: Settings): readonly string[] {
  return ssh === undefined ? [] : others.map(({ hostname }) => hostname);
}
