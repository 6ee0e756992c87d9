// The host that is replaced, and its reset where the command that removes it leaves that out.
import { desiredStep } from '../../../changes/desired';
import { apiAccess } from '../../../cluster/access';
import { etcdDataOf, type Cluster } from '../../../cluster/cluster';
import { answersPing } from '../../../cluster/machine';
import { readCandidate } from '../../../cluster/record/candidate';
import { directory, discard, write } from '../../../engine/change';
import { failureIn, type FailureReport } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import { sequence } from '../../../engine/schedule';
import { step, type Step } from '../../../engine/step';
import { present } from '../../../hosts/ask';
import { onNode, type Node } from '../../../hosts/node';
import { STATE } from '../../../hosts/paths';
import { isSilence } from '../../../hosts/ssh-failures';
import { runtimeOn } from '../../../runtime';
import type { Runtime } from '../../../runtime/runtime';
import { moveDataAside } from '../../../steps/masters/in-place/member';
import { deleteNode } from '../../../steps/node/delete-node';
import { discardOwnKey, withdrawKey } from '../../../steps/node/ssh-key';
import { endRenewal } from '../../../steps/renewal/automatic-renewal';
import { clearState, endChecks, endSchedule, podNetwork } from '../../../steps/teardown/clear';
import { rootCredentials } from '../../../steps/teardown/credentials';
import { nodeFiles } from '../../../steps/teardown/node-files';
import { startRuntime, stopKeepalived, stopKubelet } from '../../../steps/teardown/stop';
import { isReinstall, type Replacement } from './record';

/** Tells a host that is half reset, or only reset, from one that is reinstalled. Machine IDs do not: images often have one. */
export const TAKEN_OUT = `${STATE}/taken-out`;

export type OldHost =
  | { readonly kind: 'node' | 'taken out'; readonly runtime: Runtime }
  | { readonly kind: 'blank' }
  /** `gone`: it is off, or another host has its address. */
  | { readonly kind: 'gone' | 'unreached'; readonly why: FailureReport };

export async function readOldHost(
  here: HostReader,
  there: HostReader | undefined,
  old: Node,
): Promise<OldHost> {
  const candidate = await readCandidate(here, there, old);
  if ('why' in candidate) {
    const { kind, why } = candidate;
    const isGone = kind === 'foreign' || (isSilence(why) && !(await answersPing(here, old)));
    return { kind: isGone ? 'gone' : 'unreached', why };
  }
  if (there === undefined || (candidate.kind === 'blank' && !(await isTakenOut(there))))
    return { kind: 'blank' };
  return { kind: candidate.kind === 'joined' ? 'node' : 'taken out', runtime: await runtimeOn(there) };
}

/** False for a host that ssh does not reach: the checks of a new host say why. */
export async function isTakenOut(there: HostReader | undefined): Promise<boolean> {
  try {
    return (await there?.stat(TAKEN_OUT)) !== undefined;
  } catch (error) {
    if (failureIn(error) === undefined) throw error;
    return false;
  }
}

export function markTakenOut(old: Node): readonly Step[] {
  const mark = [directory(STATE, 0o700), write(TAKEN_OUT, '', 0o600)];
  return onNode(old, [desiredStep({ id: 'take-out', title: 'Note that the host is taken out' }, mark)]);
}

const unmark: Step = step({
  id: 'taken-out',
  title: 'Note that the host is reset',
  probe: host => present(host, [TAKEN_OUT]),
  plan: found => found.map(discard),
});

/** For a master of this installer after its removal, and a worker whose Node is gone. Backups stay: they may be the only ones. */
export function resetSteps(cluster: Cluster, replacement: Replacement, host: OldHost): readonly Step[] {
  const { old, isMaster } = replacement;
  if ('why' in host) return [];
  // `nodes remove` takes the key away after it has deleted the Node.
  if (host.kind === 'blank') return isMaster || isReinstall(replacement) ? [] : onNode(old, [withdrawKey]);
  const { runtime } = host;
  const ofMaster = (...steps: readonly Step[]) => (isMaster ? sequence(...steps) : []);
  const names = {
    id: 'replace-forget',
    title: `Delete the node ${old.hostname}, if it has registered again`,
  };
  return sequence(
    onNode(
      old,
      sequence(
        ofMaster(endSchedule(), endChecks(), endRenewal()),
        stopKubelet(),
        startRuntime(runtime),
        ofMaster(stopKeepalived(runtime), rootCredentials(), discardOwnKey),
        nodeFiles(runtime),
        podNetwork(cluster.settings),
        ofMaster(moveDataAside(etcdDataOf(cluster)), clearState(undefined, runtime)),
      ),
    ),
    deleteNode(names, apiAccess(cluster.here), old.hostname),
    onNode(old, sequence(isReinstall(replacement) ? [] : unmark, isMaster ? [] : withdrawKey)),
  );
}
