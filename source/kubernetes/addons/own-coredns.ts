import type { Settings } from '../../inputs/settings';
import { MASTER } from '../../versions/oldest';
import { cpuOf } from '../cpu-requests';
import { kubeDnsService, type KubeObject } from '../api/objects';
import { PERMISSIONS } from '../api/permissions';
import { asServed } from '../api/served';

const METADATA = { name: 'coredns', namespace: 'kube-system' };
/** The label by which the Service kube-dns selects its pods. */
const LABELS = { 'k8s-app': 'kube-dns' };
const FOLDER = '/etc/coredns';

/**
 * CoreDNS for the versions whose kubeadm deploys kube-dns, with the names that later ones use, so that all commands find it.
 * The Deployment comes last: once it exists, so does the rest.
 */
export function corednsObjects(settings: Settings): readonly KubeObject[] {
  const corefile = [
    '.:53 {',
    '    errors',
    '    health',
    `    kubernetes ${settings.clusterDomain} in-addr.arpa ip6.arpa {`,
    '       pods insecure',
    '       upstream',
    '       fallthrough in-addr.arpa ip6.arpa',
    '    }',
    '    prometheus :9153',
    '    forward . /etc/resolv.conf',
    '    cache 30',
    '    reload',
    '}',
    '',
  ].join('\n');
  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: METADATA },
    ...PERMISSIONS.filter(({ by }) => by?.account === METADATA.name).map(({ object }) => object),
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: METADATA, data: { Corefile: corefile } },
    kubeDnsService(settings),
    deployment(settings.images.coredns),
  ].map(object => asServed(settings.facts, object));
}

function deployment(image: string): KubeObject {
  const health = { httpGet: { path: '/health', port: 8080 }, timeoutSeconds: 5 };
  const container = {
    name: 'coredns',
    image,
    args: ['-conf', `${FOLDER}/Corefile`],
    ports: [
      { name: 'dns', containerPort: 53, protocol: 'UDP' },
      { name: 'dns-tcp', containerPort: 53, protocol: 'TCP' },
    ],
    resources: { requests: { cpu: cpuOf('coredns'), memory: '70Mi' }, limits: { memory: '170Mi' } },
    livenessProbe: { ...health, initialDelaySeconds: 60, failureThreshold: 5 },
    readinessProbe: { ...health, periodSeconds: 2 },
    securityContext: {
      readOnlyRootFilesystem: true,
      capabilities: { add: ['NET_BIND_SERVICE'], drop: ['all'] },
    },
    volumeMounts: [{ name: 'config-volume', mountPath: FOLDER, readOnly: true }],
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { ...METADATA, labels: LABELS },
    spec: {
      replicas: 2,
      selector: { matchLabels: { ...LABELS, app: 'coredns' } },
      template: {
        // With kube-dns' labels alone, the two Deployments would claim each other's pods.
        metadata: { labels: { ...LABELS, app: 'coredns' } },
        spec: {
          serviceAccountName: METADATA.name,
          dnsPolicy: 'Default',
          tolerations: [{ key: MASTER, effect: 'NoSchedule' }],
          containers: [container],
          volumes: [{ name: 'config-volume', configMap: { name: METADATA.name } }],
        },
      },
    },
  };
}
