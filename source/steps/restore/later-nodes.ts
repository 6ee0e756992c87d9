import { apiAccess } from '../../cluster/access';
import type { Cluster } from '../../cluster/cluster';
import { OWN, UNKNOWN_TIME, type RestoreSource } from '../../cluster/diagnosis';
import { notChecked, warning, type Findings } from '../../engine/check';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { askNodes } from '../../kubernetes/masters/node';

/**
 * A kubelet registers its node only when it starts, and the node may then get another network than the bridge cni0 has.
 * A restart of the kubelet is therefore not enough.
 */
export function laterNodesNotes({ id }: RestoreSource): readonly string[] {
  return id === OWN
    ? []
    : [
        'After the restore, reboot each node that joined after the snapshot: until then, it is missing, or its pods have no network.',
        'If the cluster has an admission webhook for pods, flannel is not restarted. Then also reboot each node that was rebooted after the snapshot.',
      ];
}

/** Names the nodes that joined after the snapshot, while the cluster still lists them. */
export async function laterNodes(
  host: HostReader,
  { here }: Cluster,
  { time }: RestoreSource,
): Promise<Findings> {
  const nodes = time === UNKNOWN_TIME ? undefined : await askNodes(host, apiAccess(here));
  if (nodes === undefined)
    return notChecked(
      'which nodes joined after the snapshot',
      time === UNKNOWN_TIME ? 'its time is unknown' : 'the API does not answer',
      'Save the labels, annotations and taints of all nodes now: `kubectl get nodes --output yaml`.',
    );
  const names = nodes
    .filter(({ metadata }) => Date.parse(metadata.creationTimestamp ?? '') > Date.parse(time))
    .map(({ metadata }) => metadata.name);
  if (names.length === 0) return [];
  return warning(
    `${listed(names)} joined after the snapshot: such a node is missing afterwards, or its pods have no network`,
    `Save the labels, annotations and taints now: \`kubectl get nodes ${names.join(' ')} --output yaml\`. After the restore, reboot each of these hosts, and set them again.`,
  );
}
