import { kindOf } from '../../cluster/cluster';
import { clusterOf, clusterSettings } from '../../cluster/record/read-cluster';
import { recordOf } from '../../cluster/record/record';
import { isKubeadms, readRole } from '../../cluster/record/role';
import { otherRun } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { noRotation } from '../../preflight/rotation';
import { system } from '../../preflight/system';
import { recipe } from '../../run/recipe';
import { examineRestore, planRestore, restoreLosses, type RestoreState } from '../../steps/restore/planner';
import { rollBackCheck } from '../../steps/restore/roll-back-check';
import {
  examineStackedRestore,
  stackedFindings,
  stackedLosses,
  planStackedRestore,
  type StackedRestore,
} from './stacked';
import { examineLostCluster, newHostSettings } from './new-host';
import type { SnapshotRestoreRequest } from './request';

const command = 'snapshot restore';

/** Rolls a cluster back, or creates one of its lost masters on a new host. A lost quorum is restored by readd-member's recipe. */
export const restoreRecipe = recipe<SnapshotRestoreRequest, RestoreState | StackedRestore>({
  command,
  runsOn: ['blank', 'incomplete', 'master', 'kubeadm master'],
  changes: 'cluster',
  losses: state => (isStacked(state) ? stackedLosses(state) : restoreLosses(state)),
  request: ({ rollBackData, snapshot = '' }) => ({
    kind: rollBackData === true ? 'roll-back' : 'new-host',
    snapshotPath: snapshot,
  }),
  settings: async (host, request, inputs) =>
    request.kind === 'roll-back' || isKubeadms(await readRole(host))
      ? clusterSettings(host)
      : newHostSettings(host, request, inputs),
  async examine(settings, host, request) {
    if (kindOf({ settings }).etcd === 'stacked')
      return examineStackedRestore(host, await clusterOf(host), request);
    const { kind, snapshotPath } = request;
    return kind === 'roll-back'
      ? examineRestore(host, await recordOf(host), { kind, snapshotPath })
      : examineLostCluster(settings, host, request);
  },
  checks(settings, request) {
    const { kind, snapshotPath } = request;
    if (kindOf({ settings }).etcd === 'stacked') {
      const findings = (state: RestoreState | StackedRestore) =>
        isStacked(state) || 'refusal' in state ? stackedFindings(state) : [];
      return [root, { id: 'source', title: "etcd's data", findings }];
    }
    return kind === 'roll-back'
      ? [otherRun, noRotation, rollBackCheck(() => ({ kind, snapshotPath }))]
      : [root, system];
  },
  plan: state => (isStacked(state) ? planStackedRestore(state) : planRestore(state)),
});

function isStacked(state: RestoreState | StackedRestore): state is StackedRestore {
  return 'kind' in state && state.kind === 'stacked';
}
