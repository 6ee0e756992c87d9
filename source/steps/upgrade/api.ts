import type { Cluster } from '../../cluster/cluster';
import { requiringApi } from '../../cluster/required-answers';
import type { HostReader } from '../../engine/host';
import { readKept } from './backup';
import { apiAccess } from '../../cluster/access';
import type { NodeObject } from '../../kubernetes/api/api';
import { askNodes } from '../../kubernetes/masters/node';

/** The host for requests that a decision depends on. An unfinished upgrade may have broken the apiserver here, and must go on or back without it. */
export async function apiHost(host: HostReader, { unlessDown = true } = {}): Promise<HostReader> {
  return (await readKept(host)) === undefined ? requiringApi(host, { unlessDown }) : host;
}

/** The nodes of the cluster; [] if the apiserver here is down, or fails during an unfinished upgrade. Otherwise, no answer throws. */
export async function nodesOf(host: HostReader, { here }: Cluster): Promise<readonly NodeObject[]> {
  return (await askNodes(await apiHost(host), apiAccess(here))) ?? [];
}
