import type { Cluster } from '../../../source/cluster/cluster';
import { verdictCheck as checkOf } from '../../../source/commands/readd/check';
import { readdRecipe } from '../../../source/commands/readd/recipe';
import type { RestoreSource } from '../../../source/cluster/diagnosis';
import type { HostReader } from '../../../source/engine/host';
import type { Arguments } from '../../../source/installer';
import { sourceOf } from '../../../source/snapshots/sources';
import { examineRestore, planRestore } from '../../../source/steps/restore/planner';
import type { Replacement } from '../../../source/steps/restore/request';

/** The plan of readd-member for a command line. Its examination reads the settings from the host. */
export function recoveryWork(host: HostReader, args: Arguments) {
  return readdRecipe.work(undefined as never, host, args);
}

/** The check of etcd's members for a command line. */
export function verdictCheck({ words, snapshot, ...flags }: Partial<Arguments>, pauseMs?: number) {
  return checkOf({ ...flags, masters: words, source: snapshot }, pauseMs);
}

/** The plan of a restore without a quorum, from the source with that id. */
export async function restoreWork(
  host: HostReader,
  record: Cluster,
  sources: readonly RestoreSource[],
  id: string,
  replacement?: Replacement,
) {
  const source = sourceOf({ sources }, id);
  if (source === undefined) throw new Error(`${id} is not among the sources`);
  const request = { kind: 'quorum-lost', source, summary: '', replacement } as const;
  return planRestore(await examineRestore(host, record, request));
}
