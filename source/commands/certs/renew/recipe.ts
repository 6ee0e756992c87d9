import { admission } from '../../../cluster/causes/admission';
import { staticPods } from '../../../cluster/record/manifest-edits';
import { recordedSettings, readRecord } from '../../../cluster/record/record';
import { warning } from '../../../engine/check';
import type { Arguments, Recipe } from '../../../installer';
import { otherRun } from '../../../preflight/other-run';
import { root } from '../../../preflight/root';
import { recipe } from '../../../run/recipe';
import { withSoonDue } from '../../../steps/renewal/due';
import { authorities, clock, secretKeys } from '../checks';
import { NO_RECORD } from '../renewal';
import { type RenewRequest, type RenewState, examineRenewal } from './examine';
import { usesNamed } from './names';
import { summarizeRenewal } from './notes';
import { renewStages } from './stages';

const IF_DAMAGED = 'No action is needed if the plan replaces it. Otherwise, copy it from a backup.';

export function renewRequest({ all, words }: Arguments): RenewRequest {
  return { all: all === true, certificates: words };
}

/** Renews certificates, using the cluster's recorded settings. Reads no variables file. */
export const renewRecipe: Recipe = recipe<RenewRequest, RenewState>({
  command: 'certs renew',
  runsOn: ['master'],
  changes: 'cluster',
  destroys: 'nothing',
  request: renewRequest,
  settings(host, { certificates = [] }) {
    const named = usesNamed(certificates);
    return 'problems' in named ? named : recordedSettings(host, { command: 'certs renew' });
  },
  async examine(_, host, request) {
    const record = await readRecord(host);
    return record === undefined
      ? { kind: 'refused', refused: NO_RECORD }
      : examineRenewal(host, record, request);
  },
  checks: settings => [
    root,
    otherRun,
    authorities(IF_DAMAGED),
    clock(settings),
    secretKeys,
    admission(warning),
    staticPods(warning),
  ],
  plan(state) {
    if (state.kind === 'refused') return { stages: [], refused: state.refused };
    if (state.kind === 'up-to-date') return { stages: [], notes: state.notes };
    const { renewal, takesTiller, notes } = state;
    return {
      stages: renewStages({ ...renewal, choice: withSoonDue(renewal.choice) }, takesTiller),
      summarize: host => summarizeRenewal(host, renewal),
      notes,
    };
  },
});
