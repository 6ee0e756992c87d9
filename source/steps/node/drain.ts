import { apiAccess } from '../../cluster/access';
import { run, until, type Change, type PlannedChanges } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import {
  askApi,
  askObject,
  items,
  kubectl,
  listCondition,
  LONG_LIST,
  runKubectl,
  WHILE_UNANSWERED,
  type ApiAccess,
  type Node,
  type Pod,
} from '../../kubernetes/api/api';
import { readPods, askNode, askNodes, isReady, kubeletVersionOf } from '../../kubernetes/masters/node';
import { NODES, podListing } from '../../kubernetes/api/names';
import { roleLabels } from '../../versions/table';
import type { Upgrade } from '../../commands/upgrade/upgrade';
import { apiHost } from '../../commands/upgrade/steps/backup';

/** Marks a node that this program has drained, so that nodes that an operator has cordoned stay cordoned. */
const MARK = 'kube-el7-install/drained';
/** A PodDisruptionBudget may refuse an eviction for ever. */
const PATIENCE_MS = 10 * 60_000;
const STUCK_MS = 5 * 60_000;

/** The command that drains a worker, for people; kubectl here already has the new version. */
export function drainArguments({ facts }: Settings, hostname: string): readonly string[] {
  return ['drain', hostname, '--ignore-daemonsets', facts.drainFlag];
}

/** What the drain of a worker has to do. `staying` are the pods that it cannot move. */
export async function readDrain(
  api: HostReader,
  { here, settings }: Pick<Upgrade, 'here' | 'settings'>,
  hostname: string,
) {
  const access = apiAccess(here);
  const own = await askNode(api, access, hostname);
  const running = own === undefined ? '' : kubeletVersionOf(own);
  if (running === settings.kubeVersion) return undefined;
  const cordoned = own?.spec?.unschedulable === true;
  const [elsewhere, pods] = await Promise.all([
    hasOtherWorker(api, access, own, settings),
    // After a drain, the cache may still have its pods.
    readPods(api, access, hostname, { cached: !cordoned }),
  ]);
  const pinned = elsewhere ? await pinnedByTemplate(api, access, pods) : [];
  const goes = (pod: Pod): boolean =>
    elsewhere && leaves(pod) && !isStuck(pod) && !pinned.includes(nameOf(pod));
  const staying = pods.filter(pod => isMovable(pod) && !goes(pod)).map(nameOf);
  return { running, cordoned, elsewhere, pods, goes, staying };
}

/**
 * Drains a worker before its kubelet is upgraded, if another one can take the pods: a new minor version may restart
 * all containers (kubernetes#129385). The pods are listed after the cordon, when no more can arrive.
 */
export function drainWorker(upgrade: Upgrade, { hostname }: Master): readonly [Step, Step] {
  const probe = async (host: HostReader) =>
    readDrain(await apiHost(host, { unlessDown: false }), upgrade, hostname);
  const cordon = (found: Awaited<ReturnType<typeof probe>>, note = ''): PlannedChanges =>
    found?.elsewhere !== true || found.cordoned
      ? []
      : [
          byAdmin(
            `Annotate ${hostname} as drained${note}`,
            'annotate',
            'node',
            hostname,
            '--overwrite',
            `${MARK}=yes`,
          ),
          byAdmin(`Cordon ${hostname}${note}`, 'cordon', hostname),
        ];
  const evictor = { hostname, access: apiAccess(upgrade.here), by: kubectl };
  return [
    step({ id: `upgrade-cordon-${hostname}`, title: `Keep new pods off ${hostname}`, probe, plan: cordon }),
    step({
      id: `upgrade-drain-${hostname}`,
      title: `Move the pods of ${hostname} to other nodes`,
      probe,
      // Another worker may have become available only after the step before. A plan shows the cordon in both steps.
      plan: found =>
        found?.pods.some(found.goes) === true
          ? [cordon(found, ', unless already done'), evictions(evictor, found.pods, found.goes)]
          : [],
    }),
  ];
}

/** Whether a pod is still Terminating long after its grace period, whose end is `deletionTimestamp`: a finalizer or a busy mount holds it. */
export function isStuck({ metadata: { deletionTimestamp = '' } }: Pod): boolean {
  return Date.now() - Date.parse(deletionTimestamp) > STUCK_MS;
}

interface Evictor {
  readonly hostname: string;
  readonly access: ApiAccess;
  readonly by: typeof kubectl;
}

/**
 * Evicts those pods of a cordoned node that `goes` selects, and waits until they have left. `kubectl drain` would
 * refuse or delete a pod without a controller, and wait for a stuck one: it has no flag against that before 1.18.
 */
