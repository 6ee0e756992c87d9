import { type Cluster, storesFiles } from '../cluster';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { apiRequest } from '../../kubernetes/api/api';
import { quorumOf } from '../../kubernetes/etcd/cluster';
import { apiAccess, etcdRequest } from '../access';

/** What another master's servers show of its certificates. */
export type PeerState = { readonly hostname: string } & (
  { readonly status: 'valid' | 'expired' } | { readonly status: 'unknown'; readonly reason: string }
);

/** OpenSSL's words for the server's certificate. A TLS alert is about the client's. */
const INVALID = /^certificate (has expired|is not yet valid)$/;

/**
 * Asks each other master's etcd, which answers without a quorum, but only to a valid client certificate; and then its apiserver,
 * which needs none. Silence proves nothing, although it is what expired certificates cause after a reboot: the kubelet
 * does not start (kubernetes pkg/kubelet/certificate/bootstrap, isClientConfigStillValid).
 */
export function peerStates(
  host: HostReader,
  { settings }: Pick<Cluster, 'settings'>,
): Promise<readonly PeerState[]> {
  return Promise.all(
    settings.others.map(async (other): Promise<PeerState> => {
      const { hostname } = other;
      const etcd = await host.request(etcdRequest(other, '/metrics'));
      if ('status' in etcd) return { hostname, status: 'valid' };
      if (INVALID.test(etcd.error)) return { hostname, status: 'expired' };
      const access = apiAccess(other);
      const { url } = apiRequest(access, '/healthz');
      const api = await host.request({ url, caFile: access.caFile, timeoutMs: 5000 });
      // Only a healthy one proves that its etcd works, too.
      if ('status' in api && api.status === 200) return { hostname, status: 'valid' };
      const reason = etcd.error.includes('alert') ? "it refuses this host's certificate" : etcd.error;
      return { hostname, status: 'unknown', reason };
    }),
  );
}

/** Whether this host and the masters with one of these states are enough for etcd. */
export function hasQuorum(
  peers: readonly PeerState[],
  counted: readonly PeerState['status'][] = ['valid'],
): boolean {
  return 1 + peers.filter(({ status }) => counted.includes(status)).length >= quorumOf(peers.length + 1);
}

/** What is known of the other masters while etcd has no quorum, and what to do. */
export function quorumAdvice(peers: readonly PeerState[], cluster: Cluster): readonly string[] {
  const names = (...of: readonly PeerState['status'][]): readonly string[] =>
    peers.filter(({ status }) => of.includes(status)).map(({ hostname }) => hostname);
  const [valid, expired] = [names('valid'), names('expired')];
  const all = peers.length + 1;
  const { here } = cluster;
  return [
    ...(valid.length === 0 ? [] : [`The certificates of ${listed(valid)} are valid.`]),
    ...(expired.length === 0 ? [] : [`The certificates of ${listed(expired)} have expired.`]),
    ...peers.flatMap(peer =>
      peer.status === 'unknown'
        ? `It is not known whether ${peer.hostname} is renewed: its etcd does not answer (${peer.reason}).`
        : [],
    ),
    `Run "kube-el7-install certs renew" as root on ${listed(names('expired', 'unknown'))}, one after the other, unless you already have. etcd and the API answer again when ${quorumOf(all)} of ${all} masters are done.`,
    ...(storesFiles(cluster)
      ? [
          `If they do not answer by the end of this run, run it again on ${here.hostname} afterwards, to store its new certificates in the cluster.`,
        ]
      : []),
    `Or do all of that, and renew the workers, with one command on ${here.hostname}: "kube-el7-install certs renew --ssh".`,
  ];
}
