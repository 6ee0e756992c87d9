import { compareVersions } from './table';

/**
 * What each release no longer serves: a whole API version, or one kind of it.
 * From the "Deprecated API Migration Guide" in the Kubernetes documentation.
 */
const REMOVED: Readonly<Record<string, readonly string[]>> = {
  '1.16': [
    'apps/v1beta1',
    'apps/v1beta2',
    'extensions/v1beta1 DaemonSet',
    'extensions/v1beta1 Deployment',
    'extensions/v1beta1 NetworkPolicy',
    'extensions/v1beta1 PodSecurityPolicy',
    'extensions/v1beta1 ReplicaSet',
  ],
  '1.22': [
    'admissionregistration.k8s.io/v1beta1 MutatingWebhookConfiguration',
    'admissionregistration.k8s.io/v1beta1 ValidatingWebhookConfiguration',
    'apiextensions.k8s.io/v1beta1',
    'apiregistration.k8s.io/v1beta1',
    'certificates.k8s.io/v1beta1',
    'coordination.k8s.io/v1beta1',
    'extensions/v1beta1',
    'networking.k8s.io/v1beta1 Ingress',
    'networking.k8s.io/v1beta1 IngressClass',
    'rbac.authorization.k8s.io/v1beta1',
    'scheduling.k8s.io/v1beta1',
    'storage.k8s.io/v1beta1 CSIDriver',
    'storage.k8s.io/v1beta1 CSINode',
    'storage.k8s.io/v1beta1 StorageClass',
    'storage.k8s.io/v1beta1 VolumeAttachment',
  ],
  '1.25': [
    'autoscaling/v2beta1',
    'batch/v1beta1',
    'discovery.k8s.io/v1beta1',
    'events.k8s.io/v1beta1',
    'node.k8s.io/v1beta1',
    'policy/v1beta1',
  ],
  '1.26': ['autoscaling/v2beta2', 'flowcontrol.apiserver.k8s.io/v1beta1'],
  '1.27': ['storage.k8s.io/v1beta1 CSIStorageCapacity'],
  '1.29': ['flowcontrol.apiserver.k8s.io/v1beta2'],
  '1.32': ['flowcontrol.apiserver.k8s.io/v1beta3'],
};

/** Whether a cluster that goes from one minor version to another passes that release. */
export function isBetween(release: string, from: string, to: string): boolean {
  return compareVersions(release, from) > 0 && compareVersions(release, to) <= 0;
}

/** What the minor version `from` serves, and `to` does not: "batch/v1beta1", "extensions/v1beta1 Deployment". */
export function removedBetween(from: string, to: string): readonly string[] {
  return Object.entries(REMOVED).flatMap(([release, apis]) => (isBetween(release, from, to) ? apis : []));
}
