import type { Change, Content } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { sha256 } from '../../engine/digest';
import { list as listOf, object as objectOf } from '../../engine/json';
import type { Master } from '../../inputs/master';
import { tenthAddress } from '../../inputs/ipv4';
import type { Settings } from '../../inputs/settings';
import { apiRequest, askApi, WHILE_UNANSWERED, type ApiAccess, type Metadata } from './api';
import { apiEndpoint } from '../kubeadm/api-endpoint';
import { CLUSTER_INFO } from '../kubeadm/kubeconfig';
import { toYaml } from '../../formats/yaml';

/** An object of the Kubernetes API in a manifest. */
export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Pick<Metadata, 'name' | 'namespace' | 'labels' | 'annotations'>;
  readonly [field: string]: unknown;
}

/** The security context of what reads or writes root's files on the host: a site's own images may have another user. */
export const ROOT = { runAsUser: 0 } as const;

/** For programs that talk only to masters: an image that was built behind a proxy may have kept its variables. */
export const DIRECT = { name: 'NO_PROXY', value: '*' } as const;

/** The objects of a manifest that differ from the cluster ("ConfigMap kube-flannel-cfg"), and whether all are absent; or why that is unknown. */
export type ObservedObjects =
  { readonly differing: readonly string[]; readonly absent: boolean } | { readonly unknown: string };

const HASH = 'kube-el7-install/hash';
/** With client-side apply, kubectl stores the whole manifest in this annotation, including the unmasked values of a Secret (kubectl's util/apply.go). */
const APPLIED_COPY = 'kubectl.kubernetes.io/last-applied-configuration';

/** Whether an API object contains a copy of its manifest. */
export function hasAppliedCopy(object: unknown): boolean {
  const { metadata } = object as { readonly metadata?: KubeObject['metadata'] };
  return metadata?.annotations?.[APPLIED_COPY] !== undefined;
}

/** The object as a merge patch that deletes that copy. */
export function withoutAppliedCopy(object: KubeObject): object {
  return { ...object, metadata: { ...object.metadata, annotations: { [APPLIED_COPY]: null } } };
}

/** Whether an API object was applied from a manifest of the installer. */
export function isMarked({ metadata }: Pick<KubeObject, 'metadata'>): boolean {
  return HASH in (metadata.annotations ?? {});
}

/** Adds the hash of the manifest to an object, to notice fields that a later manifest does not have any more. */
export function marked(object: KubeObject): KubeObject {
  const hash = sha256(JSON.stringify(object)).slice(0, 16);
  const annotations = { ...object.metadata.annotations, [HASH]: hash };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** Compares a manifest with the cluster. An object is up to date if it has all fields of the manifest with their values; additional fields are ignored. */
export async function observeObjects(
  host: HostReader,
  access: ApiAccess,
  objects: readonly KubeObject[],
): Promise<ObservedObjects> {
  const answers = await Promise.all(objects.map(object => askApi(host, access, pathOf(object))));
  const differing: string[] = [];
  for (const [index, object] of objects.entries()) {
    const answer = answers[index];
    if (answer?.kind === 'silent') return { unknown: answer.reason };
    // "DaemonSet kube-flannel-ds"
    if (answer?.kind !== 'found' || !contains(answer.body, object, isMarked(object)))
      differing.push(`${object.kind} ${object.metadata.name}`);
  }
  return { differing, absent: answers.every(({ kind }) => kind === 'absent') };
}

/** The API path of an object: groups other than the core one are below /apis. */
export function pathOf(object: KubeObject): string {
  const { namespace, name } = object.metadata;
  const group = object.apiVersion.includes('/') ? `/apis/${object.apiVersion}` : `/api/${object.apiVersion}`;
  const kind = object.kind.toLowerCase();
  const plural = kind.endsWith('y') ? `${kind.slice(0, -1)}ies` : `${kind}s`;
  return `${group}${namespace === undefined ? '' : `/namespaces/${namespace}`}/${plural}/${name}`;
}

/** The lists in which `kubectl apply` keeps the items of others, with their keys (patchMergeKey in k8s.io/api, core/v1/types.go). */
const MERGED = new Map([
  ...['containers', 'initContainers', 'env', 'volumes'].map(name => [name, 'name'] as const),
  ['volumeMounts', 'mountPath'],
]);

/** A field without the items that somebody has added to it, if it is such a list. */
function withoutAdded(field: string, live: unknown, wanted: unknown): unknown {
  const key = MERGED.get(field);
  if (key === undefined || !Array.isArray(live)) return live;
  return live.filter(item => listOf(wanted).some(one => objectOf(one)[key] === objectOf(item)[key]));
}

/** The API omits empty and false values, so those equal missing ones. `applied`: by `kubectl apply`, as marked objects are. */
function contains(live: unknown, wanted: unknown, applied: boolean): boolean {
  if (live === undefined) return isEmpty(wanted);
  if (Array.isArray(wanted)) {
    const list: readonly unknown[] = wanted;
    return (
      Array.isArray(live) &&
      live.length === list.length &&
      list.every((one, at) => contains(live[at], one, applied))
    );
  }
  if (typeof wanted === 'object' && wanted !== null) {
    if (typeof live !== 'object' || live === null) return false;
    const found = live as Readonly<Record<string, unknown>>;
    return Object.entries(wanted).every(([key, value]) =>
      contains(applied ? withoutAdded(key, found[key], value) : found[key], value, applied),
    );
  }
  return live === wanted;
}

function isEmpty(wanted: unknown): boolean {
  if (Array.isArray(wanted)) return wanted.length === 0;
  if (typeof wanted === 'object' && wanted !== null) return Object.values(wanted).every(isEmpty);
  return wanted === undefined || wanted === false || wanted === 0 || wanted === '';
}

/** Longer than the apiserver's own limit for a change (34 s, apiserver's requestTimeoutUpperBound). */
const ANSWER_TIMEOUT_MS = 40_000;

/** Sends a merge patch, in JSON, to one apiserver over the open connection. kubectl takes seconds to start on a busy master. */
export function mergePatch(title: string, access: ApiAccess, path: string, content: Content): Change {
  return {
    kind: 'merge',
    title,
    request: { ...apiRequest(access, path), timeoutMs: ANSWER_TIMEOUT_MS },
    content,
    retry: { ...WHILE_UNANSWERED, while: 'no answer|HTTP (409|429|5..):' },
  };
}

const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution';

/** The affinity of a pod for these nodes. By name, because flannel's account, which is on every node, can change any node's labels. */
export function onlyOn(names: readonly string[]): object {
  const nodeSelectorTerms = names.map(name => ({
    matchFields: [{ key: 'metadata.name', operator: 'In', values: [name] }],
  }));
  return { nodeAffinity: { [REQUIRED]: { nodeSelectorTerms } } };
}

/** The names of the nodes that such an affinity selects, sorted. */
export function nodesOf(affinity: unknown): readonly string[] {
  const required = objectOf(objectOf(objectOf(affinity)['nodeAffinity'])[REQUIRED]);
  return listOf(required['nodeSelectorTerms'])
    .flatMap(term => listOf(objectOf(term)['matchFields']))
    .flatMap(field => listOf(objectOf(field)['values']).map(String))
    .sort();
}

export const RBAC = 'rbac.authorization.k8s.io';

export function clusterRoleBinding(
  metadata: KubeObject['metadata'],
  role: string,
  subject: object,
): KubeObject {
  return {
    apiVersion: `${RBAC}/v1`,
    kind: 'ClusterRoleBinding',
    metadata,
    roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: role },
    subjects: [subject],
  };
}

