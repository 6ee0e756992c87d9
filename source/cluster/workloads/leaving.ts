import { kubeconfigServer } from '../../formats/kubeconfig';
import type { HostReader } from '../../engine/host';
import { readText, readUnit } from '../../hosts/ask';
import { CLUSTER_CA, KUBELET_CLIENT, KUBELET_CONF } from '../../hosts/paths';
import { apiAccess } from '../access';
import { answerOf } from '../etcd/answers';
import type { Membership } from '../etcd/membership';
import { readWorkloads, type Workloads } from './read';

/**
 * The workloads of this host, before it leaves its cluster; undefined if it is no node.
 * A run that has `started` and stopped the kubelet has passed this question, and may have deleted the credentials for it.
 */
export async function ownWorkloads(
  host: HostReader,
  membership: Membership,
  { started }: { readonly started: boolean },
): Promise<Workloads | undefined> {
  const found = await readOwn(host, membership);
  if (!started || found === undefined || found.unanswered.length === 0) return found;
  return ['inactive', 'failed'].includes((await readUnit(host, 'kubelet.service')).active)
    ? undefined
    : found;
}

async function readOwn(host: HostReader, membership: Membership): Promise<Workloads | undefined> {
  const { own, role, others } = membership;
  if (role.kind === 'worker') {
    const server = kubeconfigServer(await readText(host, KUBELET_CONF));
    const address = /^https:\/\/(\[.*\]|[^:/]+)/.exec(server ?? '')?.[1];
    // Its join has not come far enough to run pods.
    if (address === undefined) return undefined;
    const access = {
      address,
      caFile: CLUSTER_CA.certPath,
      certFile: KUBELET_CLIENT,
      keyFile: KUBELET_CLIENT,
    };
    return readWorkloads(host, access, own.hostname, { volumes: 'claimed' });
  }
  if (role.kind !== 'master') return undefined;
  // An apiserver answers only as long as its etcd member does.
  const asked = [own, ...others].find(one => answerOf(membership, one).healthy) ?? own;
  return readWorkloads(host, apiAccess(asked), own.hostname, { volumes: 'all' });
}
