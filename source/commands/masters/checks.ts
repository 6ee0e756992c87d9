import { isSitesRunning, namespacedName } from '../../cluster/workloads/classify';
import { naming, removalLosses } from '../../cluster/workloads/losses';
import type { Workloads } from '../../cluster/workloads/read';
import { caution, ok, refusing, type Findings } from '../../engine/check';
import { isReady } from '../../kubernetes/masters/node';
import type { StateCheck } from '../../run/recipe';
import type { Planned } from '../../steps/masters/removal';
import type { AllowedChange } from './examine';

type Leaving = Planned<{ readonly workloads: readonly Workloads[] }>;

/** What the site stores on masters that are removed. */
export function masterLosses(state: Leaving): Findings {
  return 'refusal' in state ? [] : state.workloads.map(removalLosses);
}

/** What the site runs on masters that are removed. The pods of a deleted node are not evicted, but deleted (pkg/controller/podgc). */
export const workloads: StateCheck<Leaving> = {
  id: 'workloads',
  title: 'Workloads',
  findings: state => ('refusal' in state ? [] : state.workloads.map(runningPods)),
};

function runningPods({ hostname, node, pods, unanswered }: Workloads): Findings {
  const running = (node !== undefined && isReady(node) ? pods : []).filter(isSitesRunning);
  // `masterLosses` says what was not checked.
  if (running.length === 0) return unanswered.length > 0 ? [] : ok(`no pods of yours run on ${hostname}`);
  return naming(running.map(namespacedName), names =>
    caution(
      `the pods on ${hostname} are deleted with its node, regardless of disruption budgets: ${names}`,
      `Move them first: \`kubectl drain ${hostname} --ignore-daemonsets\``,
    ),
  );
}

/** Checks the effect on etcd's quorum, and whether it is allowed. */
export const quorum: StateCheck<Planned<AllowedChange>> = {
  id: 'quorum',
  title: "etcd's quorum",
  findings: state =>
    'refusal' in state ? refusing(state.refusal) : [ok(state.notes.join(' ')), state.kubelets],
};
