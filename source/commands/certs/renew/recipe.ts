import { admission } from '../../../cluster/causes/admission';
import { staticPods } from '../../../cluster/record/manifest-edits';
import { clusterSettings, readCluster } from '../../../cluster/record/read-cluster';
import { sshFindings } from './left-out';
import { warning } from '../../../engine/check';
import type { Arguments, Recipe } from '../../../installer';
import { otherRun } from '../../../preflight/other-run';
import { root } from '../../../preflight/root';
import { recipe, type StateCheck } from '../../../run/recipe';
import { withSsh } from '../../../run/ssh-settings';
import { summarize } from '../../../steps/verify/summary';
import { authorities, clock, secretKeys } from '../checks';
import { planTimer } from './timer';
import { NO_RECORD } from '../renewal';
import { type RenewRequest, type RenewState, examineRenewal } from './examine';
import { usesNamed } from './names';
import { summarizeRenewal } from './notes';
import { renewalStages } from './stages';

const IF_DAMAGED = 'No action is needed if the plan replaces it. Otherwise, copy it from a backup.';

export function renewRequest({ all, words, ssh, installTimer, off }: Arguments): RenewRequest {
  return { all: all === true, certificates: words, ssh, timer: off ? false : installTimer };
}

const otherNodes: StateCheck<RenewState> = {
  id: 'other-nodes',
  title: 'Other nodes, over ssh',
  findings: state => ('ssh' in state && state.ssh !== undefined ? sshFindings(state.ssh, state.expired) : []),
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
    if (state.kind === 'up-to-date') {
      const { own, notes } = state;
      return { stages: [], notes, summarize: host => summarize(host, own.settings, own.here, notes) };
    }
    if (state.kind === 'timer') return planTimer(state.record, state.isOn);
    const { ssh, inPlace, notes } = state;
    if (ssh?.refused !== undefined) return { stages: [], refused: ssh.refused };
    const copied =
      inPlace?.database && `etcd accepts no client, so its snapshot is a copy of ${inPlace.database}.`;
    return {
      stages: renewalStages(state),
      summarize: host => summarizeRenewal(host, state),
      notes: copied ? [copied, ...notes] : notes,
      ...(inPlace && { renewal: inPlace.isContinued ? 'continues' : 'begins' }),
    };
  },
});
