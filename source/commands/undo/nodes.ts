import type { Inverse } from '../../changes/undo/entry';
import type { Undoing } from '../../changes/undo/read';
import { requiringRuntime } from '../../cluster/required-answers';
import { readRole } from '../../cluster/record/role';
import { fatal, type Finding } from '../../engine/check';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { readText } from '../../hosts/ask';
import { CLUSTER_CA, KUBELET_CONF } from '../../hosts/paths';
import type { Runtime } from '../../runtime/runtime';

/** A node needs these. */
export function isUnderNode(inverse: Inverse, runtime: Runtime): boolean {
  if (inverse.kind === 'packages') return true;
  return (
    inverse.kind === 'unit' && !inverse.active && [runtime.unit, 'kubelet.service'].includes(inverse.unit)
  );
}

function endsRuntime(inverse: Inverse, runtime: Runtime): boolean {
  return inverse.kind === 'packages'
    ? inverse.packages.some(name => runtime.packages.includes(name))
    : inverse.kind === 'unit' && !inverse.active && inverse.unit === runtime.unit;
}

/** Refuses to take the runtime away from the operator's containers. `name` is absent for this host. */
export async function runtimeInUse(
  host: HostReader,
  targets: Undoing['targets'],
  runtime: Runtime,
  name?: string,
): Promise<Finding | undefined> {
  if (!targets.some(({ host: there, inverse }) => there === name && endsRuntime(inverse, runtime)))
    return undefined;
  const others = await runtime.containers.others(requiringRuntime(host, runtime));
  if (others.length === 0) return undefined;
  const [where, instead] =
    name === undefined
      ? ['', 'To remove only the cluster: `kube-el7-install reset`.']
      : [` on ${name}`, WITHOUT_SSH];
  return fatal(
    `${runtime.name}${where} runs containers that do not belong to a cluster: ${listed(others)}; undo would stop and remove ${runtime.name}`,
    `Remove them first, or move them to another host. ${instead}`,
  );
}

const WITHOUT_SSH = 'To leave the other hosts unchanged, run undo without --ssh.';

/** Refuses to change other hosts that are nodes, or whose runtime is in use. A node of this cluster may get its earlier settings back, if it stays a node. */
export async function nodesAmong(
  others: ReadonlyMap<string, HostReader>,
  host: HostReader,
  { cluster, targets }: Undoing,
  runtime: Runtime,
): Promise<readonly Finding[]> {
  const ca = await readText(host, CLUSTER_CA.certPath);
  const found = [...others].map(async ([name, other]) => {
    const { kind, maker, evidence } = await readRole(other);
    // An interrupted undo may have restored the site's CA, or bootstrap-kubelet.conf.
    const isNode = kind === 'master' || (kind === 'worker' && evidence.includes(KUBELET_CONF));
    if (!isNode && maker === 'unknown') return (await runtimeInUse(other, targets, runtime, name)) ?? [];
    const takes = targets.some(
      ({ host: there, inverse }) =>
        there === name && (inverse.kind === 'cluster' || isUnderNode(inverse, runtime)),
    );
    if (!cluster && !takes && ca !== '' && ca === (await readText(other, CLUSTER_CA.certPath))) return [];
    return fatal(
      `${name} is a node of a cluster (${evidence[0] ?? ''}), and undo would break it`,
      `${WITHOUT_SSH} If ${name} is not needed in that cluster, first run kube-el7-install reset there.`,
    );
  });
  return (await Promise.all(found)).flat();
}
