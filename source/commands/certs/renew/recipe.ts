import { admission } from '../../../cluster/causes/admission';
import { staticPods } from '../../../cluster/record/manifest-edits';
import { clusterSettings, readCluster } from '../../../cluster/record/kubeadm-cluster';
import { warning } from '../../../engine/check';
import type { Arguments, Recipe, Work } from '../../../installer';
import { otherRun } from '../../../preflight/other-run';
import { root } from '../../../preflight/root';
import { recipe, type StateCheck } from '../../../run/recipe';
import { withSsh } from '../../../run/ssh-settings';
import { withSoonDue } from '../../../steps/renewal/due';
import { authorities, clock, secretKeys } from '../checks';
import { planKubeadms } from '../kubeadm/renewal';
import { planTimer } from '../kubeadm/timer';
import { NO_RECORD } from '../renewal';
import { type RenewRequest, type RenewState, examineRenewal } from './examine';
import { sshFindings } from './examine-ssh';
import { usesNamed } from './names';
import { summarizeOverSsh, summarizeRenewal } from './notes';
import { renewStages } from './stages';
import { sshStages } from './stages-ssh';

const IF_DAMAGED = 'No action is needed if the plan replaces it. Otherwise, copy it from a backup.';

export function renewRequest({ all, words, ssh, installTimer, off }: Arguments): RenewRequest {
  return { all: all === true, certificates: words, ssh, timer: off ? false : installTimer };
}

const otherNodes: StateCheck<RenewState> = {
  id: 'other-nodes',
  title: 'Other nodes, over ssh',
  findings: state => ('ssh' in state && state.ssh !== undefined ? sshFindings(state.ssh) : []),
};

/** Renews certificates, using the cluster's recorded settings. Reads no variables file. */
export const renewRecipe: Recipe = recipe<RenewRequest, RenewState>({
  command: 'certs renew',
  runsOn: ['master', 'kubeadm master'],
  changes: 'cluster',
  destroys: 'nothing',
  request: renewRequest,
  settings(host, { certificates = [], ssh }) {
    const named = usesNamed(certificates);
    const problems = 'problems' in named ? named.problems : [];
    return withSsh(host, ssh, problems, () => clusterSettings(host));
  },
  async examine(_, host, request, others) {
    const record = await readCluster(host);
    return record === undefined
      ? { kind: 'refused', refused: NO_RECORD }
      : examineRenewal(host, record, request, others.reach);
  },
  checks: (settings, request) => [
    root,
    otherRun,
    authorities(IF_DAMAGED),
    clock(settings),
    secretKeys,
    admission(warning),
    staticPods(warning),
    ...(request.ssh === undefined ? [] : [otherNodes]),
  ],
  plan(state) {
    if (state.kind === 'refused') return { stages: [], refused: state.refused };
    if (state.kind === 'up-to-date') return { stages: [], notes: state.notes };
    if (state.kind === 'timer') return planTimer(state.record, state.isOn);
    if (state.kind === 'kubeadm') return planKubeadms(state);
    if (state.kind === 'over-ssh') return planOverSsh(state);
    const { renewal, takesTiller, notes } = state;
    return {
      stages: renewStages({ ...renewal, choice: withSoonDue(renewal.choice) }, takesTiller),
      summarize: host => summarizeRenewal(host, renewal),
      notes,
    };
  },
});

function planOverSsh({ ssh, isDue, takesTiller }: Extract<RenewState, { kind: 'over-ssh' }>): Work {
  const { renewal, refused, notes } = ssh;
  if (refused !== undefined) return { stages: [], refused };
  const soon = { ...renewal, choice: withSoonDue(renewal.choice) };
  return {
    stages: sshStages({ ...ssh, renewal: soon }, isDue, takesTiller),
    summarize: host => summarizeOverSsh(host, renewal),
    notes,
  };
}
