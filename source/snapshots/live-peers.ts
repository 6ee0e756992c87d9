import { membersRequest, etcdRequest, apiAccess } from '../cluster/access';
import type { Cluster } from '../cluster/cluster';
import { saysHealthy } from '../cluster/etcd/answers';
import { recordedClusterId } from '../cluster/etcd/data';
import { Failure } from '../engine/failure';
import type { HostReader } from '../engine/host';
import type { Master } from '../inputs/master';
import { askApi } from '../kubernetes/api/api';
import { SYSTEM_NAMESPACE } from '../kubernetes/api/names';

/** Evidence that the supposedly lost cluster still runs. */
export interface LivePeers {
  /** Other masters whose peer port answers. */
  readonly answering: readonly string[];
  /** Those of them that run another cluster than this host's, for example because it was restored there. */
  readonly elsewhere?: readonly string[];
  /** Another master whose apiserver reads from etcd, whose ports a firewall may block. */
  readonly serving?: string | undefined;
  /** This host's own etcd has a leader and a quorum. */
  readonly healthy: boolean;
}

/** Network errors if there is no host. Any other error, for example a refused certificate, comes from a running program. */
const NOBODY = /ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|EHOSTDOWN|ETIMEDOUT|ECONNRESET|no answer/;

/** Checks every other master's peer port and apiserver, and this host's own etcd. */
export async function findLivePeers(host: HostReader, { here, masters }: Cluster): Promise<LivePeers> {
  const others = masters.filter(({ hostname }) => hostname !== here.hostname);
  const [answers, serving, health, own] = await Promise.all([
    Promise.all(
      others.map(async other => {
        const { hostname } = other;
        const answer = await host.request(membersRequest(other));
        if ('error' in answer) return NOBODY.test(answer.error) ? [] : [{ hostname, id: undefined }];
        return [{ hostname, id: answer.headers['x-etcd-cluster-id'] }];
      }),
    ),
    servingAmong(host, others),
    host.request(etcdRequest(here, '/health')),
    recordedClusterId(host),
  ]);
  const there = answers.flat();
  const elsewhere = there.filter(({ id }) => own !== '' && id !== undefined && id !== own);
  const healthy = saysHealthy(health);
  const names = (of: typeof there): readonly string[] => of.map(({ hostname }) => hostname);
  return { answering: names(there), elsewhere: names(elsewhere), serving, healthy };
}

/** The first of these masters whose apiserver reads an object. That needs a quorum, whatever /healthz checks in that version. */
export async function servingAmong(
  host: HostReader,
  masters: readonly Master[],
): Promise<string | undefined> {
  const answers = await Promise.all(
    masters.map(one => askApi(host, apiAccess(one), SYSTEM_NAMESPACE, { timeoutMs: 3000 })),
  );
  return masters.find((_, at) => answers[at]?.kind === 'found')?.hostname;
}

/** If the first cluster still runs, a restore would create a second one. */
export function refuseLivePeers(
  { answering, serving, healthy }: LivePeers,
  { here }: Cluster,
  started: boolean,
): void {
  if (healthy) {
    throw new Failure({
      code: 'quorum-not-lost',
      message: `etcd on ${here.hostname} is healthy and has a quorum, so there is nothing to restore.`,
      hint: 'To replace lost masters while the others keep running, use `kube-el7-install readd-member`.',
    });
  }
  if (answering.length === 0) {
    if (serving === undefined) return;
    throw new Failure({
      code: 'quorum-not-lost',
      message: `etcd has its quorum: the apiserver on ${serving} reads from it. A restore would create a second cluster.`,
      hint: `Nothing has been replaced. Allow TCP 2379-2381 between the masters. Then run \`kube-el7-install readd-member\` ${started ? 'here, which aborts the restore' : `on ${serving}`}.`,
    });
  }
  const names = answering.join(' and ');
  throw new Failure({
    code: 'quorum-not-lost',
    message: `etcd's peer port answers on ${names}, so the quorum may come back by itself. A restore would create a second cluster.`,
    hint: started
      ? 'Nothing has been replaced yet: abort the restore with `kube-el7-install readd-member` here. The manifests are enabled again, and etcd here continues with the others.'
      : `Check etcd's log there, and start it if possible: then nothing is lost. Only if its data there cannot be saved, stop etcd on ${names} for good, and run this again.`,
  });
}
