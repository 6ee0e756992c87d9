import { HOST_ROLES } from '../../cluster/record/role';
import { vipSuccessor } from '../../cluster/network/keepalived-state';
import { fatal, warning } from '../../engine/check';
import { recipe } from '../../run/recipe';
import { otherRunOnly } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { system } from '../../preflight/system';
import { departure } from './check';
import { resetStages, resetNotes } from './stages';
import { type ResetRequest, type ResetState, examineReset } from './state';
import { departureOf } from '../../cluster/etcd/departure';
import { removalLosses } from '../../cluster/workloads/losses';
import { clusterLoss } from '../../steps/teardown/take-down';

/** Removes this host from its cluster, and prepares it again. */
export const resetRecipe = recipe<ResetRequest, ResetState>({
  command: 'reset',
  runsOn: HOST_ROLES,
  changes: 'cluster',
  destroys: ["etcd's data", "pods' data", 'volumes'],
  losses: ({ membership, keeping, workloads }) => [
    departureOf(membership).kind === 'last' && !keeping.left ? clusterLoss(keeping) : [],
    workloads === undefined ? [] : removalLosses(workloads),
  ],
  registry: 'optional',
  request: ({ yes, acceptDataLoss, keepNothing }) => ({
    unasked: yes,
    acceptsLoss: acceptDataLoss === true,
    keepsData: keepNothing !== true,
  }),
  examine: examineReset,
  checks: (_, request) => [
    root,
    system,
    otherRunOnly,
    departure(request),
    vipSuccessor(request.acceptsLoss ? warning : fatal),
  ],
  plan({ settings, membership, keeping, refused, unprepared }) {
    if (refused !== undefined) return { stages: [], refused };
    const note =
      unprepared &&
      `The host is not prepared again: ${unprepared.message} ${unprepared.hint ?? ''} Then run \`kube-el7-install prepare\`.`;
    return {
      stages: resetStages(settings, membership, keeping, unprepared === undefined),
      notes: resetNotes(settings, membership, keeping).concat(note ?? []),
    };
  },
});
