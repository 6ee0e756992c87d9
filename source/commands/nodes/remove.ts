import { setTimeout as delay } from 'node:timers/promises';
import { apiAccess } from '../../cluster/access';
import { readCandidate } from '../../cluster/record/candidate';
import { recordOf, type ClusterRecord } from '../../cluster/record/record';
import { blockingBudgets, readBudgets, type Budgets } from '../../cluster/workloads/budgets';
import { isOnlyOn } from '../../cluster/workloads/classify';
import { removalLosses } from '../../cluster/workloads/losses';
import { readWorkloads } from '../../cluster/workloads/read';
import { caution, ok, refusing, warning, type Findings } from '../../engine/check';
import type { FailureReport } from '../../engine/failure';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { readAll } from '../../engine/read-all';
import type { Loaded } from '../../inputs/load';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import type { Reached, Work } from '../../installer';
import { askNode, hostOfNode, isReporting } from '../../kubernetes/masters/node';
import { otherRun } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { recipe } from '../../run/recipe';
import { withSsh } from '../../run/ssh-settings';
import { leaves } from '../../steps/node/drain';
import { summaryOf } from '../../steps/verify/summary';
import { removalStages, type Leaving } from './removal-stages';
import { nodeProblem, nodesRequest, requireNodes, type NodesRequest } from './request';

interface RemoveState {
  readonly request: NodesRequest;
  readonly record: ClusterRecord;
  readonly leaving: readonly Leaving[];
  readonly budgets: Budgets;
}

/** Drains workers, resets them over ssh, and deletes their Nodes. */
export const removeRecipe = recipe<NodesRequest, RemoveState>({
  command: 'nodes remove',
  runsOn: ['master'],
  changes: 'cluster',
  destroys: ["pods' data", 'volumes'],
  losses: ({ leaving }) => leaving.map(({ workloads }) => removalLosses(workloads)),
  request: nodesRequest,
  settings: (host, { names, ssh }) => withSsh(host, ssh, [], () => withWorkers(host, names)),
  examine,
  checks: () => [root, otherRun, { id: 'leaving-nodes', title: 'Nodes', findings }],
  plan,
});

/** The workers are reached at their Nodes' addresses, because the name of a dead one may not resolve any more. */
async function withWorkers(host: HostReader, names: readonly string[]): Promise<Loaded> {
  const { settings, here, masters } = await recordOf(host);
  const problems = masters
    .filter(({ hostname }) => names.includes(hostname))
    .map(({ hostname }) =>
      nodeProblem(hostname, {
        wrong: 'is a master',
        right: 'a worker; or `kube-el7-install masters remove`',
      }),
    );
  if (problems.length > 0) return { problems };
  const workers = (await requireNodes(host, apiAccess(here)))
    .filter(({ metadata }) => names.includes(metadata.name))
    .map(hostOfNode);
  const values = [...settings.values, { name: 'nodes', value: names.join(', '), source: 'command line' }];
  return { settings: { ...settings, workers, values } };
}

async function examine(
  { workers = [] }: Settings,
  host: HostReader,
  request: NodesRequest,
  others: Reached,
): Promise<RemoveState> {
  const record = await recordOf(host);
  const access = apiAccess(record.here);
  const read = async (worker: Master): Promise<Leaving> => {
    const candidate = await readCandidate(host, others.get(worker.hostname), worker);
    const unreached = 'why' in candidate ? candidate.why : undefined;
    if (unreached?.code === 'ssh-unreachable') await untilMissed(host, record, worker);
    const workloads = await readWorkloads(host, access, worker.hostname, { volumes: 'all' });
    return { worker, workloads, unreached };
  };
  const leaving = await readAll(workers, read);
  return { request, record, leaving, budgets: await readBudgets(host, access) };
}

/** A host that has just failed counts as running for 40 s (kube-controller-manager --node-monitor-grace-period). */
const LOOKS = 30;
const PAUSE_MS = 2000;

async function untilMissed(host: HostReader, { here }: ClusterRecord, { hostname }: Master): Promise<void> {
  for (let look = 0; look < LOOKS; look += 1) {
    const node = await askNode(host, apiAccess(here), hostname);
    if (node === undefined || !isReporting(node)) return;
    await delay(PAUSE_MS);
  }
}

function runs({ workloads: { node } }: Leaving): boolean {
  return node !== undefined && isReporting(node);
}

function refusalsOf({ request, leaving }: RemoveState): readonly FailureReport[] {
  return leaving.flatMap(one => {
    const { hostname, node, volumes, unanswered } = one.workloads;
    const local = volumes.filter(volume => node !== undefined && isOnlyOn(volume, node));
    const [unknown] = unanswered;
    const stake =
      unknown === undefined
        ? `Only ${hostname} has the data of ${listed(local.map(({ metadata }) => metadata.name))}.`
        : `It is not known whether ${hostname} has local volumes: ${unknown.cause}`;
    const loss = { code: 'data-loss', message: stake, hint: 'To give such data up, add --accept-data-loss.' };
    return [
      // Without its Node, a running kubelet would keep its pods, and register again at its next start.
      ...(one.unreached !== undefined && runs(one) ? [one.unreached] : []),
      ...(request.acceptsLoss || (local.length === 0 && unknown === undefined) ? [] : [loss]),
    ];
  });
}

function findings(state: RemoveState): Findings {
  const { request, leaving, budgets } = state;
  const absent = request.names.filter(name => leaving.every(({ worker }) => worker.hostname !== name));
  const evicted = leaving.filter(runs).flatMap(({ workloads }) => workloads.pods.filter(leaves));
  return [
    refusalsOf(state).map(refusing),
    absent.map(name =>
      warning(
        `the cluster has no node ${name}`,
        'No action is needed if it was removed before. Otherwise, see `kube-el7-install nodes`.',
      ),
    ),
    leaving.map(one => {
      const { hostname } = one.worker;
      if (one.unreached === undefined) return ok(`${hostname} is reachable over ssh`);
      if (runs(one)) return [];
      return caution(
        `${hostname} is taken for dead, so it is neither drained nor reset: its kubelet does not report. ${one.unreached.message}`,
        'Make sure that it is off. Otherwise, its pods may run twice.',
      );
    }),
    evicted.length === 0 ? [] : blockingBudgets(budgets, evicted),
  ];
}

function plan(state: RemoveState): Work {
  const [refused] = refusalsOf(state);
  if (refused !== undefined) return { stages: [], refused };
  const { record, leaving } = state;
  const notes = leaving.map(({ worker: { hostname }, unreached }) =>
    unreached === undefined
      ? `${hostname} keeps its packages and images. \`kube-el7-install nodes add ${hostname}\` joins it again.`
      : `${hostname} must not come back with its old disk: its kubelet would register again.`,
  );
  return {
    stages: removalStages(record, leaving),
    notes,
    summarize: host => summaryOf(host, record.settings, record.here, notes),
  };
}
