import { requiringRuntime } from '../../cluster/required-answers';
import { remove, run, type Change } from '../../engine/change';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { readUnit, present } from '../../hosts/ask';
import { KEEPALIVED, KUBERNETES, PKI, STATIC_PODS } from '../../hosts/paths';
import type { Runtime } from '../../runtime/runtime';

const KUBELET = '/var/lib/kubelet';
/** The time that a pod gets to write its data, like from kubeadm. */
const GRACE_S = 10;
const CONTAINERS_MS = 10 * 60_000;

/** Directories whose contents belong to the cluster; the directories themselves may belong to a package. */
const emptied = (runtime: Runtime): readonly string[] => [
  ...[STATIC_PODS, PKI, KEEPALIVED, `${KUBERNETES}/kube-el7-install`],
  ...[KUBELET, ...runtime.podDirectories, '/var/lib/cni', '/var/run/kubernetes'],
];
const KUBECONFIGS = [
  ...['admin', 'super-admin', 'kubelet', 'bootstrap-kubelet', 'controller-manager', 'scheduler'],
].map(name => `${KUBERNETES}/${name}.conf`);

interface Observed {
  /** Whether the runtime runs; without it, containers can be neither listed nor deleted. */
  readonly runs: boolean;
  /** Whether there are containers of pods, running or not, and the ids of those that can be stopped. */
  readonly containers: { readonly left: boolean; readonly ids: readonly string[] };
  /** The existing ones of the above. */
  readonly full: readonly string[];
  readonly kubeconfigs: readonly string[];
}

/**
 * Removes what makes this host a node. Not with `kubeadm reset`: up to 1.29, it deletes the data in volumes that it cannot unmount
 * (kubeadm#2923), and up to 1.19 it unmounts the disk of /var/lib/kubelet (kubeadm#2247), whose old content is back after the next boot.
 */
export function nodeFiles(runtime: Runtime): Step {
  return step({
    id: 'node-files',
    title: "Remove the node's files",
    probe: async host => {
      const asked = requiringRuntime(host, runtime, { onlyTimeouts: true });
      const [service, left, full, kubeconfigs] = await Promise.all([
        readUnit(host, runtime.unit),
        runtime.containers.left(asked),
        holding(host, emptied(runtime)),
        present(host, KUBECONFIGS),
      ]);
      const ids = left ? (await runtime.containers.ofPods(asked)).map(({ id }) => id) : [];
      return {
        runs: service.active === 'active',
        containers: { left, ids },
        full,
        kubeconfigs,
      };
    },
    plan: seen => plan(seen, runtime),
    diagnose: (_, failure) => Promise.resolve(ofBusyVolumes(failure)),
  });
}

function ofBusyVolumes(failure: FailureReport): FailureReport {
  const [, paths] = /still mounted[^:]*: (.*)/.exec(failure.seen?.join(' ') ?? '') ?? [];
  if (paths === undefined) return failure;
  return {
    ...failure,
    hint: `Find and stop the programs that use these volumes: fuser --verbose --mount ${paths} (from the package psmisc). Then run the same command again: it continues.`,
  };
}

function plan({ runs, containers, full, kubeconfigs }: Observed, runtime: Runtime): readonly Change[] {
  if (!containers.left && full.length === 0 && kubeconfigs.length === 0) return [];
  // kubelet.conf goes before the manifests: the next run then knows that no operator has moved them.
  return [
    ...(runs ? endPods(containers.ids, runtime) : []),
    unmount,
    ...kubeconfigs.map(remove),
    ...full.map(empty),
  ];
}

function endPods(ids: readonly string[], runtime: Runtime): readonly Change[] {
  const { stop, removeLeft } = runtime.containers;
  const gone = { already: 'No such container|not found' };
  return [
    ...(ids.length === 0
      ? []
      : [run(`Stop ${ids.length} containers`, stop(ids, GRACE_S), CONTAINERS_MS, gone)]),
    run('Remove the containers of all pods', removeLeft, CONTAINERS_MS),
  ];
}

/** A mount that stays may be a volume with data, also on the same disk, so nothing below is deleted then. */
const UNMOUNT = [
  // The kernel lists the real paths, also if the directory is a link to another disk.
  `at=$(readlink --canonicalize ${KUBELET}) || exit 0`,
  // It escapes spaces, which every vSphere volume has (kubernetes#49106), and marks a stale NFS mount as deleted.
  "plain() { sed 's/\\\\040(deleted)$//; s/\\\\040/ /g'; }",
  'volumes() { sed -n "s|^[^ ]* \\($at/[^ ]*\\) .*|\\1|p" /proc/mounts | plain | sort --reverse; }',
  // Some are listed twice, and the second one goes with the first (kubernetes#137570).
  "volumes | xargs --no-run-if-empty --delimiter='\\n' umount",
  'left=$(volumes)',
  '[ -z "$left" ] || { echo "still mounted, so that nothing below it is deleted: $left" >&2; exit 1; }',
].join('\n');
const unmount: Change = run(`Unmount the pods' volumes below ${KUBELET}`, ['sh', '-c', UNMOUNT], 60_000);

/** Deletes the content of a directory, except on other file systems. */
export function empty(path: string): Change {
  return run(
    `Empty ${path}`,
    {
      file: 'find', // Also where the directory is a link to another disk.
      args: ['-H', path, '-xdev', '-mindepth', '1', '-delete'],
    },
    5 * 60_000,
  );
}

/** The next `prepare` writes into the kubelet's directory; only that may remain. */
async function holding(host: HostReader, directories: readonly string[]): Promise<readonly string[]> {
  const found = await Promise.all(
    directories.map(async path => ({ path, names: (await host.list(path)) ?? [] })),
  );
  return found
    .filter(({ path, names }) => names.some(name => path !== KUBELET || name !== 'config.json'))
    .map(({ path }) => path);
}
