import { apiAccess } from '../../cluster/access';
import { blockingBudgets, readBudgets, type Budgets } from '../../cluster/workloads/budgets';
import { drainLosses } from '../../cluster/workloads/losses';
import { readWorkloads, type Workloads } from '../../cluster/workloads/read';
import { orOk, type Findings } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { readAll } from '../../engine/read-all';
import type { Master } from '../../inputs/master';
import { kubeletVersionOf } from '../../kubernetes/masters/node';
import type { StateCheck } from '../../run/recipe';
import { hasOtherWorker, selectEvictions } from '../../steps/node/drain';
import type { Upgrade } from '../../steps/upgrade/upgrade';

/** What the drains of an upgrade will meet. */
export interface Drains {
  /** Each has only the pods that are evicted. */
  readonly workers: readonly Workloads[];
  readonly budgets: Budgets;
}

export const NO_DRAINS: Drains = { workers: [], budgets: { items: [], cause: undefined } };

/** Only --ssh drains workers, and it does so for a patch release, too. */
export async function readDrains(
  host: HostReader,
  { here, settings }: Pick<Upgrade, 'here' | 'settings'>,
): Promise<Drains> {
  const { ssh, workers: all = [], kubeVersion } = settings;
  if (ssh === undefined) return NO_DRAINS;
  const access = apiAccess(here);
  const read = async ({ hostname }: Master): Promise<readonly Workloads[]> => {
    const found = await readWorkloads(host, access, hostname, { volumes: 'claimed' });
    if (found.node !== undefined && kubeletVersionOf(found.node) === kubeVersion) return [];
    // A worker that takes no pods now may do so by the time of the drain.
    const elsewhere = all.length > 1 || (await hasOtherWorker(host, access, found.node, settings));
    const { goes } = await selectEvictions(host, access, found.pods, elsewhere);
    return [{ ...found, pods: found.pods.filter(goes) }];
  };
  const workers = (await readAll(all, read)).flat();
  const evicts = workers.some(({ pods }) => pods.length > 0);
  return { workers, budgets: evicts ? await readBudgets(host, access) : NO_DRAINS.budgets };
}

export function upgradeLosses({ drains }: { readonly drains: Drains }): Findings {
  return drainLosses(drains.workers);
}

/** A drain that cannot finish would stop the upgrade after its point of no return. */
export const disruptionBudgets: StateCheck<{ readonly drains: Drains }> = {
  id: 'disruption-budgets',
  title: 'Disruption budgets',
  findings: ({ drains: { workers, budgets } }) =>
    workers.some(({ unanswered }) => unanswered.length > 0) && budgets.items.length === 0
      ? blockingBudgets({ items: [], cause: budgets.cause ?? 'the pods of a worker are not known' }, [])
      : orOk(
          blockingBudgets(
            budgets,
            workers.flatMap(({ pods }) => pods),
          ),
          'none forbids a drain',
        ),
};
