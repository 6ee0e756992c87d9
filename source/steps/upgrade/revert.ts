import { posix } from 'node:path';
import { stageSequence, sequence } from '../../engine/schedule';
import type { Step, Stage } from '../../engine/step';
import { BUNDLE_REGISTRY, KUBELET_CONFIG } from '../../hosts/paths';
import { namesOf, type Master } from '../../inputs/master';
import type { Work } from '../../installer';
import { packages } from '../node/packages';
import { planRestore } from '../restore/planner';
import { summarize } from '../verify/summary';
import { replacedIn, restoreHere } from './backup';
import { revertsKubelet, type Upgrade } from './upgrade';
import { inlineShell } from '../../engine/shell';
import { removeSource } from '../node/package-sources';
import { pullImages } from '../node/pull-images';
import { awaitMasters, restoreKubelet } from './node';
import { restoreObjects } from './restore-objects';
import { sharedStages } from './shared-stages';
import type { Revert, RevertState, MastersOnly, WithData } from './revert-state';

export const REVERTED = `the control plane's manifests, ${KUBELET_CONFIG} on this host, CoreDNS, kube-proxy, and the ConfigMaps of kubeadm and the kubelet`;

const STARTED_ELSEWHERE =
  "The upgrade was started on another master. CoreDNS, kube-proxy and kubeadm's configuration are reverted only by undo on that master.";

const EARLIER_BUNDLE =
  'Each host pulls from its own bundle. Before you continue, unpack the earlier one on all other masters and workers: `kube-el7-install bundle unpack FILE`';

/** `end` gives the last steps for an upgrade that started at the given time. */
export function planRevert(state: RevertState, end: (since: string) => readonly Step[]): Work {
  switch (state.kind) {
    case 'impossible':
      return { stages: [], refused: state.refused };
    case 'masters':
      return planMasters(state, end(state.since));
    case 'with-data':
      return planWithData(state, end(state.since));
  }
}

function planMasters(state: MastersOnly, end: readonly Step[]): Work {
  const { back, lost } = state;
  const remaining = remainingNotes(state);
  return {
    stages: revertStages(back, lost, end),
    summarize: async host => ({ ...(await summarize(host, back.settings, back.here)), notes: remaining }),
    notes: [
      `${revertNote(state)} Your other objects stay as they are now.`,
      ...bundleNotes(back),
      ...remaining,
    ],
  };
}

/** The upgrade counts as reverted only at the end, so that the same command continues an interrupted run. */
function planWithData({ masters, restore }: WithData, end: readonly Step[]): Work {
  const data = planRestore(restore);
  if (data.refused !== undefined) return data;
  const first = masters === undefined ? [] : revertStages(masters.back, masters.lost, []);
  const notes = masters === undefined ? [] : [revertNote(masters), ...bundleNotes(masters.back)];
  return {
    ...data,
    stages: stageSequence(...first, ...data.stages, { id: 'end', title: 'End', steps: end }),
    notes: [...(data.notes ?? []), ...notes],
  };
}

function revertNote({ back: { before, settings }, since }: Revert): string {
  return `Reverts the masters from Kubernetes ${before.kubeVersion} to ${settings.kubeVersion}. This also reverts later edits of ${REVERTED}. Copies are kept in ${replacedIn(since)}.`;
}

function bundleNotes({ settings }: Upgrade): readonly string[] {
  return settings.registry.address === BUNDLE_REGISTRY ? [EARLIER_BUNDLE] : [];
}

/** What is not reverted with the masters. */
function remainingNotes({ back, lost, snapshotPath, startedElsewhere }: MastersOnly): readonly string[] {
  const notes: string[] = [];
  if (lost.length > 0 && back.before.images.etcd !== back.settings.images.etcd)
    notes.push(
      `If etcd was upgraded on some masters, it is not reverted there: no member may stop while the state of ${namesOf(lost)} is not known.`,
    );
  if (snapshotPath !== undefined)
    notes.push(
      `To revert etcd's data too, and lose everything that was written since the upgrade began, run this afterwards: ${inlineShell`kube-el7-install snapshot restore ${posix.basename(snapshotPath)} --roll-back-data`}`,
    );
  else if (startedElsewhere) notes.push(STARTED_ELSEWHERE);
  return notes;
}

/** Reverts an upgrade that the cluster has not recorded yet. Restores this host first, then updates the others as in an upgrade. */
export function revertStages(back: Upgrade, lost: readonly Master[], end: readonly Step[]): readonly Stage[] {
  const { here, settings } = back;
  const [masters, etcd, network, verify] = sharedStages(back, lost);
  return stageSequence(
    {
      id: 'here',
      title: `Restore ${here.hostname}`,
      steps: sequence(
        pullImages('control-plane', `the images of ${settings.kubeVersion}`, settings),
        restoreHere(back),
        restoreObjects(back),
        packages(settings),
        removeSource(settings, back.attempted ?? back.before.kubeVersion),
      ),
    },
    masters,
    etcd,
    network,
    {
      id: 'nodes',
      title: 'Restore the kubelet',
      steps: revertsKubelet(back, lost)
        ? sequence(
            settings.others.length < 2 ? [] : awaitMasters(settings.others, here),
            restoreKubelet(back),
          )
        : [],
    },
    verify,
    { id: 'end', title: 'End', steps: end },
  );
}
