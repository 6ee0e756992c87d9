import type { Probe } from '../../engine/change';
import type { Master } from '../../inputs/master';
import { listCondition, type ApiAccess, type Pod } from '../api/api';
import { cpuOf } from '../cpu-requests';
import { masterJob, jobPath } from '../masters/job';
import { etcdPodListing, jobName, staticPodName } from '../api/names';
import type { KubeObject } from '../api/objects';

/** The name of the Job that replaces etcd's init pod on one master. */
export function swapName({ hostname }: Master): string {
  return jobName('etcd-swap', hostname);
}

/** Its API path. */
export function swapPath(master: Master): string {
  return jobPath(swapName(master));
}

/**
 * The Job that replaces the init pod by the cluster pod on one node.
 * `vip` is the address that moves first if that node has it.
 */
export function swapJob(master: Master, image: string, script: string, vip?: string): KubeObject {
  const env = vip === undefined ? [] : [{ name: 'VIP', value: vip }];
  const cpu = cpuOf('swap');
  return masterJob(master, { name: swapName(master), container: 'swap', image, script, env, cpu });
}

/**
 * The condition that the cluster pod runs on a master, according to that apiserver.
 * Its manifest is written only after the init pod has stopped, although the API may still list the init pod.
 */
export function clusterPodRuns(access: ApiAccess, { hostname }: Master): Probe {
  const name = staticPodName('etcd-cluster', hostname);
  const list = etcdPodListing(hostname);
  return listCondition(`the cluster pod of etcd runs on ${hostname}`, access, list, items => {
    const pods = items as readonly Pod[];
    const runs = pods.some(({ metadata, status }) => metadata.name === name && status?.phase === 'Running');
    if (runs) return undefined;
    if (pods.length === 0) return `no pod of etcd is listed on ${hostname}`;
    return pods.map(({ metadata, status }) => `${metadata.name} ${status?.phase ?? ''}`.trim()).join(', ');
  });
}
