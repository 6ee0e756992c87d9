import type { Inverse } from '../../changes/undo/entry';
import type { Undoing } from '../../changes/undo/read';
import { readRole } from '../../cluster/role';
import { fatal, type Finding } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { readText } from '../../hosts/ask';
import { CLUSTER_CA, KUBELET_CONF } from '../../hosts/paths';
import { runtime } from '../../runtime';

/** A node needs these. */
export function isUnderNode(inverse: Inverse): boolean {
  if (inverse.kind === 'packages') return true;
  return (
    inverse.kind === 'unit' && !inverse.active && [runtime.unit, 'kubelet.service'].includes(inverse.unit)
  );
}

/** Refuses to change other hosts that are nodes. A node of this cluster may get its earlier settings back, if it stays a node. */
export async function nodesAmong(
  others: ReadonlyMap<string, HostReader>,
  host: HostReader,
  { cluster, targets }: Undoing,
): Promise<readonly Finding[]> {
  const ca = await readText(host, CLUSTER_CA.certPath);
  const found = [...others].map(async ([name, other]) => {
    const { kind, maker, evidence } = await readRole(other);
    // An interrupted undo may have restored the site's CA, or bootstrap-kubelet.conf.
    const isNode = kind === 'master' || (kind === 'worker' && evidence.includes(KUBELET_CONF));
    if (!isNode && maker === 'unknown') return [];
    const takes = targets.some(
      ({ host: there, inverse }) => there === name && (inverse.kind === 'cluster' || isUnderNode(inverse)),
    );
    if (!cluster && !takes && ca !== '' && ca === (await readText(other, CLUSTER_CA.certPath))) return [];
    return fatal(
      `${name} is a node of a cluster (${evidence[0] ?? ''}), and undo would break it`,
      `To leave the other hosts unchanged, run undo without --ssh. If ${name} is not needed in that cluster, first run kube-el7-install reset there.`,
    );
  });
  return (await Promise.all(found)).flat();
}
