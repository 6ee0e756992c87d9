// The findings for the pods and volumes of a node that is drained or removed.
import { loss, notChecked, warning, type Finding } from '../../engine/check';
import { listed } from '../../engine/format';
import type { Pod } from '../../kubernetes/api/api';
import { classify, isClusters, isOnlyOn, namespacedName, placementOf, type PodClass } from './classify';
import type { Workloads } from './read';

/** What is given up when the pods that `goes` selects are evicted from one node or several. */
export function drainLosses(
  workloads: Workloads | readonly Workloads[],
  goes = (pod: Pod): boolean => placementOf(pod) === 'moves',
): readonly Finding[] {
  const nodes = [workloads].flat();
  const evicted = nodes.flatMap(classified).filter(({ pod }) => goes(pod));
  const where = nodes.length > FEW ? `${nodes.length} nodes` : listed(nodes.map(({ hostname }) => hostname));
  return [
    ...unanswered(nodes),
    ...localData(evicted, `the drain of ${where}`),
    ...naming(
      entriesOf(evicted, ({ boundBy }) => boundBy),
      names =>
        warning(
          `these pods cannot run while their node is drained, because their PersistentVolumes are there: ${names}`,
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
    ...unanswered([workloads]),
    ...localData(pods, `the removal of ${hostname}`),
    ...naming(
      bare.map(({ pod }) => namespacedName(pod)),
      names =>
        loss(
          `these pods on ${hostname} have no controller, so nothing creates them again: ${names}`,
          'If you need them, save their manifests first, and create them on another node.',
        ),
    ),
    ...naming(local, names =>
      loss(
        `only ${hostname} has the data of these PersistentVolumes: ${names}`,
        'Move the data to other volumes. Pods that claim these stay Pending.',
      ),
    ),
  ];
}

type Classified = PodClass & { readonly pod: Pod };

function classified({ node, pods, volumes }: Workloads): readonly Classified[] {
  return node === undefined ? [] : pods.map(pod => ({ pod, ...classify(pod, node, volumes) }));
}

function unanswered(nodes: readonly Workloads[]): readonly Finding[] {
  const all = nodes.flatMap(one => one.unanswered);
  const fix =
    'Local data there may be lost. Check the API (`kube-el7-install doctor` on a master), and check again.';
  return naming(
    all.map(({ subject }) => subject),
    subjects => ({ ...notChecked(subjects, all[0]?.cause ?? '', fix), confirm: true }),
  );
}

function localData(pods: readonly Classified[], action: string): readonly Finding[] {
  const fix = 'If you need the data, copy it first, for example with `kubectl cp`.';
  return [
    ...naming(
      entriesOf(pods, ({ deleted }) => deleted),
      names => loss(`${action} deletes the local data of ${names}`, fix),
    ),
    ...naming(
      entriesOf(pods, ({ leftBehind }) => leftBehind),
      names => loss(`after ${action}, pods on other nodes do not have the data of ${names}`, fix),
    ),
  ];
}

/** More replicas or nodes than this are counted instead of named. */
const FEW = 3;

/** The pods that have `data`, each with its data: "shop/db-0 (emptyDir cache)". */
function entriesOf(
  pods: readonly Classified[],
  data: (pod: PodClass) => readonly string[],
): readonly string[] {
  const groups = new Map<string, { owner: string; what: string; names: string[] }>();
  for (const one of pods.filter(pod => data(pod).length > 0)) {
    const { namespace = '', ownerReferences } = one.pod.metadata;
    const controller = ownerReferences?.find(({ controller: is }) => is === true);
    const owner = controller ? `${controller.kind} ${namespace}/${controller.name}` : namespacedName(one.pod);
    const what = data(one).join(', ');
    const group = groups.get(`${owner} ${what}`) ?? { owner, what, names: [] };
    group.names.push(namespacedName(one.pod));
    groups.set(`${owner} ${what}`, group);
  }
  return [...groups.values()].flatMap(({ owner, what, names }) =>
    (names.length > FEW ? [`${names.length} pods of ${owner}`] : names).map(who => `${who} (${what})`),
  );
}

const MOST_NAMED = 12;

/** One finding for these items, if there are any. Its message stays readable with hundreds of them. */
export function naming(items: readonly string[], finding: (names: string) => Finding): readonly Finding[] {
  const more = items.length - MOST_NAMED;
  if (more < 2) return items.length === 0 ? [] : [finding(listed(items))];
  const found = finding(listed([...items.slice(0, MOST_NAMED), `${more} more`]));
  return [{ ...found, fix: `${found.fix ?? ''} With --output json, the finding has all of them.`, items }];
}
