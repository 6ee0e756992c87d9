import type { Probe } from '../../engine/change';
import { isTrue, listCondition, type ApiAccess, type Metadata, type Pod } from './api';

/** The source of a pod: a DaemonSet, a Deployment, or a manifest on a node, whose name is a part of the pod's. */
export interface Workload {
  readonly kind: 'DaemonSet' | 'Deployment' | 'static pod';
  readonly name: string;
}

/** How to recognize its pods: by the name that the controllers generate (that of a Deployment's ReplicaSet ends in a hash). */
export function isPodOf({ kind, name }: Workload, { name: own, generateName = '' }: Metadata): boolean {
  switch (kind) {
    case 'DaemonSet':
      return generateName === `${name}-`;
    case 'Deployment':
      return new RegExp(`^${name}-[^-]+-$`).test(generateName);
    case 'static pod':
      return own === name;
  }
}

/** All containers of a pod, in the order in which they start. */
export function containersOf({ spec }: Pod) {
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])];
}

/** Their statuses, in the same order. */
export function containerStatusesOf({ status }: Pod) {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

/** Why a pod is not ready; undefined if it is. */
export function lackOf(pod: Pod): string | undefined {
  const { name, deletionTimestamp } = pod.metadata;
  const { status = {} } = pod;
  if (deletionTimestamp !== undefined) return `${name} is being removed`;
  if (isTrue(status.conditions, 'Ready')) return undefined;
  const unplaced = status.conditions?.find(one => one.type === 'PodScheduled' && one.status === 'False');
  const waiting = containerStatusesOf(pod).flatMap(({ state }) => state?.waiting ?? []);
  const reasons = [
    status.reason,
    unplaced?.message,
    ...waiting.map(({ reason, message }) => [reason, message].filter(isNonEmpty).join(': ')),
  ];
  return [`${name} ${status.phase ?? ''}`.trim(), ...reasons.filter(isNonEmpty)].join(', ');
}

function isNonEmpty(text: string | undefined): text is string {
  return text !== undefined && text !== '';
}

/** One ready pod is sufficient; evicted, failed and finished pods stay in the list until someone deletes them. */
function lackIn(pods: readonly Pod[], workload: Workload): string | undefined {
  const lacks = pods.filter(({ metadata }) => isPodOf(workload, metadata)).map(lackOf);
  if (lacks.includes(undefined)) return undefined;
  const last = lacks.at(-1);
  return last === undefined ? `${workload.name} has no pod yet` : `${workload.name} is not ready: ${last}`;
}

/**
 * The condition that each of these workloads has a ready pod among the selected ones.
 * Pods of other workloads or on other nodes do not count. The last error shows why a container waits.
 */
export function podsRun(
  title: string,
  access: ApiAccess,
  selection: { readonly namespace: string; readonly labels?: string; readonly node?: string },
  workloads: readonly Workload[],
): Probe {
  const { namespace, labels, node } = selection;
  const query = {
    ...(labels === undefined ? {} : { labelSelector: labels }),
    ...(node === undefined ? {} : { fieldSelector: `spec.nodeName=${node}` }),
  };
  return listCondition(title, access, { path: `/api/v1/namespaces/${namespace}/pods`, query }, pods => {
    const lacks = workloads.flatMap(workload => lackIn(pods as readonly Pod[], workload) ?? []);
    return lacks.length === 0 ? undefined : lacks.join('; ');
  });
}