/** The permissions of a role, in the API's format. */
interface Rule {
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly verbs: readonly string[];
  readonly resourceNames?: readonly string[];
}

/** The owner of an account: its objects have this name and these labels. */
interface Owner {
  readonly name: string;
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** The service account of one of the installer's programs, with its permissions in its namespace and in the whole cluster. */
export function accountObjects(
  { name, namespace, labels }: Owner,
  inNamespace: readonly Rule[],
  inCluster: readonly Rule[],
): readonly KubeObject[] {
  const metadata = { name, labels };
  const namespaced = { ...metadata, namespace };
  const granted = (
    kind: 'Role' | 'ClusterRole',
    of: KubeObject['metadata'],
    rules: readonly Rule[],
  ): readonly KubeObject[] => [
    { apiVersion: `${RBAC}/v1`, kind, metadata: of, rules },
    {
      apiVersion: `${RBAC}/v1`,
      kind: `${kind}Binding`,
      metadata: of,
      roleRef: { apiGroup: RBAC, kind, name },
      subjects: [{ kind: 'ServiceAccount', name, namespace }],
    },
  ];
  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata: namespaced },
    ...granted('Role', namespaced, inNamespace),
    ...granted('ClusterRole', metadata, inCluster),
  ];
}

/** cluster-info with a placeholder for the CA: the cluster, without a user (like in cmd/kubeadm/app/phases/bootstraptoken/clusterinfo). */
export function clusterInfoObject(settings: Settings, master: Master): KubeObject {
  const cluster = { 'certificate-authority-data': '{{ca}}', server: apiEndpoint(settings, master) };
  const kubeconfig = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: '', cluster }],
    contexts: [],
    'current-context': '',
    preferences: {},
    users: [],
  };
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { ...CLUSTER_INFO },
    data: { kubeconfig: toYaml(kubeconfig) },
  };
}

/** A port of a Service, which its pods serve, too. */
export function servicePort(name: string, port: number, protocol: 'TCP' | 'UDP'): object {
  return { name, port, protocol, targetPort: port };
}

/** kubeadm's Service for DNS, at the tenth address of the service subnet. */
export function kubeDnsService(settings: Settings): KubeObject {
  const labels = {
    'k8s-app': 'kube-dns',
    'kubernetes.io/cluster-service': 'true',
    'kubernetes.io/name': 'KubeDNS',
  };
  return {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'kube-dns', namespace: 'kube-system', labels },
    spec: {
      clusterIP: tenthAddress(settings.serviceSubnet),
      selector: { 'k8s-app': 'kube-dns' },
      ports: [
        servicePort('dns', 53, 'UDP'),
        servicePort('dns-tcp', 53, 'TCP'),
        servicePort('metrics', 9153, 'TCP'),
      ],
    },
  };
}
