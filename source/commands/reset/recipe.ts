import { HOST_ROLES } from '../../cluster/record/role';
import { vipSuccessor } from '../../cluster/network/keepalived-state';
import { fatal, warning } from '../../engine/check';
import { recipe } from '../../run/recipe';
import { otherRunOnly } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { system } from '../../preflight/system';
import { departure, etcdLosses } from './check';
import { resetStages, resetNotes } from './stages';
import { type ResetRequest, type ResetState, examineReset } from './state';
import { removalLosses } from '../../cluster/workloads/losses';

/** Removes this host from its cluster, and prepares it again. */
export const resetRecipe = recipe<ResetRequest, ResetState>({
  command: 'reset',
  runsOn: HOST_ROLES,
  changes: 'cluster',
  losses: state => [etcdLosses(state), state.workloads === undefined ? [] : removalLosses(state.workloads)],
  registry: 'optional',
  request: ({ acceptDataLoss, keepNothing }) => ({
    mayLoseVip: acceptDataLoss === true,
    keepsData: keepNothing !== true,
  }),
  examine: examineReset,
  checks: (_, request) => [
    root,
    system,
    otherRunOnly,
    departure,
    vipSuccessor(request.mayLoseVip ? warning : fatal),
  ],
  plan({ settings, membership, keptData, refused, unprepared, isReplaced }) {
    if (refused !== undefined) return { stages: [], refused };
    const note =
      unprepared &&
      `The host is not prepared again: ${unprepared.message} ${unprepared.hint ?? ''} Then run \`kube-el7-install prepare\`.`;
    return {
      stages: resetStages(settings, membership, keptData, unprepared === undefined),
      notes: resetNotes(settings, membership, keptData, isReplaced).concat(note ?? []),
    };
  },
});
