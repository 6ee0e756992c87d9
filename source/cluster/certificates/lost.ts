import type { ClusterRecord } from '../record/record';
import type { CertificateSpec } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { ETCD_CA, HELM_CLIENT } from '../../hosts/paths';
import { certificatesOn, damagedOn, isKeyPair, pairOf } from './certificates';
import { renewedIn, signedByEtcdCa } from './specs';

/**
 * The certificates here that cannot be used, and that this host can issue again. They may be why the API does not answer.
 * A run that ends between a new key and its certificate leaves such a pair.
 */
export async function lostCertificates(
  host: HostReader,
  record: Pick<ClusterRecord, 'settings' | 'here' | 'kubeadm'>,
): Promise<readonly CertificateSpec[]> {
  // Of kubeadm's certificates, only their own files say what they must contain.
  const lost = record.kubeadm ? [] : await lostEtcdCertificates(host, record);
  const damaged = await damagedOn(host);
  for (const found of damaged.length === 0 ? [] : await certificatesOn(host, new Date())) {
    const { path, form, ca } = found.place;
    // Root's home may be read-only, which must not stop the renewal of the cluster.
    if (path === HELM_CLIENT.certPath) continue;
    // A certificate that the CA has not signed is an operator's.
    if (form !== 'pair' || ca === undefined || !found.ours || (ca === ETCD_CA && !record.kubeadm)) continue;
    if (damaged.includes(pairOf(path).keyPath) && (await isKeyPair(host, ca)))
      lost.push(renewedIn(record, found, record.settings.certificateMinutes));
  }
  return lost;
}

/** The certificates of etcd's CA that are missing or damaged here. Without them, no command can reach etcd. */
async function lostEtcdCertificates(
  host: HostReader,
  { settings, here }: Pick<ClusterRecord, 'settings' | 'here'>,
) {
  const all = (await isKeyPair(host, ETCD_CA)) ? signedByEtcdCa(settings, here) : [];
  const intact = await Promise.all(all.map(one => isKeyPair(host, one)));
  return all.filter((_, at) => intact[at] !== true);
}
