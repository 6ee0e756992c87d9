import { OWN } from '../../cluster/diagnosis';
import { memberMounts } from '../../cluster/etcd/data';
import { apiAccess } from '../../cluster/access';
import { withView, yamlView } from '../../cluster/disclosure/files';
import { memberStatus } from '../../cluster/etcd/answers';
import type { ClusterRecord } from '../../cluster/record/record';
import { discard, run, until, type Change, directory, write, service } from '../../engine/change';
import { Failure, type FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { kubeletRuns, readOptionalText } from '../../hosts/ask';
import { CONTROL_PLANE, ETCD_DATA, ETCD_INIT_HIDDEN, RESTORE, SNAPSHOTS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { apiRequest } from '../../kubernetes/api/api';
import { staticPodName } from '../../kubernetes/api/names';
import { runtimeOf } from '../../runtime';
import { noRoomForRestore, noRoomForSnapshot, RESTORE_COPIES } from '../../cluster/disk-space';
import type { Runtime } from '../../runtime/runtime';
import { cutOff, saveSnapshot, verifiedSnapshots } from '../etcd/snapshot';
import {
  attemptText,
  awaitAlone,
  beginAttempt,
  isInPlace,
  memberDirectory,
  type Attempt,
  restorePaths,
  unfinishedAttempt,
  WORK,
} from '../../snapshots/attempt';
import { ETCD_MANIFESTS, kindOf, waitingText, type Kind, controlPlaneOn } from '../../snapshots/data';
import { findLivePeers, leftContainer, refuseLivePeers, type LivePeers } from '../../snapshots/opened';
import { inlineShell } from '../../engine/shell';

/** Verifies that the cluster is lost, and records the restore, so that an interrupted run continues. */
export function restoreBegin(record: ClusterRecord, attempt: Attempt): Step {
  return step({
    id: 'restore-begin',
    title:
      attempt.rollsBack !== undefined ? 'Record the restore' : 'Verify that no other etcd member is running',
    probe: async host => ({
      livePeers: await findLivePeers(host, record),
      // The data has already been replaced: members that come back now find another cluster.
      inPlace: await isInPlace(host, attempt.id),
      written: (await readOptionalText(host, RESTORE)) === attemptText(attempt),
      unfinished: await unfinishedAttempt(host),
      container: await leftContainer(host, runtimeOf(record.settings)),
      mounts: await memberMounts(host),
      isNew: (await host.stat(ETCD_DATA)) === undefined,
      lack: await lackOfRoom(host, record, attempt.source),
    }),
    plan: observed => {
      const [mount] = observed.mounts;
      if (mount !== undefined && !observed.inPlace) throw mounted(mount);
      if (!observed.inPlace && !isIntended(attempt, observed.livePeers))
        refuseLivePeers(observed.livePeers, record, observed.written);
      if (observed.written) return [];
      if (observed.lack !== undefined) throw new Failure(observed.lack);
      return [
        // restoreLog would take it for this attempt's.
        observed.container,
        // A new host does not have it.
        ...(observed.isNew ? [directory(ETCD_DATA, 0o700)] : []),
        directory(WORK, 0o700),
        directory(restorePaths(attempt.id).work, 0o700),
        beginAttempt(attempt, observed.unfinished),
      ];
    },
  });
}

/** Why a restore from that source does not fit on this host's disk. */
export async function lackOfRoom(host: HostReader, { settings, here }: ClusterRecord, source: string) {
  const sizeOf = async (path: string): Promise<number> => (await host.stat(path))?.size ?? 0;
  const own = await sizeOf(`${await memberDirectory(host)}/snap/db`);
  const runs = (await memberStatus(host, settings, here)) !== undefined;
  return noRoomForRestore(host, source === OWN ? RESTORE_COPIES * own : await sizeOf(source), runs ? own : 0);
}

/** A rename would take the mount along, and the next boot would mount the old data over the new. */
function mounted(path: string): Failure {
  return new Failure({
    code: 'restore-mount-point',
    message: `${path} is a mount point, so etcd's data cannot be moved aside.`,
    hint: `Nothing was replaced. Stop the kubelet and etcd's container, and remove ${path} from /etc/fstab. Run ${inlineShell`cp -a ${path} ${path}.copy && umount ${path} && mv -T ${path}.copy ${path}`}, and start the kubelet. If the other masters have that mount, do the same there, one at a time. Then run this again.`,
  });
}

/** Whether etcd still has its quorum because its data is rolled back. */
export function isIntended({ rollsBack }: Attempt, { healthy }: LivePeers): boolean {
  return rollsBack !== undefined && healthy;
}

/**
 * Saves a verified snapshot of this host's running etcd, whatever the source of the restore; that needs no quorum.
 * The data of a stopped member is only moved aside.
 */
export function restoreSafety(record: ClusterRecord, attempt: Attempt): Step {
  const name = `${attempt.id}-before-restore`;
  return step({
    id: 'restore-safety',
    title: "Save a snapshot of this host's etcd while it still runs",
    probe: async host => {
      const files = (await host.list(SNAPSHOTS)) ?? [];
      return {
        inPlace: await isInPlace(host, attempt.id),
        runs: (await memberStatus(host, record.settings, record.here)) !== undefined,
        saved: verifiedSnapshots(files).includes(name),
        left: (await cutOff(host, files)).filter(path => path !== attempt.source),
        lack: await noRoomForSnapshot(host),
      };
    },
    plan: ({ inPlace, runs, saved, left, lack }) => {
      if (saved) return left.map(discard);
      if (inPlace || !runs) return [];
      if (lack !== undefined) throw new Failure(lack);
      return saveSnapshot(record.here, name, left);
    },
  });
}

/** A kubelet keeps the pod of an invalid manifest for up to twenty seconds, and gives the apiserver half a minute to stop. */
const ENDED_MS = 10 * 60_000;

/** Whether a process listens for etcd's clients (094B), its peers (094C) or the API (192B). */
const NOBODY_LISTENS =
  '! cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep -q ":\\(094B\\|094C\\|192B\\) [0:]* 0A"';

export const AWAIT_STOPPED = until(
  {
    kind: 'command',
    title: 'etcd and the apiserver on this host have stopped',
    command: { file: 'sh', args: ['-c', NOBODY_LISTENS] },
    unmet: 'one of them still accepts connections',
  },
  ENDED_MS,
);

/**
 * A kubelet that has not reached the API since its start stops no pod (pkg/kubelet/kubelet.go, deletePod), as after a reboot without a quorum.
 * After a minute, it has read the manifests, so it does not start them again either.
 */
function stopLeftPods({ hostname }: Master, runtime: Runtime): Change {
  const pods = ['etcd-init', 'etcd-cluster', ...CONTROL_PLANE].map(pod => staticPodName(pod, hostname));
  const { file, args } = runtime.containers.stopPods(pods, 15);
  const script = `waited=0; until ${NOBODY_LISTENS}; do [ $((waited += 1)) -le 60 ] || exec "$@"; sleep 1; done`;
  const title = 'Stop etcd and the control plane, if the kubelet has not within a minute';
  return run(title, ['sh', '-c', script, 'sh', file, ...args], ENDED_MS, { stoppable: true });
}

/** curl's exit code 7: the connection is refused, or the host is unreachable. A timeout (28) may be a busy apiserver. */
const REFUSES = 'curl -q --silent --noproxy "*" --max-time 10 --output /dev/null "$1"; test $? = 7';

/**
 * Waits until the kubelets of the other masters have stopped their apiservers, which fail their liveness probe without etcd.
 * One that kept running would continue its watch of etcd later, and keep the discarded objects in its cache.
 */
export function awaitApiservers({ settings, here }: ClusterRecord): Step {
  return step({
    id: 'restore-apiservers',
    title: 'Wait until the other apiservers have stopped',
    probe: async host => {
      const answers = await Promise.all(
        settings.others.map(({ address }) =>
          host.request(apiRequest({ ...apiAccess(here), address }, '/version')),
        ),
      );
      return settings.others.filter((_, at) => 'status' in (answers[at] ?? {}));
    },
    plan: serving =>
      serving.map(({ hostname, address }) =>
        until(
          {
            kind: 'command',
            title: `the kubelet on ${hostname} has stopped its apiserver, which takes about two minutes`,
            command: { file: 'sh', args: ['-c', REFUSES, 'sh', `https://${address}:6443/`] },
            unmet: 'it still accepts connections',
          },
          ENDED_MS,
        ),
      ),
    diagnose: (_, failure) =>
      Promise.resolve({
        ...failure,
        hint: `Stop the apiserver's container there (\`${runtimeOf(settings).advice.running('kube-apiserver')}\` shows it), then run the same command again. etcd here still has all data.`,
      }),
  });
}

interface Observed {
  readonly livePeers: LivePeers;
  readonly inPlace: boolean;
  readonly etcd: readonly { readonly path: string; readonly kind: Kind }[];
  readonly controlPlane: Awaited<ReturnType<typeof controlPlaneOn>>;
  readonly listening: boolean;
  readonly kubelet: boolean;
}

/** Stops etcd and everything that depends on it. This loses nothing, even if the restore ends here. */
export function restoreStop(record: ClusterRecord, attempt: Attempt): Step {
  const runtime = runtimeOf(record.settings);
  return step({
    id: 'restore-stop',
    title: 'Stop etcd and the control plane on this host',
    probe: host => look(host, record, attempt),
    plan: observed => {
      if (observed.inPlace) return [];
      const running = observed.etcd.filter(({ kind }) => kind === 'pod');
      // With members that came back, nothing is lost. restoreSwap checks it once more.
      const intended = isIntended(attempt, observed.livePeers);
      if (running.length > 0 && !intended) refuseLivePeers(observed.livePeers, record, true);
      const waits = observed.controlPlane.flatMap(({ path, text }): readonly Change[] =>
        kindOf(text) === 'pod' ? [write(path, withView(waitingText(text ?? ''), yamlView), 0o600)] : [],
      );
      const hide = running.map(({ path }): Change => hidden(path));
      if (waits.length === 0 && hide.length === 0 && !observed.listening) return [];
      return [
        intended && hide.length > 0 ? awaitAlone(record.here) : [],
        waits,
        record.settings.facts.rereadsManifests ? [] : observed.controlPlane.flatMap(forgotten),
        hide,
        observed.kubelet ? [] : service('start', 'kubelet.service'),
        stopLeftPods(record.here, runtime),
        AWAIT_STOPPED,
      ];
    },
    diagnose: (_, failure) => Promise.resolve(explained(failure, runtime)),
  });
}

async function look(host: HostReader, record: ClusterRecord, attempt: Attempt): Promise<Observed> {
  const [etcd, controlPlane, ports, kubelet] = await Promise.all([
    Promise.all(
      ETCD_MANIFESTS.map(async path => ({ path, kind: kindOf(await readOptionalText(host, path)) })),
    ),
    controlPlaneOn(host),
    host.query({ file: 'sh', args: ['-c', NOBODY_LISTENS] }),
    kubeletRuns(host),
  ]);
  return {
    livePeers: await findLivePeers(host, record),
    inPlace: await isInPlace(host, attempt.id),
    etcd,
    controlPlane,
    listening: ports.code !== 0,
    kubelet,
  };
}

/**
 * Up to 1.10, the kubelet keeps the pod of a manifest that has become
 * invalid until the file is moved (pkg/kubelet/config/file_linux.go).
 */
function forgotten({ path, text }: Observed['controlPlane'][number]): readonly Change[] {
  const script = 'mv -T "$1" "$2" && mv -T "$2" "$1"';
  const words = ['sh', '-c', script, 'sh', path, path.replace(/[^/]+$/, '.$&')];
  return text === undefined ? [] : [run(`Make the kubelet read ${path} again`, words, 30_000)];
}

/** One rename: the DaemonSet kube-el7-install-masters always sees either the manifest or its hidden form. */
function hidden(path: string): Change {
  return run(`Hide ${path} from the kubelet`, ['mv', '-f', '-T', path, ETCD_INIT_HIDDEN], 30_000);
}

function explained(failure: FailureReport, runtime: Runtime): FailureReport {
  if (failure.code !== 'timed-out') return failure;
  return {
    ...failure,
    hint: `Check whether the kubelet runs (\`systemctl status kubelet\`) and which containers are left (\`${runtime.advice.running()}\`), then run it again. Nothing was changed except the manifests, which are hidden from the kubelet.`,
  };
}
