import { objectsView } from '../../cluster/disclosure/files';
import { kubectl } from '../../kubernetes/api/api';
import { MASTERS_SELECTOR } from '../../kubernetes/masters/objects';
import type { BundlePart } from './collect';

const API_LIMIT = '--request-timeout=10s';

/** The items that are read from the cluster's API. */
export function clusterParts(): readonly BundlePart[] {
  const ask = (name: string, ...args: readonly string[]) => ({
    name: `cluster/${name}`,
    kind: 'command' as const,
    command: kubectl(API_LIMIT, ...args),
    timeoutMs: 20_000,
  });
  const objects = (name: string, ...args: readonly string[]): BundlePart => ({
    ...ask(name, 'get', ...args, '-o', 'json'),
    shown: objectsView,
  });
  const system = ['-n', 'kube-system'];
  return [
    ask('version', 'version'),
    ask('nodes', 'get', 'nodes', '-o', 'wide'),
    objects('nodes.yaml', 'nodes'),
    ask('pods', 'get', 'pods', '--all-namespaces', '-o', 'wide'),
    objects('pods.yaml', 'pods', ...system),
    // In a large cluster, only the ends of those lists fit. Masters have the first label up to 1.23, and the second from 1.20 on.
    ...['master', 'control-plane'].map(role =>
      objects(`${role}-nodes.yaml`, 'nodes', `--selector=node-role.kubernetes.io/${role}`),
    ),
    objects('masters-daemon.yaml', 'pods', ...system, `--selector=${MASTERS_SELECTOR}`),
    objects('static-pods.yaml', 'pods', ...system, '--selector=component'),
    // kubectl before 1.19.3 fails to sort by lastTimestamp, which the scheduler's events do not have (pkg/cmd/get/sorter.go).
    ask('events', 'get', 'events', ...system, '--sort-by=.metadata.creationTimestamp'),
    ask('workloads', 'get', 'daemonsets,deployments,services,endpoints,jobs', ...system, '-o', 'wide'),
    // flannel's namespace from 1.22 on.
    ask('flannel', 'get', 'daemonsets,events', '-n', 'kube-flannel'),
    ask('names', 'get', 'configmaps,secrets,serviceaccounts', ...system),
    objects('kubeadm-config.yaml', 'configmap', 'kubeadm-config', ...system),
    ask('health', 'get', '--raw', '/healthz?verbose'),
  ];
}