export function evictions(
  { hostname, access, by }: Evictor,
  pods: readonly Pod[],
  goes: (pod: Pod) => boolean,
): PlannedChanges {
  const list = podListing(hostname);
  const left = listCondition(`the pods have left ${hostname}`, access, list, now => {
    const names = (now as readonly Pod[]).filter(goes).map(nameOf);
    return names.length === 0 ? undefined : `still there: ${names.join(', ')}`;
  });
  const due = pods.filter(goes);
  const undeleted = due.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  return due.length === 0 ? [] : [undeleted.map(pod => evict(pod, by)), until(left, PATIENCE_MS)];
}

function evict({ metadata: { name, namespace = '' } }: Pod, by: Evictor['by']): Change {
  const path = `/api/v1/namespaces/${namespace}/pods/${name}/eviction`;
  // Until 1.21, there is no other version; later ones accept this one, too (EvictionREST.AcceptsGroupVersion).
  const eviction = { apiVersion: 'policy/v1beta1', kind: 'Eviction', metadata: { name, namespace } };
  return run(
    `Evict ${namespace}/${name}`,
    { ...by('create', '--raw', path, '--filename', '-'), input: JSON.stringify(eviction) },
    PATIENCE_MS,
    {
      retry: {
        while: `TooManyRequests|disruption budget|${WHILE_UNANSWERED.while}`,
        meaning: 'a PodDisruptionBudget does not allow it yet, or the cluster does not answer',
        withinMs: PATIENCE_MS,
      },
      // A namespace that is being deleted refuses evictions, and deletes its pods itself (kubectl/pkg/drain/drain.go, evictPods).
      already: 'NotFound|not found|because it is being terminated',
      undo: [],
    },
  );
}

function nameOf({ metadata: { name, namespace = '' } }: Pod): string {
  return `${namespace}/${name}`;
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
  return (await isIn(`${NODES}?limit=20`)) || isIn(NODES);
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
        byAdmin(`Uncordon ${name}`, 'uncordon', name),
        byAdmin(`Remove the drain's annotation from ${name}`, 'annotate', 'node', name, `${MARK}-`),
      ]),
  });
}

/** Whether an operator has cordoned a node that is not Ready: `--ssh` leaves it out. Any other one stops the upgrade, which may have broken its kubelet. */
export function isSetAside(node: Node): boolean {
  return (
    !isReady(node) && node.spec?.unschedulable === true && node.metadata.annotations?.[MARK] === undefined
  );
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

/** Another owner is not enough, as for `kubectl drain` (kubectl/pkg/drain/filters.go, unreplicatedFilter). */
function hasController({ metadata }: Pod): boolean {
  return metadata.ownerReferences?.some(({ controller }) => controller === true) === true;
}

const FIRST_APPLY = 'before-first-apply';

/** Whether an evicted pod is replaced on another node. One that tolerates the cordon, or was created with a nodeName, could come back. */
export function leaves(pod: Pod): boolean {
  const ignoresCordon = pod.spec?.tolerations?.some(
    ({ key = '', effect = 'NoSchedule' }) =>
      ['', 'node.kubernetes.io/unschedulable'].includes(key) && effect === 'NoSchedule',
  );
  // A node may not read the controller. The scheduler's binding is not recorded in these fields (BindingREST in pkg/registry/core/pod).
  // A server-side apply to a pod without them assigns all existing fields to before-first-apply (skipNonAppliedManager).
  const isPinned = pod.metadata.managedFields?.some(
    ({ manager, fieldsV1 }) => manager !== FIRST_APPLY && 'f:nodeName' in (fieldsV1?.['f:spec'] ?? {}),
  );
  return isMovable(pod) && hasController(pod) && ignoresCordon !== true && isPinned !== true;
}

interface Controller {
  readonly spec?: { readonly template?: { readonly spec?: { readonly nodeName?: string } } };
}

/** Before 1.18, a pod has no managedFields, and only its controller shows that the template names the node. */
async function pinnedByTemplate(host: HostReader, access: ApiAccess, pods: readonly Pod[]) {
  const pinned: string[] = [];
  for (const pod of pods.filter(leaves)) {
    const { ownerReferences, namespace = '', managedFields } = pod.metadata;
    const { apiVersion, kind = '', name = '' } = ownerReferences?.find(one => one.controller) ?? {};
    if (apiVersion === undefined || managedFields?.every(({ manager }) => manager !== FIRST_APPLY)) continue;
    const group = `${apiVersion === 'v1' ? '/api' : '/apis'}/${apiVersion}`;
    const path = `${group}/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`;
    // The pod's author chooses these words, and the request is the administrator's.
    if (!/^[\w.-]+(?:\/[\w.-]+)? \w+ [\w.-]+$/.test(`${apiVersion} ${kind} ${name}`)) continue;
    const owner = await askObject<Controller>(host, access, path);
    if (owner?.spec?.template?.spec?.nodeName) pinned.push(nameOf(pod));
  }
  return pinned;
}

function byAdmin(title: string, ...args: readonly string[]): Change {
  return runKubectl(title, args);
}
