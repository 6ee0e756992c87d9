// What becomes of a pod and its data when its node is drained or removed. Pure functions.
import type { Metadata, NodeObject, Pod } from '../../kubernetes/api/api';

export interface Requirement {
  readonly key: string;
  readonly operator?: string;
  readonly values?: readonly string[];
}

/** The parts of a PersistentVolume that are used. */
export interface Volume {
  readonly metadata: Metadata;
  readonly spec?: {
    readonly claimRef?: { readonly namespace?: string; readonly name?: string };
    readonly local?: { readonly path: string };
    readonly hostPath?: { readonly path: string };
    readonly nodeAffinity?: {
      readonly required?: {
        readonly nodeSelectorTerms?: readonly {
          readonly matchExpressions?: readonly Requirement[];
          readonly matchFields?: readonly Requirement[];
        }[];
      };
    };
  };
}

/**
 * - `moves`: after an eviction, its controller replaces it on another node.
 * - `pinned`: its replacement could come back to this node.
 * - `bare`: it has no controller, so nothing replaces it.
 * - `daemon`: it belongs to the node, as a static pod or that of a DaemonSet.
 * - `ended`: it has succeeded or failed.
 */
export type Placement = 'moves' | 'pinned' | 'bare' | 'daemon' | 'ended';

export interface PodClass {
  readonly placement: Placement;
  /** The volumes that are deleted with the pod: "emptyDir cache". */
  readonly deleted: readonly string[];
  /** The data on the node that a replacement elsewhere does not find: "hostPath /srv/db". */
  readonly leftBehind: readonly string[];
  /** The PersistentVolumes that keep a replacement from running elsewhere. */
  readonly boundBy: readonly string[];
}

/** `volumes` include the PersistentVolumes that the pod claims. */
export function classify(pod: Pod, node: NodeObject, volumes: readonly Volume[]): PodClass {
  const placement = placementOf(pod);
  // The kubelet has already deleted the volumes of a pod that has ended.
  const own = placement === 'ended' || isClusters(pod) ? [] : (pod.spec?.volumes ?? []);
  const claims = own.flatMap(({ persistentVolumeClaim: claim }) => claim?.claimName ?? []);
  const claimed = volumes.filter(
    ({ spec: { claimRef } = {} }) =>
      claimRef?.namespace === pod.metadata.namespace && claims.includes(claimRef?.name ?? ''),
  );
  return {
    placement,
    deleted: own.flatMap(({ name = '', emptyDir, ephemeral }) =>
      emptyDir && !isScratch(pod, name, emptyDir)
        ? `emptyDir ${name}`
        : ephemeral
          ? `ephemeral volume ${name}`
          : [],
    ),
    leftBehind: [
      ...own.flatMap(({ name = '', hostPath }) =>
        hostPath && holdsData(hostPath, placement) && !isReadOnly(pod, name)
          ? `hostPath ${hostPath.path}`
          : [],
      ),
      ...claimed.flatMap(({ metadata, spec }) =>
        spec?.hostPath && !spec.nodeAffinity ? `hostPath ${spec.hostPath.path} of ${metadata.name}` : [],
      ),
    ],
    boundBy: claimed.filter(one => isOnlyOn(one, node)).map(({ metadata }) => metadata.name),
  };
}

export function placementOf(pod: Pod): Placement {
  const { ownerReferences = [], annotations = {} } = pod.metadata;
  if (['Succeeded', 'Failed'].includes(pod.status?.phase ?? '')) return 'ended';
  if (
    ownerReferences.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node') ||
    annotations['kubernetes.io/config.source'] === 'file' ||
    'kubernetes.io/config.mirror' in annotations
  )
    return 'daemon';
  // Another owner is not enough, as for `kubectl drain` (kubectl/pkg/drain/filters.go, unreplicatedFilter).
  if (!ownerReferences.some(({ controller }) => controller === true)) return 'bare';
  return couldReturn(pod) ? 'pinned' : 'moves';
}

/** A server-side apply to a pod without managedFields assigns all existing fields to this manager (skipNonAppliedManager). */
export const FIRST_APPLY = 'before-first-apply';

/** Whether a pod tolerates the cordon, or was created with a nodeName. */
function couldReturn({ metadata, spec }: Pod): boolean {
  const ignoresCordon = spec?.tolerations?.some(
    ({ key = '', effect = 'NoSchedule' }) =>
      ['', 'node.kubernetes.io/unschedulable'].includes(key) && effect === 'NoSchedule',
  );
  // A node may not read the controller. The scheduler's binding is not recorded in these fields (BindingREST in pkg/registry/core/pod).
  const namesNode = metadata.managedFields?.some(
    ({ manager, fieldsV1 }) => manager !== FIRST_APPLY && 'f:nodeName' in (fieldsV1?.['f:spec'] ?? {}),
  );
  return ignoresCordon === true || namesNode === true;
}

