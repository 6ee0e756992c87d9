import { desiredStep, type Desired } from '../../changes/desired';
import type { Step } from '../../engine/step';
import type { Settings } from '../../inputs/settings';
import type { Master } from '../../inputs/master';
import { areUsed, lostRoot } from './kubeadm-files';
import { ETCD_CA } from '../../hosts/paths';
import { caSpec, signedByEtcdCa } from '../../cluster/certificates/specs';

/** etcd's own CA and its certificates: the members authenticate each other and their clients only with them. */
export function etcdCertificates(settings: Settings, master: Master): Step {
  const pki = [caSpec(ETCD_CA, 'etcd-ca'), ...signedByEtcdCa(settings, master)];
  const desired = pki.map((certificate): Desired => ({ kind: 'certificate', certificate }));
  return desiredStep({ id: 'etcd-certificates', title: "Create etcd's certificates" }, async host => {
    const { certPath, keyPath } = ETCD_CA;
    if ((await host.stat(keyPath)) === undefined && (await areUsed(host)))
      throw lostRoot({ paths: [certPath, keyPath], reason: `${keyPath} is missing` });
    return desired;
  });
}
