import type { CertificateSpec } from '../../engine/change';
import { ETCD_CA, ETCD_CLIENT, ETCD_HEALTH_CHECK, ETCD_PKI, pairAt, type Pair } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { LEAF_MINUTES } from '../../pki/holds';
import type { ClusterRecord } from '../record/record';
import { pairOf, type FoundCertificate } from './certificates';

/** All certificates of a master that etcd's CA signs. */
export function signedByEtcdCa(settings: Settings, master: Master): readonly CertificateSpec[] {
  const { certificateMinutes: minutes } = settings;
  return [
    ...memberCertificates(allMasters(settings, master), master, ETCD_PKI, minutes),
    clientSpec(ETCD_HEALTH_CHECK, 'kube-etcd-healthcheck-client', ETCD_CA, minutes),
    clientSpec(ETCD_CLIENT, 'kube-apiserver-etcd-client', ETCD_CA, minutes),
  ];
}

/**
 * Both certificates of a member. The server's names all masters: apiservers of older installations use all members,
 * and before 1.17 they verify each against the name of the first one (kubernetes#72102).
 */
export function memberCertificates(
  all: readonly Master[],
  member: Master,
  directory: string,
  minutes = LEAF_MINUTES,
): readonly CertificateSpec[] {
  const dnsNames = [...new Set([member.hostname, 'localhost'])];
  const own = [...new Set([member.address, '127.0.0.1'])];
  const signed = { commonName: member.hostname, dnsNames, issuer: ETCD_CA, minutes };
  const addresses = [...new Set([...own, ...all.map(({ address }) => address)])];
  return [
    { ...pairAt(`${directory}/server`), ...signed, addresses, usage: 'server' },
    { ...pairAt(`${directory}/peer`), ...signed, addresses: own, usage: 'peer' },
  ];
}

/** The certificate of a client, which names no host. */
export function clientSpec(pair: Pair, commonName: string, issuer: Pair, minutes: number): CertificateSpec {
  return { ...pair, commonName, dnsNames: [], addresses: [], usage: 'client', issuer, minutes };
}

/** `renewedSpec` for a cluster. One of kubeadm may have other keys, and certificates with more than a specification says. */
export function renewedIn(
  { kubeadm }: Pick<ClusterRecord, 'kubeadm'>,
  ...[found, ...more]: Parameters<typeof renewedSpec>
): CertificateSpec {
  return { ...renewedSpec(found, ...more), ...(kubeadm && { like: String(found.chain[0]) }) };
}

/** A certificate with the same contents and the same CA, valid from now on. */
export function renewedSpec(
  { place, facts }: FoundCertificate,
  minutes: number,
  certPath = place.path,
): CertificateSpec {
  const { commonName, organization, dnsNames, addresses, serverAuth } = facts;
  return {
    certPath,
    keyPath: place.namedIn?.keyPath ?? pairOf(certPath).keyPath,
    commonName,
    ...(organization === '' ? {} : { organization }),
    dnsNames,
    addresses,
    minutes,
    usage: serverAuth ? 'server' : 'client',
    ...(place.ca === undefined ? {} : { issuer: place.ca }),
  };
}
