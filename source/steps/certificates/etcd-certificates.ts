import { desiredStep, type Desired } from '../../changes/desired';
import { isKeyPair } from '../../cluster/certificates/certificates';
import type { ClusterRecord } from '../../cluster/record/record';
import type { CertificateSpec } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import type { Step } from '../../engine/step';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import type { Settings } from '../../inputs/settings';
import { CA_MINUTES, LEAF_MINUTES } from '../../pki/holds';
import type { Master } from '../../inputs/master';
import { areUsed, lostRoot } from './kubeadm-files';
import { ETCD_CA, ETCD_CLIENT, ETCD_HEALTH_CHECK, ETCD_PKI, pairAt, type Pair } from '../../hosts/paths';

/** etcd's own CA and its certificates: the members authenticate each other and their clients only with them. */
export function etcdCertificates(settings: Settings, master: Master): Step {
  const pki = [
    { ...ETCD_CA, commonName: 'etcd-ca', dnsNames: [], addresses: [], usage: 'ca', minutes: CA_MINUTES },
    ...signedByEtcdCa(settings, master),
  ] as const;
  const desired = pki.map((certificate): Desired => ({ kind: 'certificate', certificate }));
  return desiredStep({ id: 'etcd-certificates', title: "Create etcd's certificates" }, async host => {
    const { certPath, keyPath } = ETCD_CA;
    if ((await host.stat(keyPath)) === undefined && (await areUsed(host)))
      throw lostRoot({ paths: [certPath, keyPath], reason: `${keyPath} is missing` });
    return desired;
  });
}

/** All certificates of a master that etcd's CA signs. */
function signedByEtcdCa(settings: Settings, master: Master): readonly CertificateSpec[] {
  const { certificateMinutes: minutes } = settings;
  return [
    ...memberCertificates(allMasters(settings, master), master, ETCD_PKI, minutes),
    clientSpec(ETCD_HEALTH_CHECK, 'kube-etcd-healthcheck-client', ETCD_CA, minutes),
    clientSpec(ETCD_CLIENT, 'kube-apiserver-etcd-client', ETCD_CA, minutes),
  ];
}

/** The certificates of etcd's CA that are missing or damaged here. Without them, no command can reach etcd. */
export async function lostEtcdCertificates(
  host: HostReader,
  { settings, here }: Pick<ClusterRecord, 'settings' | 'here'>,
) {
  const all = (await isKeyPair(host, ETCD_CA)) ? signedByEtcdCa(settings, here) : [];
  const whole = await Promise.all(all.map(one => isKeyPair(host, one)));
  return all.filter((_, at) => whole[at] !== true);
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
