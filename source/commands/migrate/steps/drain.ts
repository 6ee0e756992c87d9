import { requiringApi } from '../../../cluster/required-answers';
import { run, until, type Change, type Probe } from '../../../engine/change';
import { step, type Step } from '../../../engine/step';
import { KUBECTL_TIMEOUT_MS, listCondition, WHILE_UNANSWERED, type Pod } from '../../../kubernetes/api';
import { askNode, MIGRATES } from '../../../kubernetes/master-node';
import { ownKubectl } from '../../install/steps/join-other';
import { hasOtherWorker, leaves, readPods } from '../../upgrade/steps/drain';
import type { Migration } from '../migration';

/** A PodDisruptionBudget may refuse an eviction for ever. */
const PATIENCE_MS = 10 * 60_000;

/**
 * Moves the pods of the node on this host to workers, if there is another one.
 * The node does that itself, because a worker has no other identity. Pods that cannot leave are started again here.
 */
export function drain({ hostname, access, settings }: Migration): Step {
  return step({
    id: 'migrate-drain',
    title: `Move the pods of ${hostname} to other nodes`,
    probe: async host => {
      const api = requiringApi(host);
      const own = await askNode(api, access, hostname);
      const [elsewhere, pods] = await Promise.all([
        hasOtherWorker(api, access, own, settings),
        readPods(api, access, hostname),
      ]);
      return {
        noted: own?.metadata.annotations?.[MIGRATES] !== undefined,
        cordoned: own?.spec?.unschedulable === true,
        elsewhere,
        pods: pods.filter(leaves),
      };
    },
    plan: ({ noted, cordoned, elsewhere, pods }) => [
      noted ? [] : note(hostname, `${MIGRATES}=${cordoned ? 'cordoned' : 'drained'}`),
      elsewhere && !cordoned ? byNode(`Cordon ${hostname}`, 'cordon', hostname) : [],
      elsewhere && pods.length > 0 ? [pods.map(evict), until(left(), PATIENCE_MS)] : [],
    ],
  });

  function left(): Probe {
    const query = { fieldSelector: `spec.nodeName=${hostname}` };
    return listCondition(`the pods have left ${hostname}`, access, { path: '/api/v1/pods', query }, pods => {
      const names = (pods as readonly Pod[]).filter(leaves).map(({ metadata }) => metadata.name);
      return names.length === 0 ? undefined : `still there: ${names.join(', ')}`;
    });
  }
}

/** Lets pods run on the node again, unless an operator had cordoned it before. */
export function uncordon({ hostname, access, started }: Migration): Step {
  return step({
    id: 'migrate-uncordon',
    title: `Let pods run on ${hostname} again`,
    probe: async host => {
      // The plan of an interrupted run is shown while its pods are stopped, perhaps the only apiserver.
      const api = started ? host : requiringApi(host, { unlessDown: true });
      return (await askNode(api, access, hostname))?.metadata.annotations?.[MIGRATES];
    },
    plan: noted =>
      noted === undefined
        ? []
        : [
            noted === 'drained' ? byNode(`Uncordon ${hostname}`, 'uncordon', hostname) : [],
            note(hostname, `${MIGRATES}-`),
          ],
  });
}

function note(hostname: string, annotation: string): Change {
  const title = annotation.endsWith('-')
    ? `Remove the migration's annotation from ${hostname}`
    : `Annotate ${hostname} as being migrated`;
  return byNode(title, 'annotate', 'node', hostname, '--overwrite', annotation);
}

/** A change by the node itself. */
export function byNode(title: string, ...args: readonly string[]): Change {
  return run(title, ownKubectl(...args), KUBECTL_TIMEOUT_MS, { retry: WHILE_UNANSWERED, undo: [] });
}

function evict({ metadata: { name, namespace = '' } }: Pod): Change {
  const path = `/api/v1/namespaces/${namespace}/pods/${name}/eviction`;
  // Until 1.21, there is no other version; every kubelet that can use two runtimes has an apiserver with this one.
  const eviction = { apiVersion: 'policy/v1beta1', kind: 'Eviction', metadata: { name, namespace } };
  return run(
    `Evict ${namespace}/${name}`,
    { ...ownKubectl('create', '--raw', path, '--filename', '-'), input: JSON.stringify(eviction) },
    PATIENCE_MS,
    {
      retry: {
        while: `TooManyRequests|disruption budget|${WHILE_UNANSWERED.while}`,
        meaning: 'a PodDisruptionBudget does not allow it yet, or the cluster does not answer',
        withinMs: PATIENCE_MS,
      },
      already: 'NotFound|not found',
      undo: [],
    },
  );
}
