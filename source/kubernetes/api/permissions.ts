import { COREDNS, PROXY } from '../kubeadm/kubeadm-config';
import { RBAC, clusterRoleBinding, type KubeObject } from './objects';

/** A permission that kubeadm creates. */
interface Permission {
  readonly object: KubeObject;
  /** The workload that needs it; absent for the kubelets. */
  readonly by?: { readonly path: string; readonly account: string };
}

function group(name: string): object {
  return { apiGroup: RBAC, kind: 'Group', name };
}

function account(name: string): object {
  return { kind: 'ServiceAccount', name, namespace: 'kube-system' };
}

const BY_COREDNS = { path: COREDNS, account: 'coredns' };
const BY_PROXY = { path: PROXY, account: 'kube-proxy' };

/**
 * A cluster works without these permissions until a kubelet's certificate expires, a node joins, or CoreDNS or kube-proxy restarts
 * (cmd/kubeadm/app/phases: bootstraptoken/node/tlsbootstrap.go, addons).
 */
export const PERMISSIONS: readonly Permission[] = [
  {
    object: clusterRoleBinding(
      { name: 'kubeadm:node-autoapprove-certificate-rotation' },
      'system:certificates.k8s.io:certificatesigningrequests:selfnodeclient',
      group('system:nodes'),
    ),
  },
  {
    object: clusterRoleBinding(
      { name: 'kubeadm:kubelet-bootstrap' },
      'system:node-bootstrapper',
      group('system:bootstrappers:kubeadm:default-node-token'),
    ),
  },
  {
    object: clusterRoleBinding(
      { name: 'kubeadm:node-proxier' },
      'system:node-proxier',
      account('kube-proxy'),
    ),
    by: BY_PROXY,
  },
  {
    object: {
      apiVersion: `${RBAC}/v1`,
      kind: 'ClusterRole',
      metadata: { name: 'system:coredns' },
      rules: [
        {
          apiGroups: [''],
          resources: ['endpoints', 'services', 'pods', 'namespaces'],
          verbs: ['list', 'watch'],
        },
        { apiGroups: [''], resources: ['nodes'], verbs: ['get'] },
        { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: ['list', 'watch'] },
      ],
    },
    by: BY_COREDNS,
  },
  {
    object: clusterRoleBinding({ name: 'system:coredns' }, 'system:coredns', account('coredns')),
    by: BY_COREDNS,
  },
];
