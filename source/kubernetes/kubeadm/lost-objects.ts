import { KUBEADM_CONFIG } from '../../hosts/paths';
import { tenthAddress } from '../../inputs/ipv4';
import type { Settings } from '../../inputs/settings';
import { roleLabels } from '../../versions/table';
import {
  CLUSTER_INFO_BINDING,
  CLUSTER_INFO_MAP,
  COREDNS,
  COREDNS_MAP,
  KUBE_DNS,
  KUBEADM_CONFIG_MAP,
  kubeadmPhases,
  kubeletConfigMap,
  PROXY,
  PROXIER_BINDING,
  PROXY_BINDING,
  PROXY_MAP,
  phaseCommand,
  type KubeadmObjects,
  type KubeadmPhases,
} from './kubeadm-config';
import { objectTitle } from '../api/names';
import { pathOf, type KubeObject } from '../api/objects';
import { PERMISSIONS } from '../api/permissions';
import { asServed } from '../api/served';

/** How to restore one item: with a phase of kubeadm, or by creating it separately. */
export type Remedy = keyof KubeadmPhases | 'node' | 'labels' | 'cluster-info' | 'dns-service' | 'permission';

/** A missing item, and what happens: a remedy, or the reason to leave it with the manual solution. */
export type Lost = { readonly what: string } & (
  | { readonly remedy: Exclude<Remedy, 'permission'> }
  | { readonly remedy: 'permission'; readonly object: KubeObject }
  | { readonly because: string; readonly otherwise?: string }
);

/** The missing objects of a finished cluster. If the cluster works without an object, someone has deleted or replaced it intentionally, so it is not restored. */
export function missingObjects(found: KubeadmObjects, settings: Settings): readonly Lost[] {
  const { there, node } = found;
  const { facts } = settings;
  const lacks = (path: string): boolean => !there.has(path);
  const labels = unlabelled(found, settings);
  return [
    ...lostUploads(lacks, facts),
    ...lostPermissions(found, facts),
    ...(node === undefined ? [mended('the node of this host', 'node')] : []),
    ...(labels.length === 0 || node === undefined
      ? []
      : [mended(`the label ${labels.join(' and ')} of node ${node.metadata.name}`, 'labels')]),
    ...lostOfJoins(lacks),
    ...lostOfDns(found, lacks, settings),
    ...lostOfProxy(found, lacks, facts),
  ];
}

/**
 * Checks the last object that each of kubeadm's phases creates, and returns the missing ones. The phases are the same in all
 * supported versions: upload-config, mark-control-plane, bootstrap-token, addon coredns, addon kube-proxy.
 */
export function unmadeObjects(found: KubeadmObjects, settings: Settings): readonly string[] {
  const last = [
    ...[KUBEADM_CONFIG_MAP, settings.facts.earlyKubeadm ? COREDNS : kubeletConfigMap(settings.facts)],
    ...[CLUSTER_INFO_BINDING, KUBE_DNS, settings.facts.oldKubeadm ? PROXIER_BINDING : PROXY_BINDING],
  ];
  return [...last.filter(path => !found.there.has(path)), ...unlabelled(found, settings)];
}

function unlabelled({ node }: KubeadmObjects, settings: Settings): readonly string[] {
  return roleLabels(settings.facts).filter(label => node?.metadata.labels?.[label] === undefined);
}

type Lacks = (path: string) => boolean;

/** The configurations that joining nodes read, and their permission to do that. */
function lostUploads(lacks: Lacks, facts: Settings['facts']): readonly Lost[] {
  return (['kubeadm', 'kubelet'] as const).flatMap(phase => {
    const names = kubeadmPhases(facts)[phase].writes.filter(lacks).map(objectTitle);
    return names.length === 0 ? [] : [mended(names.join(' and '), phase)];
  });
}

/** Another CoreDNS or kube-proxy has an account and permissions of its own. Kubelets that do not renew their certificates have other ones. */
function lostPermissions({ there }: KubeadmObjects, facts: Settings['facts']): readonly Lost[] {
  return PERMISSIONS.filter(({ object }) => !there.has(pathOf(object)))
    .filter(({ by }) => by !== undefined || facts.kubeletRotation)
    .filter(({ by }) => by === undefined || podOf(there.get(by.path)).serviceAccountName === by.account)
    .map(({ object }) => ({
      what: `the ${object.kind} ${object.metadata.name}`,
      remedy: 'permission',
      object: asServed(facts, object),
    }));
}

