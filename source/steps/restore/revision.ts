import { etcdRequest } from '../../cluster/access';
import type { Cluster } from '../../cluster/cluster';
import { memberStatus } from '../../cluster/etcd/answers';
import { run, type Change } from '../../engine/change';
import { step, type Step } from '../../engine/step';
import { etcdFacts } from '../../kubernetes/etcd/version';
import { isInPlace, restorePaths, type Attempt } from '../../snapshots/attempt';
import { revisionOf } from '../../snapshots/data';

/** Revisions that the lost members may have returned to clients, beyond those that this host knows. */
const MARGIN = 1000;
/** The most revisions that are added: more would take too long, and too much of etcd's space. */
const MOST = 100_000;
const AT_ONCE = 16;
const TIMEOUT_MS = 60 * 60_000;

const RESTART = 'Afterwards, restart the kubelet on every node, then everything that watches the API';

/** What an operator has to do if the revision cannot be raised far enough, or if the one that clients have seen is only `estimated`. */
export function restoreNotes(attempt: Attempt, estimated = false): readonly string[] {
  if (goalOf(attempt) === undefined) {
    return [
      `etcd's revision goes back from ${attempt.known} to ${attempt.revision}, which is too far to raise it again. ${RESTART}: until then, they receive no changes.`,
    ];
  }
  return estimated
    ? [`etcd's last revision is not known. ${RESTART}: until then, they may receive no changes.`]
    : [];
}

/** The target for etcd's revision; undefined if it is too far away. */
function goalOf({ revision, known }: Attempt): number | undefined {
  const goal = Math.max(revision, known) + MARGIN;
  return goal - revision > MOST ? undefined : goal;
}

/**
 * Raises etcd's revision above any that a client has seen. A client that has seen revision 5000 watches from there, and would miss events:
 * an apiserver whose etcd went back to 4000 sends none until 5000 (k8s.io/apiserver, storage/cacher/cacher.go).
 */
export function restoreRevision(record: Cluster, attempt: Attempt): Step {
  const planned = goalOf(attempt);
  const database = `${restorePaths(attempt.id).aside}/snap/db`;
  return step({
    id: 'restore-revision',
    title: "Raise etcd's revision above any that a client has seen",
    probe: async host => ({
      revision: (await isInPlace(host, attempt.id))
        ? (await memberStatus(host, record.settings, record.here))?.revision
        : undefined,
      // A cluster with a quorum has accepted writes since the attempt began.
      last:
        attempt.rollsBack === undefined || (await host.stat(database)) === undefined
          ? undefined
          : await revisionOf(host, record, database),
    }),
    plan: ({ revision, last = 0 }) => {
      if (planned === undefined) return [];
      const goal = Math.max(planned, last + MARGIN);
      if (revision !== undefined && revision >= goal) return [];
      return raise(record, goal, goal - (revision ?? attempt.revision));
    },
  });
}

/** Writes the same unused key many times. */
function raise({ settings, here }: Cluster, goal: number, count: number): Change {
  const key = Buffer.from('kube-el7-install/restored').toString('base64');
  const path = `/${etcdFacts(settings).gateway}/kv/put?n=[1-${Math.ceil(count / AT_ONCE)}]`;
  const { url, caFile = '', certFile = '', keyFile = '' } = etcdRequest(here, path, { port: 'clients' });
  return run(
    `Write a dummy key ${count} times, until revision ${goal}`,
    ['sh', '-c', RAISE, 'sh', url, `{"key":"${key}","value":""}`, caFile, certFile, keyFile],
    TIMEOUT_MS,
  );
}

/** Each curl sends its writes over one connection; etcd syncs the disk once for several parallel writes. */
const RAISE = [
  'all=',
  `for one in ${Array.from({ length: AT_ONCE }, (_, at) => at + 1).join(' ')}; do`,
  '  curl -q --silent --show-error --fail --tlsv1.2 --noproxy "*" --cacert "$3" --cert "$4" --key "$5" --data "$2" "$1" >/dev/null &',
  '  all="$all $!"',
  'done',
  'for one in $all; do wait "$one" || exit 1; done',
].join('\n');
