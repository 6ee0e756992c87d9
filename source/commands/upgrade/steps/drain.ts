import { apiAccess } from '../../../cluster/access';
import type { Change } from '../../../engine/change';
import type { HostReader } from '../../../engine/host';
import { step, type Step } from '../../../engine/step';
import type { Master } from '../../../inputs/master';
import type { Settings } from '../../../inputs/settings';
import {
  askApi,
  items,
  kubectl,
  LONG_LIST,
  WHILE_UNANSWERED,
  type ApiAccess,
  type Node,
  type Pod,
} from '../../../kubernetes/api';
import { askNode, askNodes, isReporting, isReady } from '../../../kubernetes/master-node';
import { roleLabels } from '../../../versions/table';
import type { Upgrade } from '../upgrade';
import { apiHost } from './backup';

/** Marks a node that this program has drained, so that nodes that an operator has cordoned stay cordoned. */
const MARK = 'kube-el7-install/drained';
const DRAIN_MS = 15 * 60_000;
/** A PodDisruptionBudget may refuse an eviction for ever. */
const PATIENCE = '--timeout=600s';

/** The command that drains a worker, for people and for the step; kubectl here already has the new version. */
export function drainArguments({ facts }: Settings, hostname: string): readonly string[] {
  return ['drain', hostname, '--ignore-daemonsets', facts.drainFlag];
}

/**
 * Drains a worker before its kubelet is upgraded. Skips that if no other node can take the pods, or if a pod has no controller:
 * `kubectl drain` would move none, or with --force delete that pod permanently. The pods then keep running during the upgrade.
 */
export function drainWorker({ here, settings }: Upgrade, { hostname }: Master): Step {
  return step({
    id: `upgrade-drain-${hostname}`,
    title: `Move the pods of ${hostname} to other nodes`,
    probe: async host => {
      const api = await apiHost(host, { unlessDown: false });
      const own = await askNode(api, apiAccess(here), hostname);
      const upgraded = own?.status.nodeInfo?.kubeletVersion === `v${settings.kubeVersion}`;
      const cordoned = own?.spec?.unschedulable === true;
      const [elsewhere, pods] = await Promise.all([
        hasOtherWorker(api, apiAccess(here), hostname, settings),
        // After a drain, the cache may still have its pods.
        readPods(api, apiAccess(here), hostname, { cached: !cordoned }),
      ]);
      const left = pods.filter(isMovable);
      const moves = elsewhere && left.every(hasController) && !(cordoned && left.length === 0);
      return { due: own !== undefined && !upgraded && moves, cordoned };
    },
    plan: ({ due, cordoned }) =>
      due
        ? [
            cordoned
              ? []
              : run(
                  `Annotate ${hostname} as drained`,
                  'annotate',
                  'node',
                  hostname,
                  '--overwrite',
                  `${MARK}=yes`,
                ),
            run(`Drain ${hostname}`, ...drainArguments(settings, hostname), PATIENCE),
          ]
        : [],
  });
}

/** The pods of a node; none without an answer. Unless `cached`, the apiserver reads all pods of the cluster from etcd for that. */
export async function readPods(
  host: HostReader,
  access: ApiAccess,
  hostname: string,
  { cached = false } = {},
): Promise<readonly Pod[]> {
  const path = `/api/v1/pods?fieldSelector=spec.nodeName%3D${hostname}${cached ? '&resourceVersion=0' : ''}`;
  return (items(await askApi(host, access, path, LONG_LIST)) ?? []) as readonly Pod[];
}

/** Whether a worker could take the pods of a node. Usually one of the first nodes can, so that the whole list is not read for each node. */
export async function hasOtherWorker(
  host: HostReader,
  access: ApiAccess,
  hostname: string,
  { facts }: Settings,
): Promise<boolean> {
  const isIn = async (path: string): Promise<boolean> => {
    const nodes = (items(await askApi(host, access, path, LONG_LIST)) ?? []) as readonly Node[];
    return nodes.some(one => one.metadata.name !== hostname && isOpen(one, roleLabels(facts)));
  };
  return (await isIn('/api/v1/nodes?limit=20')) || isIn('/api/v1/nodes');
}

/** Lets pods run on a worker again, or on all, if this program has drained it. */
export function uncordon({ here }: Upgrade, worker?: Master): Step {
  return step({
    id: worker === undefined ? 'upgrade-uncordon' : `upgrade-uncordon-${worker.hostname}`,
    title: `Let pods run on ${worker?.hostname ?? 'drained workers'} again`,
    probe: async host => {
      const api = await apiHost(host);
      const nodes =
        worker === undefined
          ? ((await askNodes(api, apiAccess(here))) ?? [])
          : [await askNode(api, apiAccess(here), worker.hostname)];
      return nodes.flatMap(one => (one?.metadata.annotations?.[MARK] === undefined ? [] : one.metadata.name));
    },
    plan: drained =>
      drained.flatMap(name => [
        run(`Uncordon ${name}`, 'uncordon', name),
        run(`Remove the drain's annotation from ${name}`, 'annotate', 'node', name, `${MARK}-`),
      ]),
  });
}

/** Whether an operator has cordoned a node that is down: `--ssh` leaves it out. Any other one stops the upgrade, which may have broken its kubelet. */
export function isSetAside(node: Node): boolean {
  return (
    !isReporting(node) && node.spec?.unschedulable === true && node.metadata.annotations?.[MARK] === undefined
  );
}

/** A worker that takes pods. */
function isOpen(node: Node, masterLabels: readonly string[]): boolean {
  const isMaster = masterLabels.some(label => node.metadata.labels?.[label] !== undefined);
  return !isMaster && isReady(node) && node.spec?.unschedulable !== true;
}

/** Pods of DaemonSets and static pods stay. */
export function isMovable({ metadata, status }: Pod): boolean {
  const stays =
    metadata.ownerReferences?.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node') === true;
  return !stays && !['Succeeded', 'Failed'].includes(status?.phase ?? '');
}

export function hasController({ metadata }: Pod): boolean {
  return metadata.ownerReferences !== undefined;
}

function run(title: string, ...args: readonly string[]): Change {
  return { kind: 'run', title, command: kubectl(...args), timeoutMs: DRAIN_MS, retry: WHILE_UNANSWERED };
}
