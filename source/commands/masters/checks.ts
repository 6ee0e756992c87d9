import { apiAccess } from '../../cluster/access';
import { recordOf } from '../../cluster/record/record';
import { caution, check, ok, orOk, refusing, type Check } from '../../engine/check';
import { listed } from '../../engine/format';
import { object } from '../../engine/json';
import { canonicalName } from '../../inputs/fields';
import { askApi, items, LONG_LIST, type Pod } from '../../kubernetes/api/api';
import { readPods, askNode, isReady } from '../../kubernetes/masters/node';
import type { KubeObject } from '../../kubernetes/api/objects';
import type { StateCheck } from '../../run/recipe';
import type { Planned } from '../../steps/masters/removal';
import type { AllowedChange } from './examine';

function isWorkload({ metadata: { name, annotations, ownerReferences = [] }, status }: Pod): boolean {
  return (
    status?.phase === 'Running' &&
    annotations?.['kubernetes.io/config.mirror'] === undefined &&
    !ownerReferences.some(({ kind }) => kind === 'DaemonSet') &&
    !/^(?:coredns|tiller-deploy|kube-el7-install)-/.test(name)
  );
}

const some = (names: readonly string[]): string =>
  listed(names.length > 4 ? [...names.slice(0, 3), `${names.length - 3} more`] : names);

/** What the site runs and stores on masters that are removed. The pods of a deleted node are not evicted, but deleted (pkg/controller/podgc). */
export function workloads(names: readonly string[]): Check {
  return check('workloads', 'Workloads', async host => {
    const access = apiAccess((await recordOf(host)).here);
    const volumes = (items(await askApi(host, access, '/api/v1/persistentvolumes', LONG_LIST)) ??
      []) as readonly KubeObject[];
    const found = names.map(canonicalName).map(async name => {
      const node = await askNode(host, access, name);
      if (node === undefined) return [];
      const pods = (isReady(node) ? await readPods(host, access, name, { cached: true }) : [])
        .filter(isWorkload)
        .map(({ metadata }) => `${metadata.namespace ?? ''}/${metadata.name}`);
      const local = volumes
        .filter(one => JSON.stringify([object(one['spec'])['nodeAffinity']]).includes(`["${name}"]`))
        .map(({ metadata }) => metadata.name);
      return [
        pods.length === 0
          ? []
          : caution(
              `the pods on ${name} are deleted with its node, regardless of disruption budgets: ${some(pods)}`,
              `Move them first: \`kubectl drain ${name} --ignore-daemonsets\``,
            ),
        local.length === 0
          ? []
          : caution(
              `only ${name} has the data of these PersistentVolumes: ${some(local)}`,
              'Move the data to other volumes. Pods that claim these stay Pending.',
            ),
      ];
    });
    return orOk(await Promise.all(found), 'no pods or volumes of yours were found there');
  });
}

/** Checks the effect on etcd's quorum, and whether it is allowed. */
export const quorum: StateCheck<Planned<AllowedChange>> = {
  id: 'quorum',
  title: "etcd's quorum",
  findings: state =>
    'refusal' in state ? refusing(state.refusal) : [ok(state.notes.join(' ')), state.kubelets],
};
