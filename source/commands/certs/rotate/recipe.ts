import { admission } from '../../../cluster/causes/admission';
import { REPLACE_DAMAGED } from '../../../cluster/certificates/certificates';
import { oneHostEach } from '../../../cluster/network/duplicate-nodes';
import { staticPods } from '../../../cluster/record/manifest-edits';
import { clusterSettings } from '../../../cluster/record/kubeadm-cluster';
import { fatal } from '../../../engine/check';
import { KEEPALIVED_MANIFEST } from '../../../hosts/paths';
import { stageSequence } from '../../../engine/schedule';
import type { Arguments, Recipe } from '../../../installer';
import { etcdLinks } from '../../../preflight/etcd';
import { keepalivedRestarts } from '../../../preflight/keepalived';
import { otherRun } from '../../../preflight/other-run';
import { root } from '../../../preflight/root';
import { recipe } from '../../../run/recipe';
import { withSsh } from '../../../run/ssh-settings';
import { keepStage } from '../kubeadm/rotation';
import { saveStage } from '../kubeadm/steps';
import { authorities, clock } from '../checks';
import { clients } from './clients';
import { type RotateState, examineRotation } from './examine';
import { PLAN_NOTES, summarizeRotation } from './notes';
import { rotationStages } from './stages';
import { servingCertificates } from './serving-certificates';

/** Replaces the CAs, using the cluster's recorded settings. The CAs on this host decide which run is next. */
export const rotateRecipe: Recipe = recipe<Arguments['ssh'], RotateState>({
  command: 'certs rotate-ca',
  runsOn: ['master', 'kubeadm master'],
  changes: 'cluster',
  destroys: 'nothing',
  request: ({ ssh }) => ssh,
  settings: (host, ssh) => withSsh(host, ssh, [], () => clusterSettings(host)),
  examine: (_, host, __, others) => examineRotation(host, others),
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
    const stages = rotationStages(rotation);
    return {
      stages: rotation.kubeadm ? stageSequence(saveStage(rotation), keepStage(rotation), stages) : stages,
      notes: PLAN_NOTES[rotation.phase],
      summarize: host => summarizeRotation(host, rotation),
    };
  },
});
