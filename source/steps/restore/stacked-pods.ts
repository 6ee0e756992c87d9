// Stops and starts kubeadm's static pods around a restore. The manifests are only renamed, so they stay as kubeadm wrote them.
import { etcdRequest } from '../../cluster/access';
import { withEvidence } from '../../cluster/causes/evidence';
import type { Cluster } from '../../cluster/cluster';
import { apiserverHealthyOn } from '../../cluster/etcd/health';
import { hiddenPath } from '../../cluster/record/static-pods';
import { answered, run, service, until, type Change, type Probe } from '../../engine/change';
import { isMet } from '../../engine/condition';
import { step, type Step } from '../../engine/step';
import { present } from '../../hosts/ask';
import { CONTROL_PLANE, STATIC_PODS } from '../../hosts/paths';
import { runtimeOf } from '../../runtime';
import { endAttempt, isInPlace, unfinishedAttempt, type Attempt } from '../../snapshots/attempt';
import { POD_TIMEOUT_MS } from '../renewal/control-plane';
import { AWAIT_STOPPED, NOBODY_LISTENS, stopLeftPods } from './stop';

const manifestOf = (pod: string): string => `${STATIC_PODS}/${pod}.yaml`;

function renamed(title: string, from: string, to: string): Change {
  return run(title, ['mv', '-f', '-T', from, to], 30_000);
}

/** Stops etcd and all that depends on it. */
export function hidePods({ here, settings }: Cluster, attempt: Attempt): Step {
  return step({
    id: 'restore-stop',
    title: 'Stop etcd and the control plane on this host',
    probe: async host => ({
      inPlace: await isInPlace(host, attempt.id),
      shown: await present(host, [...CONTROL_PLANE, 'etcd'].map(manifestOf)),
      listens: (await host.query({ file: 'sh', args: ['-c', NOBODY_LISTENS] })).code !== 0,
    }),
    plan: ({ inPlace, shown, listens }) =>
      inPlace || (shown.length === 0 && !listens)
        ? []
        : [
            shown.map(path => renamed(`Hide ${path} from the kubelet`, path, hiddenPath(path))),
            stopLeftPods(here, runtimeOf(settings)),
            AWAIT_STOPPED,
          ],
  });
}

interface Shown {
  readonly id: string;
  readonly title: string;
  readonly pods: readonly string[];
  readonly condition: Probe;
}

function show(attempt: Attempt, { id, title, pods, condition }: Shown): Step {
  const manifests = pods.map(manifestOf);
  return step({
    id,
    title,
    probe: async host => {
      // In a plan, they have yet to be hidden.
      if (!(await isInPlace(host, attempt.id))) return { hidden: manifests, runs: false };
      const found = await present(host, manifests.map(hiddenPath));
      return {
        hidden: manifests.filter(path => found.includes(hiddenPath(path))),
        runs: await isMet(host, condition),
      };
    },
    plan: ({ hidden, runs }) =>
      hidden.length === 0 && runs
        ? []
        : [
            hidden.map(path => renamed(`Put ${path} back`, hiddenPath(path), path)),
            // Otherwise it may wait for minutes before it starts a pod that has crashed before.
            service('restart', 'kubelet.service'),
            until(condition, POD_TIMEOUT_MS),
          ],
    diagnose: (host, failure) => withEvidence(host, failure, [...pods]),
  });
}

export function showEtcd({ here }: Cluster, attempt: Attempt): Step {
  // Not its health, which an alarm in the restored data denies.
  const condition = answered(
    'etcd has a leader',
    etcdRequest(here, '/metrics'),
    'etcd_server_has_leader 1\\n',
  );
  return show(attempt, { id: 'restore-start', title: 'Start etcd', pods: ['etcd'], condition });
}

export function showControlPlane({ here }: Cluster, attempt: Attempt): Step {
  const condition = apiserverHealthyOn(here);
  return show(attempt, {
    id: 'restore-control-plane',
    title: 'Start the control plane',
    pods: CONTROL_PLANE,
    condition,
  });
}

export function endRestore(attempt: Attempt): Step {
  return step({
    id: 'restore-finish',
    title: 'Complete the restore',
    probe: async host => (await unfinishedAttempt(host)) === undefined && (await isInPlace(host, attempt.id)),
    plan: isEnded => (isEnded ? [] : endAttempt(attempt)),
  });
}
