// The findings for the pods and volumes of a node that is drained or removed.
import { loss, notChecked, warning, type Finding } from '../../engine/check';
import { listed } from '../../engine/format';
import type { Pod } from '../../kubernetes/api/api';
import { classify, isClusters, isOnlyOn, nameOf, placementOf, type PodClass } from './classify';
import type { Workloads } from './read';

/** What is given up when the pods that `goes` selects are evicted. */
export function drainLosses(
  workloads: Workloads,
  goes = (pod: Pod): boolean => placementOf(pod) === 'moves',
): readonly Finding[] {
  const { hostname } = workloads;
  const evicted = classified(workloads).filter(({ pod }) => goes(pod));
  return [
    ...unanswered(workloads),
    ...localData(hostname, evicted, `the drain of ${hostname}`),
    ...about(
      evicted,
      ({ boundBy }) => boundBy,
      names =>
        warning(
          `these pods cannot run while ${hostname} is drained, because their PersistentVolumes are there: ${names}`,
          'No action is needed if they may pause. They start again after the drain, with their data.',
        ),
    ),
  ];
}

/** What is given up when a node leaves the cluster with all its pods. */
export function removalLosses(workloads: Workloads): readonly Finding[] {
  const { hostname, node, volumes } = workloads;
  const pods = classified(workloads);
  const bare = pods.filter(({ pod, placement }) => placement === 'bare' && !isClusters(pod));
  const local = volumes
    .filter(one => node !== undefined && isOnlyOn(one, node))
    .map(({ metadata: { name }, spec: { claimRef: claim } = {} }) =>
      claim ? `${name} (claim ${claim.namespace ?? ''}/${claim.name ?? ''})` : name,
    );
  return [
    ...unanswered(workloads),
    ...localData(hostname, pods, `the removal of ${hostname}`),
    ...(bare.length === 0
      ? []
      : [
          loss(
            `these pods on ${hostname} have no controller, so nothing creates them again: ${some(bare.map(({ pod }) => nameOf(pod)))}`,
            `Save their manifests, and create them on another node. ${allPods(hostname)}`,
          ),
        ]),
    ...(local.length === 0
      ? []
      : [
          loss(
            `only ${hostname} has the data of these PersistentVolumes: ${some(local)}`,
            'Move the data to other volumes. Pods that claim these stay Pending. To see all: `kubectl describe persistentvolumes`',
          ),
        ]),
  ];
}

type Classified = PodClass & { readonly pod: Pod };

function classified({ node, pods, volumes }: Workloads): readonly Classified[] {
  return node === undefined ? [] : pods.map(pod => ({ pod, ...classify(pod, node, volumes) }));
}

function unanswered({ unanswered: all }: Workloads): readonly Finding[] {
  const fix =
    'Local data there may be lost. Check the API (`kube-el7-install doctor` on a master), and check again.';
  return all.map(({ subject, cause }) => ({ ...notChecked(subject, cause, fix), confirm: true }));
}

function localData(hostname: string, pods: readonly Classified[], action: string): readonly Finding[] {
  const fix = `If you need the data, copy it first, for example with \`kubectl cp\`. ${allPods(hostname)}`;
  return [
    ...about(
      pods,
      ({ deleted }) => deleted,
      names => loss(`${action} deletes the local data of ${names}`, fix),
    ),
    ...about(
      pods,
      ({ leftBehind }) => leftBehind,
      names => loss(`after ${action}, pods on other nodes do not have the data of ${names}`, fix),
    ),
  ];
}

function allPods(hostname: string): string {
  return `To see all pods there: \`kubectl get pods --all-namespaces --field-selector spec.nodeName=${hostname} -o yaml\``;
}

/** More replicas than this are named once. */
const FEW_REPLICAS = 3;

/** One finding for the pods that have `data`, if there are any. */
function about(
  pods: readonly Classified[],
  data: (pod: PodClass) => readonly string[],
  finding: (names: string) => Finding,
): readonly Finding[] {
  const groups = new Map<string, { owner: string; what: string; names: string[] }>();
  for (const one of pods.filter(pod => data(pod).length > 0)) {
    const { namespace = '', ownerReferences } = one.pod.metadata;
    const controller = ownerReferences?.find(({ controller: is }) => is === true);
    const owner = controller ? `${controller.kind} ${namespace}/${controller.name}` : nameOf(one.pod);
    const what = data(one).join(', ');
    const group = groups.get(`${owner} ${what}`) ?? { owner, what, names: [] };
    group.names.push(nameOf(one.pod));
    groups.set(`${owner} ${what}`, group);
  }
  const entries = [...groups.values()].flatMap(({ owner, what, names }) =>
    (names.length > FEW_REPLICAS ? [`${names.length} pods of ${owner}`] : names).map(
      who => `${who} (${what})`,
    ),
  );
  return entries.length === 0 ? [] : [finding(some(entries))];
}

const MOST_NAMED = 12;

/** A list for a sentence that stays readable with hundreds of names. */
export function some(names: readonly string[]): string {
  const more = names.length - MOST_NAMED;
  return listed(more > 1 ? [...names.slice(0, MOST_NAMED), `${more} more`] : names);
}
