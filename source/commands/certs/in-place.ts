// What a renewal and a rotation need if the cluster stores no files, so that each master is changed in place.
import { etcdRequest } from '../../cluster/access';
import type { Cluster } from '../../cluster/cluster';
import { apiserverHealthyOn, etcdHealthyOn } from '../../cluster/etcd/health';
import { answered, directory, run, write, type Probe } from '../../engine/change';
import { unmet } from '../../engine/condition';
import { okBody, type HostReader } from '../../engine/host';
import { sequence } from '../../engine/schedule';
import { step, type Stage, type Step } from '../../engine/step';
import { readText } from '../../hosts/ask';
import { flush } from '../../hosts/flush';
import { KUBELET_CLIENT, KUBERNETES, PKI, STATE, STATIC_PODS, ETCD_DATA } from '../../hosts/paths';
import { namesOf, type Master } from '../../inputs/master';
import { withMark } from '../../kubernetes/masters/renewal-mark';
import { etcdctl } from '../../steps/etcd/etcdctl';
import { saveBefore } from '../../steps/etcd/snapshot';
import { awaitAll } from '../../steps/renewal/control-plane';
import type { Renewal } from '../../steps/renewal/due';
import { RENEWAL_STARTED } from '../../steps/renewal/own';
import { podRestarted } from '../../steps/shared/master-condition';

const COPIES = `${STATE}/before-renewal`;
const RECENT_MS = 10 * 60_000;

/** The file that is saved in place of a snapshot, if etcd accepts no client, as with expired certificates. */
export async function unreachedDatabase(
  host: HostReader,
  { here, etcdData = ETCD_DATA }: Cluster,
): Promise<string | undefined> {
  const answer = await host.request(etcdRequest(here, '/version'));
  return 'status' in answer ? undefined : `${etcdData}/member/snap/db`;
}

export function saveStage({ here, settings }: Cluster, database?: string): Stage {
  const save = saveBefore(here, 'renew-save', 'before-renewal', RECENT_MS, { database });
  return { id: 'save', title: 'Save etcd', steps: sequence(etcdctl(settings), save) };
}

/** $1 is the archive, and $2 the directory of the certificates. A link is stored together with what it leads to. */
const ARCHIVE = `set -e; umask 077; archive=$1
set -- "$2" ${KUBERNETES}/*.conf ${STATIC_PODS} $(ls -d ${KUBELET_CLIENT.replace(/\/[^/]*$/, '')} /root/.kube/config 2>/dev/null)
find -L "$@" -xtype l -exec readlink -e {} ';' | tar -c -f "$archive.part" "$@" -T -
${flush('"$archive.part"')}; mv "$archive.part" "$archive"`;

/** Copies a master's certificates, kubeconfigs and manifests, before the first of them changes. */
export function keepFiles({ mark, pki = PKI }: Renewal): Step {
  const archive = `${COPIES}/${mark}.tar`;
  return step({
    id: 'renew-keep',
    title: 'Keep a copy of the certificates',
    probe: async host => (await host.stat(RENEWAL_STARTED)) ?? (await host.stat(archive)),
    plan: found =>
      found === undefined
        ? [
            directory(COPIES, 0o700),
            run(`Copy them to ${archive}`, ['sh', '-c', ARCHIVE, 'sh', archive, pki], 5 * 60_000, {
              undo: [{ kind: 'stays', what: `the copies of certificates (${COPIES})` }],
            }),
          ]
        : [],
  });
}

function areServing(masters: readonly Master[]): readonly Probe[] {
  return masters.flatMap(master => [etcdHealthyOn(master), apiserverHealthyOn(master)]);
}

/** Between two masters: the next one restarts only while etcd and the API are healthy on these. */
export function awaitServing(after: Master, masters: readonly Master[]): Step {
  return step({
    id: `renew-serving-${after.hostname}`,
    title: `Check etcd and the API on ${namesOf(masters)}`,
    probe: host => unmet(host, areServing(masters)),
    plan: conditions => awaitAll(conditions),
  });
}

const STARTED_AT = 'process_start_time_seconds';

/**
 * Restarts the etcd of a master with a mark in its manifest, while `serving` are healthy. With none, it waits for nothing.
 * Its start time shows the new process: up to 1.20, kubelets report that a static pod is Ready up to 90 s late.
 */
export function restartStackedEtcd(
  master: Master,
  serving: readonly Master[],
  markOn: (host: HostReader) => Promise<string>,
): Step {
  const path = `${STATIC_PODS}/etcd.yaml`;
  const title = `etcd on ${master.hostname} has restarted`;
  const metrics = etcdRequest(master, '/metrics');
  const isBack = (mark: string, ...more: readonly Probe[]): readonly Probe[] =>
    serving.length === 0
      ? []
      : [...more, podRestarted(master, `etcd-${master.hostname}`, title, mark), ...areServing([master])];
  return step({
    id: 'restart-etcd',
    title: `Restart etcd on ${master.hostname}`,
    probe: async host => {
      const [text, mark] = await Promise.all([readText(host, path), markOn(host)]);
      const marked = withMark(text, mark);
      if (marked === text) return { back: await unmet(host, isBack(mark)) };
      const before = new RegExp(`^${STARTED_AT} ([\\d.e+]+)$`, 'm').exec(
        okBody(await host.request(metrics)) ?? '',
      );
      const isNew = `\\n${STARTED_AT} (?!${before?.[1]?.replace('+', '\\+') ?? 'none'}\\n)`;
      return { marked, back: isBack(mark, answered(title, metrics, isNew)) };
    },
    plan: ({ marked, back }) => [
      marked === undefined ? [] : [awaitAll(areServing(serving)), write(path, marked, 0o600)],
      awaitAll(back),
    ],
  });
}
