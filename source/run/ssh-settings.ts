import type { ShownValue } from '../engine/event';
import type { HostReader } from '../engine/host';
import type { Loaded } from '../inputs/load';
import type { Problem } from '../inputs/settings';
import { rawSsh, sshAccess } from '../inputs/ssh';
import { shownProblem } from '../inputs/variables-file';
import type { Arguments } from '../installer';

export function refused(problems: readonly Problem[]): Loaded | undefined {
  return problems.length === 0 ? undefined : { problems: problems.map(shownProblem) };
}

/** The cluster's recorded settings plus the --ssh options. Calls `load` if neither has problems. */
export async function withSsh(
  host: HostReader,
  access: Arguments['ssh'],
  problems: readonly Problem[],
  load: () => Promise<Loaded>,
): Promise<Loaded> {
  const found = { problems: [...problems], shown: [] as ShownValue[] };
  const inputs = access && rawSsh(access, process.cwd());
  const ssh = await sshAccess(found, host, inputs);
  const loaded = refused(found.problems) ?? (await load());
  if ('problems' in loaded || ssh === undefined) return loaded;
  const { settings } = loaded;
  return { settings: { ...settings, ssh, values: [...settings.values, ...found.shown] } };
}
