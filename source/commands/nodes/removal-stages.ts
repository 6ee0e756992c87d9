import { apiAccess } from '../../cluster/access';
import type { ClusterRecord } from '../../cluster/record/record';
import { requiringApi } from '../../cluster/required-answers';
import type { Workloads } from '../../cluster/workloads/read';
import { discard } from '../../engine/change';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { independent, parallel, sequence, stageSequence } from '../../engine/schedule';
import { step, type Stage, type Step } from '../../engine/step';
import { present } from '../../hosts/ask';
import { RUNTIME_MIGRATION } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { runKubectl, type ApiAccess, type Node } from '../../kubernetes/api/api';
import { askNode, isReporting, readPods, reportsContainerd } from '../../kubernetes/masters/node';
import { runtimeOf } from '../../runtime';
import { onOther } from '../../steps/join/join-other';
import { deleteNode } from '../../steps/node/delete-node';
import { evictions, selectEvictions } from '../../steps/node/drain';
import { podNetwork } from '../../steps/teardown/clear';
import { nodeFiles } from '../../steps/teardown/node-files';
import { startRuntime, stopKubelet } from '../../steps/teardown/stop';

/** A worker that is removed. */
export interface Leaving {
  readonly worker: Master;
  readonly workloads: Workloads;
  /** Why its host cannot be reset: it is off, or another host has its address. */
  readonly unreached: FailureReport | undefined;
}

/**
 * Cordons all workers first, so that no pod moves twice. A Node is deleted last: never after a failed drain,
 * and only when its kubelet has stopped, which would register again.
 */
export function removalStages(record: ClusterRecord, leaving: readonly Leaving[]): readonly Stage[] {
  const access = apiAccess(record.here);
  const cordons = parallel(...leaving.map(({ worker }) => cordon(access, worker)));
  return stageSequence(
    { id: 'cordon', title: 'Keep new pods off', steps: cordons },
    leaving.map(({ worker, workloads: { node }, unreached }) => ({
      id: `remove-${worker.hostname}`,
      title: `Remove ${worker.hostname}`,
      steps: independent(
        sequence(
          drain(access, worker),
          unreached === undefined ? onOther(resetSteps(record, node), worker) : [],
          forget(access, worker),
        ),
      ),
    })),
  );
}

function nodeOf(host: HostReader, access: ApiAccess, { hostname }: Master): Promise<Node | undefined> {
  return askNode(requiringApi(host), access, hostname);
}

function cordon(access: ApiAccess, worker: Master): Step {
  const { hostname } = worker;
  return step({
    id: `cordon-${hostname}`,
    title: `Keep new pods off ${hostname}`,
    probe: host => nodeOf(host, access, worker),
    plan: node =>
      node === undefined || node.spec?.unschedulable === true
        ? []
        : runKubectl(`Cordon ${hostname}`, ['cordon', hostname]),
  });
}

/** Without a kubelet, no pod ever ends. Such pods go with their Node (pkg/controller/podgc). */
function drain(access: ApiAccess, worker: Master): Step {
  const { hostname } = worker;
  return step({
    id: `drain-${hostname}`,
    title: `Move the pods of ${hostname} to other nodes`,
    probe: async host => {
      const api = requiringApi(host);
      const node = await nodeOf(host, access, worker);
      const pods = node !== undefined && isReporting(node) ? await readPods(api, access, hostname) : [];
      return { pods, ...(await selectEvictions(api, access, pods, true)) };
    },
    plan: ({ pods, goes }) => evictions({ hostname, access }, pods, goes),
  });
}

/** The installer's own files there stay: they may include copies of snapshots. */
function resetSteps({ settings }: ClusterRecord, node: Node | undefined): readonly Step[] {
  const runtime = runtimeOf({
    runtime: node !== undefined && reportsContainerd(node) ? 'containerd' : 'docker',
  });
  return sequence(
    stopKubelet(),
    startRuntime(runtime),
    nodeFiles(runtime),
    podNetwork(settings),
    endMigration,
  );
}

const endMigration: Step = step({
  id: 'end-migration',
  title: 'Forget an unfinished runtime migration',
  probe: host => present(host, [RUNTIME_MIGRATION]),
  plan: found => found.map(discard),
});

function forget(access: ApiAccess, { hostname }: Master): Step {
  return deleteNode(
    { id: `delete-node-${hostname}`, title: `Delete the node ${hostname}` },
    access,
    hostname,
  );
}
