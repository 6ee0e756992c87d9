import type { CertificateSpec } from '../../source/engine/change';

/** A CA that is valid for ten years. */
export const caSpec: CertificateSpec = {
  certPath: '/pki/ca.crt',
  keyPath: '/pki/ca.key',
  commonName: 'etcd-ca',
  dnsNames: [],
  addresses: [],
  usage: 'ca',
  minutes: 3650 * 1440,
};
