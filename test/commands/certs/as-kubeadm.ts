import { ETCD_CLUSTER_MANIFEST, ETCDCTL, KUBERNETES, STATIC_PODS } from '../../../source/hosts/paths';
import { KUBEADM_FILES, kubeadmEtcd } from '../../cluster/record/kubeadm-host';
import { fakeSnapshots, MASTERS } from '../../fakes/etcd';
import type { RenewHost } from './renew-host';

/** Turns one of our masters into one that kubeadm made, with the same certificates: a stacked etcd, and nothing of this installer. */
export function asKubeadm(host: RenewHost): void {
  const { hostname, address } = host.here;
  const members = MASTERS.map(one => `${one.hostname}=https://${one.address}:2380`).join(',');
  const etcd = kubeadmEtcd()
    .replaceAll('10.0.0.1', address)
    .replace('--name=master1', `--name=${hostname}`)
    .replace(/--initial-cluster=.*/, `--initial-cluster=${members}`);
  host.secrets.clear();
  const apiserver = `${STATIC_PODS}/kube-apiserver.yaml`;
  const withImage = host
    .text(apiserver)
    .replace('- command:', '- image: k8s.gcr.io/kube-apiserver:v1.20.2\n    command:');
  host
    .dropTree(`${KUBERNETES}/kube-el7-install`)
    .drop(ETCD_CLUSTER_MANIFEST)
    .drop(`${STATIC_PODS}/keepalived.yaml`);
  host.put(`${STATIC_PODS}/etcd.yaml`, etcd).put(apiserver, withImage);
  for (const path of Object.keys(KUBEADM_FILES).filter(one => one.startsWith('/var/')))
    host.put(path, KUBEADM_FILES[path]);
  fakeSnapshots(host.put(ETCDCTL, '', 0o755).put(`${ETCDCTL}.image`, 'sha256:etcd'))
    .answer(/^docker /, ({ args }) => (args.includes('inspect') ? 'sha256:etcd' : ''))
    .answer(/etcdctl version|^sh -c dd |^(df|stat) /)
    .answer(/^cp \S+snap\/db /, ({ args }) => (host.put(args[1], 'etcd', 0o600), {}))
    .answer(/^sh -c set -e; umask 077; archive=/, ({ args }) => (host.put(args[3], 'archive', 0o600), {}));
}
