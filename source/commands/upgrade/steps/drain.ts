import { apiAccess } from '../../../cluster/access';
import type { Change } from '../../../engine/change';
import type { HostReader } from '../../../engine/host';
import { step, type Step } from '../../../engine/step';
import type { Master } from '../../../inputs/master';
import type { Settings } from '../../../inputs/settings';
import {
  askApi,
  items,
  LONG_LIST,
  runKubectl,
  type ApiAccess,
  type Node,
  type Pod,
} from '../../../kubernetes/api';
import { askNode, askNodes, isReady } from '../../../kubernetes/master-node';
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
        hasOtherWorker(api, apiAccess(here), own, settings),
        // After a drain, the cache may still have its pods.
        readPods(api, apiAccess(here), hostname, { cached: !cordoned }),
      ]);
      const left = pods.filter(isMovable);
      const moves =
        elsewhere &&
        left.every(hasController) &&
        (!cordoned || (await anyLeaves(api, apiAccess(here), left)));
      return { due: !upgraded && moves, cordoned };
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
  own: Node | undefined,
  { facts }: Settings,
): Promise<boolean> {
  if (own === undefined) return false;
  const isIn = async (path: string): Promise<boolean> => {
    const nodes = (items(await askApi(host, access, path, LONG_LIST)) ?? []) as readonly Node[];
    return nodes.some(one => isOpen(one, own, roleLabels(facts)));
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

/** Whether an operator has cordoned a node that is not Ready: `--ssh` leaves it out. Any other one stops the upgrade, which may have broken its kubelet. */
export function isSetAside(node: Node): boolean {
  return !isReady(node) && node.spec?.unschedulable === true && node.metadata.annotations?.[MARK] === undefined;
}

/** These taints outlast their cause by seconds, as on the worker that was upgraded just before. */
const LAGGING = /^node\.kubernetes\.io\/(?:not-ready|unreachable|unschedulable)$/;

/** Whether `node` is another worker that takes pods. The pods of `own` are known to tolerate only the taints of `own`. */
function isOpen(node: Node, own: Node, masterLabels: readonly string[]): boolean {
  const isMaster = masterLabels.some(label => node.metadata.labels?.[label] !== undefined);
  const repels = node.spec?.taints?.some(
    ({ key, value, effect }) =>
      effect !== 'PreferNoSchedule' &&
      !LAGGING.test(key) &&
      !own.spec?.taints?.some(one => one.key === key && one.value === value),
  );
  const isOther = node.metadata.name !== own.metadata.name;
  return isOther && !isMaster && isReady(node) && node.spec?.unschedulable !== true && repels !== true;
}

/** Pods of DaemonSets and static pods stay. */
function isMovable({ metadata, status }: Pod): boolean {
  const stays =
    metadata.ownerReferences?.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node') === true ||
    metadata.annotations?.['kubernetes.io/config.source'] === 'file';
  return !stays && !['Succeeded', 'Failed'].includes(status?.phase ?? '');
}

/** Another owner is not enough for `kubectl drain` (kubectl/pkg/drain/filters.go, unreplicatedFilter). */
function hasController({ metadata }: Pod): boolean {
  return metadata.ownerReferences?.some(({ controller }) => controller === true) === true;
}

/** Whether an evicted pod is replaced on another node. One that tolerates the cordon, or was created with a nodeName, could come back. */
export function leaves(pod: Pod): boolean {
  const ignoresCordon = pod.spec?.tolerations?.some(
    ({ key = '', effect = 'NoSchedule' }) =>
      ['', 'node.kubernetes.io/unschedulable'].includes(key) && effect === 'NoSchedule',
  );
  // A node may not read the controller. The scheduler's binding is not recorded in these fields (BindingREST in pkg/registry/core/pod).
  // A server-side apply to a pod without them assigns all existing fields to before-first-apply (skipNonAppliedManager).
  const isPinned = pod.metadata.managedFields?.some(
    ({ manager, fieldsV1 }) =>
      manager !== 'before-first-apply' && 'f:nodeName' in (fieldsV1?.['f:spec'] ?? {}),
  );
  return isMovable(pod) && hasController(pod) && ignoresCordon !== true && isPinned !== true;
}

interface Controller {
  readonly spec?: { readonly template?: { readonly spec?: { readonly nodeName?: string } } };
}

/** Before 1.18, a pod has no managedFields, and only its controller shows that the template names the node. */
async function anyLeaves(host: HostReader, access: ApiAccess, pods: readonly Pod[]): Promise<boolean> {
  for (const { metadata } of pods.filter(leaves)) {
    const { apiVersion, kind = '', name = '' } = metadata.ownerReferences?.find(one => one.controller) ?? {};
    if (apiVersion === undefined) return true;
    const group = `${apiVersion === 'v1' ? '/api' : '/apis'}/${apiVersion}`;
    const path = `${group}/namespaces/${metadata.namespace ?? ''}/${kind.toLowerCase()}s/${name}`;
    const owner = await askApi(host, access, path);
    if (owner.kind !== 'found' || !(owner.body as Controller).spec?.template?.spec?.nodeName) return true;
  }
  return false;
}

function run(title: string, ...args: readonly string[]): Change {
  return runKubectl(title, args, { timeoutMs: DRAIN_MS });
}
