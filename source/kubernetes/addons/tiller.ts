import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { MASTER_ROLES } from '../../versions/releases';
import { allMasters } from '../kubeadm/api-endpoint';
import { KUBE_SYSTEM } from '../api/names';
import { clusterRoleBinding, onlyOn, type KubeObject } from '../api/objects';
import { asServed } from '../api/served';

const LABELS = { app: 'helm', name: 'tiller' };
const CERTIFICATES = '/etc/certs';
const SECRET = 'tiller-secret';
/** Its path in the API. */
export const TILLER_SECRET = `/api/v1/namespaces/${KUBE_SYSTEM}/secrets/${SECRET}`;

/** The labels of tiller's pods. */
export const TILLER_SELECTOR = 'app=helm,name=tiller';
/** The port of tiller's Service, for gRPC over TLS. */
export const TILLER_PORT = 44134;

/** tiller as deployed by `helm init --tiller-tls --tiller-tls-verify` (Helm 2, cmd/helm/installer), but only on masters. */
export function tillerObjects(settings: Settings, master: Master): readonly KubeObject[] {
  const { images, facts } = settings;
  return [
    {
      apiVersion: 'v1',
      kind: 'ServiceAccount',
      metadata: { name: 'tiller', namespace: KUBE_SYSTEM, labels: LABELS },
    },
    clusterRoleBinding({ name: 'tiller', labels: LABELS }, 'cluster-admin', {
      kind: 'ServiceAccount',
      name: 'tiller',
      namespace: KUBE_SYSTEM,
    }),
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'tiller-deploy', namespace: KUBE_SYSTEM, labels: LABELS },
      spec: {
        type: 'ClusterIP',
        selector: LABELS,
        ports: [{ name: 'tiller', port: TILLER_PORT, targetPort: 'tiller' }],
      },
    },
    deploymentObject(images.tiller, facts.osLabel, tillerAffinity(settings, master)),
  ].map(object => asServed(facts, object));
}

/** The Secret with tiller's certificate and CA: its values are placeholders for base64, filled from the host's files when it is written. */
export function tillerSecret(values: Readonly<Record<'tls.crt' | 'tls.key' | 'ca.crt', string>>): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: SECRET, namespace: KUBE_SYSTEM, labels: LABELS },
    type: 'Opaque',
    data: values,
  };
}

/** The kubelet that runs tiller can read its token, which is that of cluster-admin. Before 1.11, only labels can select nodes. */
export function tillerAffinity(settings: Settings, master: Master): object {
  // Sorted, so that it is the same on every master.
  const names = allMasters(settings, master).map(({ hostname }) => hostname);
  if (settings.facts.severalMasters) return onlyOn(names.sort());
  const nodeSelectorTerms = MASTER_ROLES.map(key => ({ matchExpressions: [{ key, operator: 'Exists' }] }));
  return { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };
}

function deploymentObject(image: string, osLabel: string, affinity: object): KubeObject {
  const env = (name: string, value: string): object => ({ name, value });
  const probe = (path: string, periodSeconds: number): object => ({
    httpGet: { path, port: 44135 },
    initialDelaySeconds: 1,
    periodSeconds,
    timeoutSeconds: 1,
  });
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'tiller-deploy', namespace: KUBE_SYSTEM, labels: LABELS },
    spec: {
      replicas: 1,
      selector: { matchLabels: LABELS },
      template: {
        metadata: { labels: LABELS },
        spec: {
          serviceAccountName: 'tiller',
          automountServiceAccountToken: true,
          nodeSelector: { [osLabel]: 'linux' },
          affinity,
          tolerations: MASTER_ROLES.map(key => ({ key, operator: 'Exists', effect: 'NoSchedule' })),
          containers: [
            {
              name: 'tiller',
              image,
              imagePullPolicy: 'IfNotPresent',
              env: [
                env('TILLER_NAMESPACE', KUBE_SYSTEM),
                env('TILLER_HISTORY_MAX', '200'),
                // Any value enables these.
                env('TILLER_TLS_ENABLE', '1'),
                env('TILLER_TLS_VERIFY', '1'),
                env('TILLER_TLS_CERTS', CERTIFICATES),
              ],
              ports: [
                { name: 'tiller', containerPort: TILLER_PORT },
                { name: 'http', containerPort: 44135 },
              ],
              livenessProbe: probe('/liveness', 10),
              // A short interval, because the installation waits for it.
              readinessProbe: probe('/readiness', 2),
              volumeMounts: [{ name: 'tiller-certs', mountPath: CERTIFICATES, readOnly: true }],
            },
          ],
          volumes: [{ name: 'tiller-certs', secret: { secretName: SECRET } }],
        },
      },
    },
  };
}