const ADDON = /^kube-(?:system|flannel)\/(?:coredns|tiller-deploy|kube-el7-install|kube-proxy|kube-flannel)-/;
const CONTROL_PLANE = /^kube-system\/(?:etcd|keepalived|kube-(?:apiserver|controller-manager|scheduler))-/;

/** Whether the installer or kubeadm has created a pod. Its volumes have no data of the site. */
export function isClusters(pod: Pod): boolean {
  return (
    ADDON.test(namespacedName(pod)) ||
    (CONTROL_PLANE.test(namespacedName(pod)) && placementOf(pod) === 'daemon')
  );
}

/** Whether a pod of the site runs, other than those that belong to their node. */
export function isSitesRunning(pod: Pod): boolean {
  return pod.status?.phase === 'Running' && placementOf(pod) !== 'daemon' && !isClusters(pod);
}

/** "shop/web-0" */
export function namespacedName({
  metadata: { name, namespace = '' },
}: {
  readonly metadata: Metadata;
}): string {
  return `${namespace}/${name}`;
}

/** What the agents of a node, such as those for logs, networks and storage, mount in order to serve that node. */
const OF_THE_NODE =
  /^\/(?:var\/log|(?:etc|opt)\/cni|(?:usr\/)?lib\/modules|var\/lib\/(?:kubelet|docker|containerd|cni|calico))(?:\/|$)/;

/** Sockets, devices, the kernel's file systems and the time zone store nothing. */
function holdsData(
  { path, type = '' }: { readonly path: string; readonly type?: string },
  placement: Placement,
): boolean {
  if (placement === 'daemon' && OF_THE_NODE.test(path)) return false;
  return !/Socket|Device/.test(type) && !/^\/(?:proc|sys|dev|run|var\/run|etc\/localtime)(?:\/|$)/.test(path);
}

/** With these, a site tells the cluster autoscaler that a pod's local volumes, or the named ones, may be deleted. */
const SAFE_TO_EVICT = 'cluster-autoscaler.kubernetes.io/safe-to-evict';
const SAFE_VOLUMES = `${SAFE_TO_EVICT}-local-volumes`;

/** Whether an emptyDir is not meant to last: it is in memory, serves only as a temporary directory, or is declared so. */
function isScratch(pod: Pod, volume: string, { medium = '' }: { readonly medium?: string }): boolean {
  const { annotations = {} } = pod.metadata;
  const declared = (annotations[SAFE_VOLUMES] ?? '').split(',').map(one => one.trim());
  const mounts = mountsOf(pod, volume);
  return (
    medium === 'Memory' ||
    annotations[SAFE_TO_EVICT] === 'true' ||
    (volume !== '' && declared.includes(volume)) ||
    (mounts.length > 0 && mounts.every(({ mountPath }) => /^(?:\/var)?\/(?:tmp|run)\/?$/.test(mountPath)))
  );
}

function isReadOnly(pod: Pod, volume: string): boolean {
  const mounts = mountsOf(pod, volume);
  return mounts.length > 0 && mounts.every(({ readOnly }) => readOnly === true);
}

function mountsOf({ spec }: Pod, volume: string) {
  return [...(spec?.containers ?? []), ...(spec?.initContainers ?? [])]
    .flatMap(({ volumeMounts = [] }) => volumeMounts)
    .filter(({ name }) => name === volume);
}

/** Whether a volume's data is on that node: its affinity names only the node, or it is a directory and selects the node by a label. */
export function isOnlyOn({ spec }: Volume, { metadata: { name, labels = {} } }: NodeObject): boolean {
  const names = [name, labels['kubernetes.io/hostname']];
  const isDirectory = (spec?.local ?? spec?.hostPath) !== undefined;
  return (spec?.nodeAffinity?.required?.nodeSelectorTerms ?? []).some(
    ({ matchExpressions = [], matchFields = [] }) => {
      const required = [...matchExpressions, ...matchFields].filter(
        ({ operator = 'In' }) => operator === 'In',
      );
      const selects = ({ key, values = [] }: Requirement): boolean => values.includes(labels[key] ?? name);
      return (
        required.some(({ values = [] }) => values.length === 1 && names.includes(values[0])) ||
        (isDirectory && required.length > 0 && required.every(selects))
      );
    },
  );
}
