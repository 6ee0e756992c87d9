import { HOST_ROLES } from '../../cluster/record/role';
import { recipe } from '../../run/recipe';
import { runtimeOf } from '../../runtime';
import { rollBackCheck } from '../../steps/restore/roll-back-check';
import { snapshotBefore } from '../../steps/upgrade/revert-state';
import { planRevert } from '../../steps/upgrade/revert';
import type { UndoRequest } from './request';
import { undoNotes, undoStages, upgradeEnd } from './stages';
import { examineUndo, type UndoState } from './state';
import { root } from '../../preflight/root';
import { undoCheck } from './check';
import { undoSettings, reachedBy } from './settings';
import type { Findings } from '../../engine/check';
import { restoreLosses } from '../../steps/restore/planner';
import { removalLosses } from '../../cluster/workloads/losses';
import { clusterLoss } from '../../steps/teardown/take-down';

/** Reverts the last run on this host. */
export const undoRecipe = recipe<UndoRequest, UndoState>({
  command: 'undo',
  runsOn: HOST_ROLES,
  changes: 'cluster',
  losses,
  request: ({ rollBackData, ssh }) => ({
    withData: rollBackData === true,
    ssh,
  }),
  settings: undoSettings,
  examine: examineUndo,
  checks: (settings, request, others) => [
    root,
    undoCheck(reachedBy(settings), runtimeOf(settings), request, others),
    ...(request.withData ? [rollBackCheck(snapshotBefore)] : []),
  ],
  plan(state) {
    switch (state.kind) {
      case 'nothing':
        return { stages: [], notes: ['There is no run on this host to revert.'] };
      case 'refused':
        return { stages: [], refused: state.refused };
      case 'upgrade':
        return planRevert(state.revert, since => upgradeEnd(state.upgrades, since));
      case 'runs':
        return { stages: undoStages(state), notes: undoNotes(state) };
    }
  },
});

/** Reverting an upgrade drains no node. */
function losses(state: UndoState): Findings {
  if (state.kind === 'upgrade' && state.revert.kind === 'with-data')
    return restoreLosses(state.revert.restore);
  if (state.kind !== 'runs' || state.cluster === undefined || state.workloads === undefined) return [];
  const { membership, keptData } = state.cluster;
  return [
    membership.role.kind === 'master' ? clusterLoss(membership, keptData) : [],
    removalLosses(state.workloads),
  ];
}
