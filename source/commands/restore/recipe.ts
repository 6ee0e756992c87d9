import { clusterOf, clusterSettings, isOfKubeadm } from '../../cluster/record/kubeadm-cluster';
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
  examineKubeadms,
  kubeadmFindings,
  kubeadmLosses,
  planKubeadms,
  type KubeadmRestore,
} from './kubeadm';
import { examineLostCluster, newHostSettings } from './new-host';
import type { SnapshotRestoreRequest } from './request';

const command = 'snapshot restore';

/** Rolls a cluster back, or creates one of its lost masters on a new host. A lost quorum is restored by readd-member's recipe. */
export const restoreRecipe = recipe<SnapshotRestoreRequest, RestoreState | KubeadmRestore>({
  command,
  runsOn: ['blank', 'incomplete', 'master', 'kubeadm master'],
  changes: 'cluster',
  destroys: ["etcd's data"],
  losses: state => (isKubeadmRestore(state) ? kubeadmLosses(state) : restoreLosses(state)),
  request: ({ rollBackData, snapshot = '', yes, planOnly, acceptDataLoss }) => ({
    kind: rollBackData === true ? 'roll-back' : 'new-host',
    snapshotPath: snapshot,
    consent: { yes, planOnly, acceptDataLoss },
  }),
  settings: async (host, request, inputs) =>
    request.kind === 'roll-back' || isKubeadms(await readRole(host))
      ? clusterSettings(host)
      : newHostSettings(host, request, inputs),
  async examine(settings, host, request) {
    if (isOfKubeadm(settings)) return examineKubeadms(host, await clusterOf(host), request);
    const { kind, snapshotPath } = request;
    return kind === 'roll-back'
      ? examineRestore(host, await recordOf(host), { kind, snapshotPath })
      : examineLostCluster(settings, host, request);
  },
  checks(settings, request) {
    const { kind, snapshotPath, consent } = request;
    if (isOfKubeadm(settings)) {
      const findings = (state: RestoreState | KubeadmRestore) =>
        isKubeadmRestore(state) || 'refusal' in state ? kubeadmFindings(state, request) : [];
      return [root, { id: 'source', title: "etcd's data", findings }];
    }
    return kind === 'roll-back'
      ? [otherRun, noRotation, rollBackCheck(consent, () => ({ kind, snapshotPath }))]
      : [root, system];
  },
  plan: state => (isKubeadmRestore(state) ? planKubeadms(state) : planRestore(state)),
});

function isKubeadmRestore(state: RestoreState | KubeadmRestore): state is KubeadmRestore {
  return 'kind' in state && state.kind === 'kubeadm';
}
