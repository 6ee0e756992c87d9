import type { HostReader } from '../engine/host';
import { kubeletVersion, present, readTexts } from '../hosts/ask';
import { KEPT_KUBEADM_CONFIG, KUBEADM_CONFIG, KUBELET_ADDRESS_DROP_IN, KUBELET_CONF } from '../hosts/paths';
import { DEFAULT_KUBE_VERSION, factsFor } from '../versions/table';
import { runtimeOfNode } from './container-runtime';
import type { NotAsked } from './registry-access';
import { resolve, type RawVariables, type Resolved, type Value } from './resolve';
import type { Problem } from './settings';

const OF_OUR_NODE = [KUBELET_CONF, KUBELET_ADDRESS_DROP_IN];

const LAST_WITH_DOCKER: Value = { value: '1.23.17', source: "the last for this node's docker" };

const UNKNOWN: Problem = {
  field: 'KUBE_VERSION',
  value: '',
  where: 'default',
  wrong: "is not set, and this node's kubelet does not tell its version",
  right: "the cluster's version, which `kubectl get nodes` shows on a master",
};

/**
 * Resolves the variables for a host. Unless the operator names a version, the host keeps the one that it has: a new default changes
 * no cluster. The default's line in an included file names none.
 */
export async function resolveHere(
  raw: RawVariables & { readonly registry?: NotAsked },
  host: HostReader,
): Promise<Resolved> {
  const resolved = resolve(raw);
  const named = resolved.values.get('KUBE_VERSION');
  const isOfIncludedFile = raw.file?.isIncluded === true && named?.source.startsWith(`${raw.file.label}:`);
  if (named !== undefined && !(isOfIncludedFile === true && named.value === DEFAULT_KUBE_VERSION))
    return resolved;
  const at = (value: Value): Resolved => ({
    ...resolved,
    values: new Map([...resolved.values, ['KUBE_VERSION', value]]),
  });
  // Only root can read a master's files.
  const here = await versionHere(host).catch(() => undefined);
  if (here !== undefined && factsFor(here.value) !== undefined) return at(here);
  const isOurNode = (await present(host, OF_OUR_NODE).catch(() => [])).length === OF_OUR_NODE.length;
  if (isOurNode && raw.registry === undefined)
    return { ...resolved, problems: [...resolved.problems, UNKNOWN] };
  // A node with a damaged kubelet can still be reset, and its container runtime must fit the version for that.
  return (await runtimeOfNode(host)) === 'docker' ? at(LAST_WITH_DOCKER) : resolved;
}

/** The version of this master's cluster, even an unfinished one; else that of the kubelet, if this host is a node or is prepared for one. */
async function versionHere(host: HostReader): Promise<Value | undefined> {
  const configuration = (await readTexts(host, [KEPT_KUBEADM_CONFIG, KUBEADM_CONFIG])).find(Boolean);
  if (configuration !== undefined) {
    // The first screen of a new host does not need the YAML parser.
    const { fieldIn } = await import('../formats/kubeadm-configuration');
    const value = fieldIn(configuration, 'kubernetesVersion')?.replace(/^v/, '');
    if (value !== undefined) return { value, source: "the cluster's record" };
  }
  if ((await present(host, OF_OUR_NODE)).length === 0) return undefined;
  const value = await kubeletVersion(host);
  return value === undefined ? undefined : { value, source: "this host's kubelet" };
}
