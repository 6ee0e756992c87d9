import { recordedSettings, recordOf } from '../../cluster/record/record';
import { otherRun } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { noRotation } from '../../preflight/rotation';
import { system } from '../../preflight/system';
import { recipe } from '../../run/recipe';
import { examineRestore, planRestore, restoreLosses, type RestoreState } from '../../steps/restore/planner';
import { rollBackCheck } from '../../steps/restore/roll-back-check';
import { examineLostCluster, newHostSettings } from './new-host';
import type { SnapshotRestoreRequest } from './request';

const command = 'snapshot restore';

/** Rolls a cluster back, or creates one of its lost masters on a new host. A lost quorum is restored by readd-member's recipe. */
export const restoreRecipe = recipe<SnapshotRestoreRequest, RestoreState>({
  command,
  runsOn: ['blank', 'incomplete', 'master'],
  changes: 'cluster',
  destroys: ["etcd's data"],
  losses: restoreLosses,
  request: ({ rollBackData, snapshot = '', yes, planOnly, acceptDataLoss }) => ({
    kind: rollBackData === true ? 'roll-back' : 'new-host',
    snapshotPath: snapshot,
    consent: { yes, planOnly, acceptDataLoss },
  }),
  settings: (host, request, inputs) =>
    request.kind === 'roll-back'
      ? recordedSettings(host, { command })
      : newHostSettings(host, request, inputs),
  async examine(settings, host, request) {
    const { kind, snapshotPath } = request;
    return kind === 'roll-back'
      ? examineRestore(host, await recordOf(host), { kind, snapshotPath })
      : examineLostCluster(settings, host, request);
  },
  checks: (_, { kind, snapshotPath, consent }) =>
    kind === 'roll-back'
      ? [otherRun, noRotation, rollBackCheck(consent, () => ({ kind, snapshotPath }))]
      : [root, system],
  plan: planRestore,
});
