import { hasFinished, hasLog } from '../../cluster/etcd/data';
import { listMembers } from '../../cluster/etcd/view';
import { explain } from '../../cluster/causes/evidence';
import { run, directory, write } from '../../engine/change';
import { Failure, type FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { FLUSH_FUNCTIONS } from '../../hosts/flush';
import {
  ETCD_MEMBER,
  APISERVER_MANIFEST,
  ETCD_CLUSTER_MANIFEST,
  ETCD_DATA,
  ETCD_INIT_HIDDEN,
  ETCD_INIT_MANIFEST,
  ETCD_LOG,
} from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { memberOf, peerUrl } from '../../kubernetes/etcd/cluster';
import { etcdManifests } from '../../kubernetes/etcd/manifests';
import { templateText } from '../../kubernetes/templates';
import { runtimeOf } from '../../runtime';
import type { Runtime } from '../../runtime/runtime';

const WITHIN_S = 4 * 60;

/**
 * Creates the data of etcd's first member, before its pod. The pod itself never creates any: if its data disappeared, it would start as a second, empty
 * cluster. And replacing a pod that has just started is slow: a kubelet may start it again although its manifest is gone (1.20, pod_workers.go).
 */
export function etcdCreate(settings: Settings, master: Master): Step {
  const runtime = runtimeOf(settings);
  return step({
    id: 'etcd-create',
    title: 'Create a new etcd cluster',
    probe: async host => {
      const paths = [ETCD_LOG, APISERVER_MANIFEST, ETCD_INIT_MANIFEST, ETCD_INIT_HIDDEN];
      const [found, finished] = await Promise.all([
        Promise.all(paths.map(path => host.stat(path))),
        hasFinished(host),
      ]);
      const started = finished || found.some(one => one !== undefined);
      return { started, lost: !started && (await isLost(host, settings, master)) };
    },
    plan: ({ started, lost }) => {
      if (lost) throw new Failure(dataLost(master));
      if (started) return [];
      const image = runtime.images.reference(settings.images.etcd);
      const script = runtime.containers.functions + FLUSH_FUNCTIONS + templateText('create-etcd.sh');
      const manifest = etcdManifests(settings, [master], 0).cluster;
      const words = [ETCD_DATA, image, master.hostname, peerUrl(master), String(WITHIN_S)];
      return [
        directory(ETCD_DATA, 0o700),
        // The kubelet does not start this manifest yet. If the run is interrupted, the file shows that the data belongs to this installer.
        write(ETCD_CLUSTER_MANIFEST, manifest, 0o600),
        run(
          `Create the data of a new etcd cluster in ${ETCD_MEMBER}`,
          ['sh', '-c', script, 'sh', ...words],
          5 * 60_000,
          { undo: [{ kind: 'cluster' }] },
        ),
      ];
    },
    diagnose: (_, failure) => Promise.resolve(withCause(failure, runtime)),
  });
}

/** The script is too long for a hint. */
function withCause(failure: FailureReport, runtime: Runtime): FailureReport {
  if (failure.code !== 'command-failed') return failure;
  const hint = 'Fix the cause that the last lines show, then run again. The log has the full output.';
  return { ...failure, hint, ...explain(failure.seen ?? [], runtime) };
}

/** If other masters are members of the old cluster, a new one here would be a second, empty one. */
export async function isLost(host: HostReader, settings: Settings, master: Master): Promise<boolean> {
  if (settings.others.length === 0 || (await hasLog(host))) return false;
  const members = await listMembers(host, settings.others);
  return members !== undefined && memberOf(members, master) !== undefined;
}

export function dataLost({ hostname }: Master): FailureReport {
  return {
    code: 'etcd-data-lost',
    message: `The data of etcd on ${hostname} (${ETCD_MEMBER}) is gone, but it is still a member of the other masters' etcd. Without its data, it would start as a second, empty cluster.`,
    hint: `Restore the directory if it was moved. Otherwise, stop here: the cluster continues with the other masters, and ${hostname} has to be removed from etcd and added again.`,
  };
}
