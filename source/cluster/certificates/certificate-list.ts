import { posix } from 'node:path';
import { storesFiles } from '../cluster';
import { readCluster } from '../record/read-cluster';
import type { Advice } from '../../engine/advice';
import type { HostReader } from '../../engine/host';
import { hostnameOf } from '../../hosts/ask';
import { KUBELET_CLIENT, TILLER_CA } from '../../hosts/paths';
import { apiAccess } from '../access';
import { rotationPhase, type Phase } from './authorities';
import { certificatesIn, certificatesOn, readerOf, type FoundCertificate } from './certificates';
import { damagedOn } from './damaged';
import { furtherCertificates } from './further';
import { kubeletCertificates, type KubeletCertificate } from './kubelets';
import type { ListedCertificate } from './listed';
import { clusterCaOn } from './places';
import { automaticRenewals, isRecent, type AutomaticRenewal } from './renewals';
import { stalePods } from './stale';
import { timerFault } from './timer';
import { readStored } from '../record/stored';
import { askNodes, ofMasters } from '../../kubernetes/masters/node';

export interface Certificates {
  /** The nearest expiry first. */
  readonly certificates: readonly ListedCertificate[];
  /** Certificates on this host that the cluster works without. They change no exit code; absent if there are none. */
  readonly informational?: readonly ListedCertificate[];
  /** Hosts whose list is incomplete, because the API or their kubelet does not answer. */
  readonly unknown: readonly string[];
  /** Those of `unknown` that did not answer, as opposed to those that cannot tell; absent if there are none. */
  readonly unanswered?: readonly string[];
  /** This host's certificates, keys and kubeconfigs that cannot be used; absent if there are none. */
  readonly damaged?: readonly string[];
  /** This host's static pods that still run with a certificate which has been replaced; absent if there are none. */
  readonly notRestarted?: readonly string[];
  /** How far the replacement of the CAs is, if one is under way. */
  readonly rotation?: Phase;
  /** Whether this host renews certificates automatically. */
  readonly automatic: boolean;
  /** Why it does not, although it has the timer. */
  readonly timerFault?: Advice;
  /** Present if it does not, but another master has checked its certificates recently. */
  readonly automaticElsewhere?: true;
  /** Present on kubeadm's own cluster, where a master knows only its own files. */
  readonly kubeadm?: true;
  /** The last automatic checks, one for each master. */
  readonly renewals: readonly AutomaticRenewal[];
}

/** Lists the certificates of the cluster: this host's from its files, the other masters' from their stored files, and the kubelets' from a connection to each. */
export async function allCertificates(host: HostReader, now: Date): Promise<Certificates> {
  const [record, name, own, damaged] = await Promise.all([
    readCluster(host),
    hostnameOf(host),
    certificatesOn(host, now),
    damagedOn(host),
  ]);
  const isStored = record !== undefined && storesFiles(record);
  const others = await Promise.all(
    (record?.settings.others ?? []).map(async ({ hostname }) => {
      const stored = isStored ? await readStored(host, apiAccess(record.here), hostname) : undefined;
      return { hostname, found: stored && (await certificatesIn(readerOf(stored), now)) };
    }),
  );
  const renewals = record === undefined ? [] : await automaticRenewals(host, record);
  const fault = record && (await timerFault(host, record));
  const automatic = record?.settings.renewsCertificates === true && fault === undefined;
  const isRenewedElsewhere = renewals.some(one => one.hostname !== name && isRecent(one, now));
  const notRestarted = record === undefined ? [] : await stalePods(host, record, own);
  // Last: many kubelets that do not answer use up the time of `doctor`.
  const access = record && apiAccess(record.here);
  const nodes = (access && (await askNodes(host, access))) ?? [];
  const mastersFirst = [...new Set([...ofMasters(nodes, record?.masters ?? []), ...nodes])];
  const kubelets = access ? await kubeletCertificates(host, access, mastersFirst, now) : [];
  const elsewhere = kubelets.filter(({ hostname }) => hostname !== name);
  const all = [{ hostname: name, found: own }, ...others].flatMap(({ hostname, found = [] }) =>
    found.map(one => ({ hostname, one })),
  );
  const rows = new Map<string, ListedCertificate>();
  for (const { hostname, one } of all) {
    const key = `${one.place.use} ${one.fingerprint}`;
    const hosts = new Set([...(rows.get(key)?.hosts ?? []), hostname]);
    rows.set(key, rowOf(one, [...hosts]));
  }
  const { needed, informational } = await furtherCertificates(host, name, own, now);
  const { certPath } = await clusterCaOn(host);
  const ca = own.find(({ place }) => place.path === certPath)?.facts.commonName ?? '';
  const silent = [
    ...others.filter(({ found }) => found === undefined),
    ...elsewhere.filter(({ certificate }) => certificate === undefined),
  ];
  const unanswered = [
    ...others.filter(({ found }) => found === undefined && isStored),
    ...elsewhere.filter(({ answers }) => !answers),
  ];
  const rotation = await rotationPhase(host);
  return {
    ...(rotation === undefined ? {} : { rotation }),
    ...(damaged.length === 0 ? {} : { damaged }),
    ...(notRestarted.length === 0 ? {} : { notRestarted }),
    certificates: byExpiry([...rows.values(), ...needed, ...elsewhere.flatMap(one => kubeletRow(one, ca))]),
    ...(informational.length === 0 ? {} : { informational: byExpiry(informational) }),
    unknown: hostnames(silent),
    ...(unanswered.length === 0 ? {} : { unanswered: hostnames(unanswered) }),
    automatic,
    ...(fault && { timerFault: fault }),
    ...(!automatic && isRenewedElsewhere && { automaticElsewhere: true }),
    ...(record?.settings.managedBy === 'kubeadm' && { kubeadm: true }),
    renewals,
  };
}

