// The client certificates of the nodes' kubelets, of which their metrics show only the end.
import pMap from 'p-map';
import { okBody, type HostReader } from '../../engine/host';
import { millisecondsIn } from '../../inputs/forms';
import { apiRequest, type ApiAccess, type NodeObject } from '../../kubernetes/api/api';
import { SIGNING } from '../../kubernetes/kubeadm/timings';
import { isReporting } from '../../kubernetes/masters/node';
import { LEAF_MINUTES, MINUTE_MS } from '../../pki/holds';
import { readStaticPods } from '../record/static-pods';
import { certificateStatus, type CertificateStatus } from './certificates';

export interface KubeletCertificate {
  readonly hostname: string;
  readonly answers: boolean;
  /** Undefined if the kubelet does not report it. */
  readonly certificate: { readonly expires: string; readonly status: CertificateStatus } | undefined;
}

/** Fewer than the connections to one server (hosts/connections.ts): the timeout of a request also runs while it waits for one. */
const KUBELETS_AT_ONCE = 5;

/** Reads the expiry dates from the kubelets of these nodes through the API, because a worker's files cannot be read from another host. */
export async function kubeletCertificates(
  host: HostReader,
  access: ApiAccess,
  nodes: readonly NodeObject[],
  now: Date,
): Promise<readonly KubeletCertificate[]> {
  const lifetimeMs = await signingMs(host);
  const ask = async ({ metadata: { name } }: NodeObject): Promise<KubeletCertificate> => {
    const answer = await host.request(apiRequest(access, `/api/v1/nodes/${name}/proxy/metrics`));
    const metrics = okBody(answer);
    const end = endIn(metrics ?? '', now);
    const certificate = end && { expires: end.toISOString(), status: statusOf(end, lifetimeMs, now) };
    return { hostname: name, answers: metrics !== undefined, certificate };
  };
  // Each request to a lost host takes until its timeout, so those are last.
  const inOrder = [...nodes.filter(isReporting), ...nodes.filter(node => !isReporting(node))];
  return pMap(inOrder, ask, { concurrency: KUBELETS_AT_ONCE });
}

/** The certificate's remaining seconds; in older versions, its expiry time (kubernetes pkg/kubelet/certificate/kubelet.go). */
const METRIC = /^kubelet_certificate_manager_client_(ttl|expiration)_seconds (-?\d\S*)$/m;

function endIn(metrics: string, now: Date): Date | undefined {
  const [, kind, value] = METRIC.exec(metrics) ?? [];
  // The kubelet of 1.18 has that metric, but leaves it at 0.
  if (value === undefined || (kind === 'expiration' && Number(value) === 0)) return undefined;
  const end = new Date(Math.round(Number(value)) * 1000 + (kind === 'ttl' ? now.getTime() : 0));
  return Number.isNaN(end.getTime()) ? undefined : end;
}

/** For how long this host's controller manager signs. */
async function signingMs(host: HostReader): Promise<number> {
  const { all } = await readStaticPods(host);
  const [, duration = ''] =
    all.flatMap(({ container }) => [...container.flags]).find(([name]) => SIGNING.test(name)) ?? [];
  return millisecondsIn(duration, NaN) || LEAF_MINUTES * MINUTE_MS;
}

/** It may last longer than the signer's, as the first master's from kubeadm does. The apiserver has accepted it, so it has begun. */
function statusOf(expires: Date, lifetimeMs: number, now: Date): CertificateStatus {
  const notBefore = new Date(Math.min(now.getTime(), expires.getTime() - lifetimeMs));
  return certificateStatus({ notBefore, expires }, true, now);
}
