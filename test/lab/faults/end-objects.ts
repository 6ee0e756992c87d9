import type { LabHost } from '../lab';
import { withoutNature } from './end-files';

const kinds =
  'nodes,daemonsets,deployments,services,configmaps,serviceaccounts,secrets,roles,rolebindings,clusterroles,' +
  'clusterrolebindings,podsecuritypolicies,jobs,namespaces,pods';

interface Owned {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly { readonly kind: string; readonly name: string }[];
  };
  readonly [field: string]: unknown;
}

/** Fields that the cluster assigns: random addresses and names, and observed state. */
const given = [
  ...[
    'status',
    'apiVersion',
    'clusterIP',
    'clusterIPs',
    'podCIDR',
    'podCIDRs',
    'nodePort',
    'uid',
    'resourceVersion',
  ],
  ...['creationTimestamp', 'generation', 'managedFields', 'selfLink', 'resourceNames', 'metadata'],
];
const givenAnnotations =
  /^(kubernetes\.io\/config\.|kubeadm\.kubernetes\.io\/|deployment\.kubernetes\.io\/|kubernetes\.io\/service-account\.uid|flannel\.|node\.alpha|volumes\.)/;

/** cluster-info has one signature per bootstrap token. The tokens are compared instead. */
const signature = /^jws-kubeconfig-[a-z0-9]{6}$/;

/** The last action of a master's program depends on why it restarted. Only its findings are compared. */
function withoutDeed(text: string): string {
  return text.replace(/"did":"[^"]*",/, '');
}

/** The names of pods and of service account tokens have random suffixes. */
function nameOf({ kind, metadata }: Owned): string {
  const { name, ownerReferences } = metadata;
  if (kind === 'Pod' && ownerReferences?.[0]?.kind !== 'Node') {
    return name.replace(/(-[a-z0-9]{6,10})?-[a-z0-9]{5}$/, '-[lot]');
  }
  if (kind === 'Secret') {
    return name
      .replace(/-token-[a-z0-9]{5}$/, '-token-[lot]')
      .replace(/^bootstrap-token-.*/, 'bootstrap-token-[lot]');
  }
  return name;
}

function plain(value: unknown): unknown {
  if (typeof value === 'string') return withoutNature(value);
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name]) => !given.includes(name) && !signature.test(name))
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .map(([name, field]) => [name, plain(field)]),
  );
}

/** A Secret is compared by its existence and its keys, not by its values. */
function bodyOf(object: Owned): unknown {
  const { kind, metadata } = object;
  const { labels = {}, annotations = {} } = metadata;
  const notes = Object.fromEntries(
    Object.entries(annotations)
      .filter(([name]) => !givenAnnotations.test(name))
      .map(([name, text]) => [name, withoutDeed(text)]),
  );
  const marks = { labels: plain(labels), annotations: plain(notes) };
  // A pod's owner defines its spec, and the scheduler chooses its node.
  if (kind === 'Pod') return { owner: metadata.ownerReferences?.[0]?.kind, phase: phaseOf(object) };
  if (kind === 'Secret')
    return { ...marks, type: object['type'], holds: Object.keys(object['data'] ?? {}).sort() };
  if (kind === 'ServiceAccount') return marks;
  return { ...marks, ...(plain(object) as object) };
}

function phaseOf(object: Owned): unknown {
  return (object['status'] as { readonly phase?: string } | undefined)?.phase;
}

/** Groups a cluster's objects by name, so that both their number and their content are compared. */
export function objectsIn(list: string): Readonly<Record<string, string>> {
  const { items } = JSON.parse(list) as { items: readonly Owned[] };
  const found = new Map<string, string[]>();
  for (const object of items) {
    const key = `${object.kind} ${object.metadata.namespace ?? ''}/${nameOf(object)}`;
    found.set(key, [...(found.get(key) ?? []), JSON.stringify(bodyOf(object), null, 1)]);
  }
  return Object.fromEntries(
    [...found]
      .sort(([one], [other]) => (one < other ? -1 : 1))
      .map(([key, bodies]) => [key, bodies.sort().join('\n')]),
  );
}

/** Reads a cluster's objects on a master, and masks values that differ in every run. */
export async function objectsOf(master: LabHost): Promise<Readonly<Record<string, string>>> {
  return objectsIn(
    await master.succeed(
      `kubectl --kubeconfig /etc/kubernetes/admin.conf get ${kinds} --all-namespaces --selector '!lab-writes' -o json`,
    ),
  );
}