export function rowOf(
  { place, facts, issuer, ours, status }: FoundCertificate,
  hosts: readonly string[],
): ListedCertificate {
  return {
    hosts,
    path: place.path,
    use: place.use,
    name: facts.commonName,
    issuer,
    ca: facts.isCa,
    matchesCa: ours,
    expires: facts.expires.toISOString(),
    status,
    ...(place.fix !== undefined && { fix: place.fix }),
  };
}

function hostnames(all: readonly { readonly hostname: string }[]): readonly string[] {
  return [...new Set(all.map(({ hostname }) => hostname))].sort();
}

function byExpiry(rows: readonly ListedCertificate[]): readonly ListedCertificate[] {
  return [...rows].sort((a, b) => (a.expires < b.expires ? -1 : 1));
}

/** `certs renew` does not reach the kubelets of other hosts. */
export const KUBELET_NOT_RENEWED =
  'A kubelet renews its own certificate, long before it expires. Look for a pending request (`kubectl get csr`), and see `journalctl -u kubelet` on that node. If it is a master, `kube-el7-install certs renew` there renews it, too.';

/** What to do about certificates that have expired, or expire soon. Each advice is listed once. */
export function renewalAdvice(due: readonly ListedCertificate[]): readonly string[] {
  return [...new Set(due.map(fixOf))];
}

/** `certs renew` replaces neither CAs nor what another CA has signed. */
function fixOf({ ca, matchesCa, use, path, status, fix }: ListedCertificate): string {
  if (fix !== undefined) return fix;
  if (path === TILLER_CA.certPath)
    return `To replace tiller's CA, move ${posix.dirname(path)} away, and run the installer again.`;
  if (ca && status === 'expired')
    return 'For an expired CA, see "Manual rotation of CA certificates" in the Kubernetes documentation.';
  if (ca) return 'Replace the CAs: `kube-el7-install certs rotate-ca`.';
  if (!matchesCa) return `Another CA has signed that of ${use}: renew it there.`;
  if (path === KUBELET_CLIENT) return KUBELET_NOT_RENEWED;
  return 'Run `kube-el7-install certs renew`. It shows the plan first.';
}

function kubeletRow({ hostname, certificate }: KubeletCertificate, issuer: string) {
  if (certificate === undefined) return [];
  return [
    {
      hosts: [hostname],
      path: KUBELET_CLIENT,
      use: 'kubelet',
      name: `system:node:${hostname}`,
      issuer,
      ca: false,
      matchesCa: true,
      ...certificate,
    },
  ];
}
