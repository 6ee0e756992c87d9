import type { Membership } from '../../cluster/etcd/membership';
import { sequence, stageSequence } from '../../engine/schedule';
import type { Stage } from '../../engine/step';
import { hasRegistry } from '../../inputs/registry-access';
import type { Settings } from '../../inputs/settings';
import { runtimeOf } from '../../runtime';
import { prepareSteps } from '../../steps/node/prepare';
import { closeKeptData, RESET, type KeptData } from '../../steps/teardown/kept';
import { takeDown } from '../../steps/teardown/take-down';

/** The host is prepared again only if the site's settings are available, and the runtime's configuration allows it. */
export function resetStages(
  settings: Settings,
  membership: Membership,
  keptData: KeptData,
  prepares = true,
): readonly Stage[] {
  const prepare = prepares && hasRegistry(settings) ? prepareSteps(settings) : [];
  return stageSequence(
    ...takeDown(settings, membership, keptData, RESET),
    // The steps run one at a time, even if they are independent: only one thing is removed at any moment.
    { id: 'prepare', title: 'Prepare host', steps: sequence(...prepare.map(one => ({ ...one, after: [] }))) },
    { id: 'end', title: 'End', steps: [closeKeptData(keptData)] },
  );
}

/** Notes for the operator, in addition to the steps. */
export function resetNotes(
  settings: Settings,
  { own, role, others, external }: Membership,
  keptData: KeptData,
  isReplaced = false,
): readonly string[] {
  const runtime = runtimeOf(settings);
  const { hostname } = own;
  const { remaining = [] } = keptData;
  return [
    ...(role.kind === 'nothing' || role.kind === 'prepared'
      ? ['This host is not part of a cluster: only what an earlier one has left is removed.']
      : []),
    keptData.isKept
      ? `${keptData.path} keeps, for root only: keys and configuration, and on a master a verified snapshot of etcd, or etcd's data if etcd here does not answer or cannot leave its cluster.`
      : keptData.filled === true
        ? `Nothing more is kept. What an interrupted reset has kept in ${keptData.path} stays: delete it if you do not need it.`
        : "Nothing is kept: neither etcd's data nor the cluster's keys.",
    ...(remaining.length === 0
      ? []
      : [
          `Scheduled snapshots with Secrets remain: ${remaining.join(', ')}. They may be from this cluster before a restore, or from another cluster. Delete them if you do not need them.`,
        ]),
    ...(isReplaced ? [`The node ${hostname} belongs to another machine now, and stays in the cluster.`] : []),
    ...(role.kind === 'worker' && !isReplaced
      ? [
          `${hostname} is a worker and cannot delete its own Node object: run \`kubectl delete node ${hostname}\` on a master afterwards. Its pods are stopped, not drained; to move them, run \`kubectl drain ${hostname} --ignore-daemonsets\` first.`,
        ]
      : []),
    ...(role.kind !== 'worker' && !isReplaced && others.length + external.length > 0
      ? [
          `If the cluster does not answer, ${hostname} stays there as a NotReady node: remove it with \`kubectl delete node ${hostname}\` on another master, unless this host is a clone of it.`,
        ]
      : []),
    ...(hasRegistry(settings)
      ? []
      : [
          `DOCKER_REGISTRY is not set, so the host is not prepared again: ${runtime.name} and the settings of earlier runs stay, and the kubelet is stopped. To prepare it, set a registry and run \`kube-el7-install prepare\`.`,
        ]),
    `Images that ${runtime.name} has pulled stay, and so do journals and logs of earlier runs.`,
  ];
}
