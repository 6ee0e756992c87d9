import type { MasterStatus } from '../../engine/event';
import type { HostReader } from '../../engine/host';
import type { Observer } from '../../engine/watch';
import { apiRequest, askApi, type NodeObject } from '../../kubernetes/api/api';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import {
  deletedNode,
  isReporting,
  isReady,
  masterReport,
  readyCondition,
  refusalOf,
} from '../../kubernetes/masters/node';
import { apiAccess } from '../access';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';

const INTERVAL_MS = 3000;

/** Observes all masters for the screens: the reports on their nodes, and whether each apiserver answers. Silent without a cluster. */
export function masters(settings: Settings, master: Master): Observer {
  const all = allMasters(settings, master);
  return {
    intervalMs: INTERVAL_MS,
    observe: async host => {
      // By name: the list of a large cluster's nodes has megabytes.
      const nodes: (NodeObject | undefined)[] = [];
      for (const { hostname } of all) {
        const answer = await askApi(host, apiAccess(master), `/api/v1/nodes/${hostname}`);
        if (answer.kind === 'silent') return [];
        nodes.push(answer.kind === 'found' ? (answer.body as NodeObject) : undefined);
      }
      const statuses = await Promise.all(
        all.map(async (one, index) =>
          statusOf(one, nodes[index], await apiserverOf(host, master, one), index === 0),
        ),
      );
      return statuses.map(status => ({ type: 'master', master: status }));
    },
  };
}

async function apiserverOf(host: HostReader, first: Master, one: Master): Promise<MasterStatus['apiserver']> {
  const access = { ...apiAccess(first), address: one.address };
  const answer = await host.request({ ...apiRequest(access, '/healthz'), timeoutMs: 3000 });
  if ('error' in answer) return 'absent';
  return answer.status === 200 && answer.body.startsWith('ok') ? 'healthy' : 'unhealthy';
}

function statusOf(
  { hostname, address }: Master,
  node: NodeObject | undefined,
  apiserver: MasterStatus['apiserver'],
  first: boolean,
): MasterStatus {
  const name = { name: hostname, address };
  if (node === undefined) {
    // If it serves the API, its node was deleted.
    const lastError = apiserver === 'healthy' ? deletedNode(hostname).message : 'not joined yet';
    return { ...name, joined: false, files: 'absent', apiserver, ready: false, lastError };
  }
  const report = masterReport(node);
  // kubeadm created the first master, so it has no report.
  const unsaid = first ? 'complete' : 'absent';
  const files = report === undefined ? unsaid : report.complete ? 'complete' : 'incomplete';
  const ready = isReady(node);
  const lastError = errorOf(node, files, apiserver, ready);
  return {
    ...name,
    joined: true,
    files,
    apiserver,
    ready,
    ...(lastError === undefined ? {} : { lastError }),
  };
}

/** The first problem; later ones are only its consequences. */
function errorOf(
  node: NodeObject,
  files: MasterStatus['files'],
  apiserver: MasterStatus['apiserver'],
  ready: boolean,
): string | undefined {
  if (!isReporting(node))
    return 'it does not report to the cluster any more: it is off, or cannot reach the API';
  const refusal = refusalOf(node);
  if (refusal !== undefined) return refusal;
  const report = masterReport(node);
  const [missing] = report?.missing ?? [];
  if (missing !== undefined) return `${missing} is missing`;
  if (files === 'absent') return 'it has no files yet';
  if (apiserver === 'absent') return 'its apiserver does not answer yet';
  if (apiserver === 'unhealthy') return 'its apiserver is not healthy';
  const [changed] = report?.changed ?? [];
  if (changed !== undefined) return `${changed} was changed by someone else`;
  if (ready) return undefined;
  return readyCondition(node)?.message ?? 'not Ready';
}
