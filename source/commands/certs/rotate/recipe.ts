import { admission } from '../../../cluster/causes/admission';
import { REPLACE_DAMAGED } from '../../../cluster/certificates/certificates';
import { oneHostEach } from '../../../cluster/network/duplicate-nodes';
import { staticPods } from '../../../cluster/record/manifest-edits';
import { recordedSettings } from '../../../cluster/record/record';
import { fatal } from '../../../engine/check';
import { KEEPALIVED_MANIFEST } from '../../../hosts/paths';
import type { Recipe } from '../../../installer';
import { etcdLinks } from '../../../preflight/etcd';
import { keepalivedRestarts } from '../../../preflight/keepalived';
import { otherRun } from '../../../preflight/other-run';
import { root } from '../../../preflight/root';
import { recipe } from '../../../run/recipe';
import { authorities, clock } from '../checks';
import { clients } from './clients';
import { type RotateState, examineRotation } from './examine';
import { PLAN_NOTES, summarizeRotation } from './notes';
import { rotationStages } from './stages';
import { servingCertificates } from './serving-certificates';

/** Replaces the CAs, using the cluster's recorded settings. There is no request: the CAs on this host decide which run is next. */
export const rotateRecipe: Recipe = recipe<undefined, RotateState>({
  command: 'certs rotate-ca',
  runsOn: ['master'],
  changes: 'cluster',
  destroys: 'nothing',
  request: () => undefined,
  settings: host => recordedSettings(host, { command: 'certs rotate-ca' }),
  examine: (_, host) => examineRotation(host),
  checks: settings => [
    root,
    otherRun,
    staticPods(fatal),
    etcdLinks,
    authorities(REPLACE_DAMAGED),
    clock(settings),
    clients,
    servingCertificates,
    admission(fatal),
    oneHostEach,
    keepalivedRestarts(fatal, { files: [KEEPALIVED_MANIFEST] }),
  ],
  plan(state) {
    if ('refused' in state) return { stages: [], refused: state.refused, notes: [state.refused.message] };
    const { rotation } = state;
    return {
      stages: rotationStages(rotation),
      notes: PLAN_NOTES[rotation.phase],
      summarize: host => summarizeRotation(host, rotation),
    };
  },
});