function mended(what: string, remedy: Exclude<Remedy, 'permission'>): Lost {
  return { what, remedy };
}

function left(what: string, because: string, otherwise?: string): Lost {
  return { what, because, ...(otherwise === undefined ? {} : { otherwise }) };
}

/**
 * Without the binding, only authenticated clients can read cluster-info. The Kubernetes documentation recommends that as hardening
 * ("kubeadm join": Turning off public access to the cluster-info ConfigMap).
 */
function lostOfJoins(lacks: Lacks): readonly Lost[] {
  const unbound = lacks(CLUSTER_INFO_BINDING)
    ? [
        left(
          'the RoleBinding kubeadm:bootstrap-signer-clusterinfo in kube-public',
          'it may have been removed for hardening; without it, nodes cannot join with the join command',
          PUBLISH_CLUSTER_INFO,
        ),
      ]
    : [];
  if (!lacks(CLUSTER_INFO_MAP)) return unbound;
  const what = 'the ConfigMap cluster-info in kube-public';
  if (unbound.length === 0) return [mended(what, 'cluster-info')];
  return [...unbound, left(what, 'it cannot be read without that RoleBinding')];
}

function lostOfDns({ there, dns, dnsAddresses }: KubeadmObjects, lacks: Lacks, settings: Settings) {
  const lost: readonly (readonly [string, boolean])[] = [
    ['the Service kube-dns', lacks(KUBE_DNS)],
    ['the Deployment coredns', lacks(COREDNS)],
    ['the ConfigMap coredns', lacks(COREDNS_MAP) && uses(there.get(COREDNS), 'coredns')],
  ];
  const names = lost.filter(([, is]) => is).map(([what]) => what);
  const [first] = names;
  if (first === undefined) return [];
  const what = names.join(' and ');
  const ours = [settings.clusterDns, tenthAddress(settings.serviceSubnet)];
  if (!dnsAddresses.some(address => ours.includes(address)))
    return [left(what, `the kubelet configures pods to use the DNS server ${dnsAddresses.join(', ')}`)];
  // A CoreDNS without its configuration keeps working until it is restarted.
  if (dns !== undefined && !lost[2]?.[1]) return [left(what, `the Service ${dns} replaces it`)];
  return [mended(what, names.length === 1 && lacks(KUBE_DNS) ? 'dns-service' : 'coredns')];
}

function lostOfProxy({ there, serviceAnswers }: KubeadmObjects, lacks: Lacks, facts: Settings['facts']) {
  const what = 'the DaemonSet kube-proxy';
  const back = [...phaseCommand(facts, 'addon', 'kube-proxy'), '--config', KUBEADM_CONFIG].join(' ');
  // Both are deleted if another program replaces kube-proxy (Cilium's documentation, "Kubernetes Without kube-proxy").
  if (lacks(PROXY) && lacks(PROXY_MAP))
    return [left(`${what} with its ConfigMap`, 'both are removed if another program replaces it', back)];
  if (lacks(PROXY))
    return serviceAnswers
      ? [left(what, 'Services are reachable from this host without it', back)]
      : [mended(what, 'kube-proxy')];
  if (lacks(PROXY_MAP) && uses(there.get(PROXY), 'kube-proxy'))
    return [mended('the ConfigMap kube-proxy', 'kube-proxy')];
  if (facts.oldKubeadm || !lacks(PROXY_BINDING)) return [];
  return [
    left(
      'the RoleBinding kube-proxy in kube-system',
      'nodes can join without it',
      'kubectl create rolebinding kube-proxy --namespace kube-system --role kube-proxy --group system:bootstrappers:kubeadm:default-node-token',
    ),
  ];
}

/** Whether the pods of a workload mount that ConfigMap. */
function uses(workload: object | undefined, map: string): boolean {
  return podOf(workload).volumes?.some(({ configMap }) => configMap?.name === map) ?? false;
}

interface PodSpec {
  readonly serviceAccountName?: string;
  readonly volumes?: readonly { readonly configMap?: { readonly name?: string } }[];
}

function podOf(workload: object | undefined): PodSpec {
  const { spec } = (workload ?? {}) as {
    readonly spec?: { readonly template?: { readonly spec?: PodSpec } };
  };
  return spec?.template?.spec ?? {};
}

/** The command that lets joining nodes read cluster-info. */
export const PUBLISH_CLUSTER_INFO =
  'kubectl create rolebinding kubeadm:bootstrap-signer-clusterinfo --namespace kube-public --role kubeadm:bootstrap-signer-clusterinfo --user system:anonymous';
