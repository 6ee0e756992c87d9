import { readFile } from 'node:fs/promises';
import { recordOf } from '../../cluster/record/record';
import { readRole } from '../../cluster/record/role';
import { EXIT } from '../../engine/exit-codes';
import type { HostReader } from '../../engine/host';
import { LocalHost } from '../../hosts/local';
import { ADMIN_CONF } from '../../hosts/paths';
import { builtIn } from '../../package-root';
import { requireRoot, type ProcessContext } from '../../run/process-context';
import { clusterVariables } from '../../steps/node/cluster-variables';
import { variablesText } from '../../steps/node/variables-text';

interface VariablesRequest {
  /** Print the settings for public sources, also on a master. */
  readonly external: boolean;
}

/** Prints a variables file. It reads none, because a redirection to ./variables has already emptied that one. */
export async function printVariables(
  { external }: VariablesRequest,
  context: Pick<ProcessContext, 'root' | 'print'>,
  host: HostReader = new LocalHost(),
): Promise<number> {
  context.print(
    !external && (await isMaster(host, context))
      ? variablesText(await clusterVariables(host, await recordOf(host)))
      : await readFile(builtIn(external ? 'variables.external' : 'variables'), 'utf8'),
  );
  return EXIT.done;
}

/** Whether this installer has made this host a master. On a master, another user must not take the defaults for the cluster's settings. */
async function isMaster(host: HostReader, context: Pick<ProcessContext, 'root'>): Promise<boolean> {
  if (!context.root) {
    const admin = await host.stat(ADMIN_CONF).catch(() => undefined);
    if (admin !== undefined)
      requireRoot(context, "Only root can read the settings of this master's cluster.");
    return false;
  }
  const { kind, maker } = await readRole(host);
  return kind === 'master' && maker === 'ours';
}
