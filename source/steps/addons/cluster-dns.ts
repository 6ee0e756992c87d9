import type { Step } from '../../engine/step';
import { isNewerTag, tagOf } from '../../inputs/images';
import { tenthAddress } from '../../inputs/ipv4';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { RBAC, clusterRoleBinding, servicePort, type KubeObject } from '../../kubernetes/api/objects';
import { manifestStep } from '../shared/manifest-step';

/**
 * What a site's settings need besides kubeadm's objects for DNS. Its Service kube-dns always has the tenth address of the service subnet: if
 * CLUSTER_DNS is another one, an additional Service answers there. And its ClusterRole is for the CoreDNS of that version.
 */
export function clusterDns(settings: Settings, master: Master): readonly Step[] {
  const { clusterDns: address, serviceSubnet, images, facts } = settings;
  const objects = [
    ...(address === tenthAddress(serviceSubnet) ? [] : [service(address)]),
    ...(readsSlices(tagOf(images.coredns)) && !readsSlices(facts.kubeadmCoredns) ? slices : []),
  ];
  if (objects.length === 0) return [];
  return [manifestStep({ id: 'cluster-dns', title: 'Adapt the DNS of the cluster', objects }, master)];
}

const readsSlices = (tag: string): boolean => isNewerTag(tag, '1.8.0');

const ACCESS = 'kube-el7-install-coredns';

/** CoreDNS reads EndpointSlices from 1.8.1 on (its release notes), and kubeadm allows that from 1.22 on. Without it, its pods never become ready. */
const slices: readonly KubeObject[] = [
  {
    apiVersion: `${RBAC}/v1`,
    kind: 'ClusterRole',
    metadata: { name: ACCESS },
    rules: [{ apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: ['list', 'watch'] }],
  },
  clusterRoleBinding({ name: ACCESS }, ACCESS, {
    kind: 'ServiceAccount',
    name: 'coredns',
    namespace: 'kube-system',
  }),
];

function service(clusterIP: string): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'cluster-dns', namespace: 'kube-system', labels: { 'k8s-app': 'kube-dns' } },
    spec: {
      clusterIP,
      selector: { 'k8s-app': 'kube-dns' },
      ports: [servicePort('dns', 53, 'UDP'), servicePort('dns-tcp', 53, 'TCP')],
    },
  };
}
