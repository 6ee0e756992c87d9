import {
  certificatesOn,
  damagedOn,
  isKeyPair,
  pairOf,
  type FoundCertificate,
} from '../../cluster/certificates/certificates';
import type { ClusterRecord } from '../../cluster/record/record';
import type { CertificateSpec } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { ETCD_CA, HELM_CLIENT } from '../../hosts/paths';
import { lostEtcdCertificates } from '../certificates/etcd-certificates';

/** A certificate with the same contents and the same CA, valid from now on. */
export function renewedSpec(
  { place, facts }: FoundCertificate,
  minutes: number,
  certPath = place.path,
): CertificateSpec {
  const { commonName, organization, dnsNames, addresses, serverAuth } = facts;
  return {
    ...pairOf(certPath),
    commonName,
    ...(organization === '' ? {} : { organization }),
    dnsNames,
    addresses,
    minutes,
    usage: serverAuth ? 'server' : 'client',
    ...(place.ca === undefined ? {} : { issuer: place.ca }),
  };
}

/**
 * The certificates here that cannot be used, and that this host can issue again. They may be why the API does not answer.
 * A run that ends between a new key and its certificate leaves such a pair.
 */
export async function lostCertificates(
  host: HostReader,
  record: Pick<ClusterRecord, 'settings' | 'here'>,
): Promise<readonly CertificateSpec[]> {
  const lost = await lostEtcdCertificates(host, record);
  const damaged = await damagedOn(host);
  for (const found of damaged.length === 0 ? [] : await certificatesOn(host, new Date())) {
    const { path, form, ca } = found.place;
    // Root's home may be read-only, which must not stop the renewal of the cluster.
    if (path === HELM_CLIENT.certPath) continue;
    // A certificate that the CA has not signed is an operator's.
    if (form !== 'pair' || ca === undefined || ca === ETCD_CA || !found.ours) continue;
    if (damaged.includes(pairOf(path).keyPath) && (await isKeyPair(host, ca)))
      lost.push(renewedSpec(found, record.settings.certificateMinutes));
  }
  return lost;
}
