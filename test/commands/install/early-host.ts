import { configurationIn } from '../../../source/formats/kubeadm-configuration';
import type { Command } from '../../../source/engine/host';
import { pathOf, type KubeObject } from '../../../source/kubernetes/api/objects';
import { fromYaml } from '../../../source/formats/yaml';
import { COMPONENTS, initObjects, PATHS } from '../../fakes/kubeadm-objects';
import { firstMaster, hasPod, type FirstMaster } from '../../fakes/new-cluster';
import { HostWith, type Answer } from '../../support/fake-host';
import { merged } from '../../support/merge-patch';
import { MASTER } from './cluster-host';

/** A path as Kubernetes 1.7 has it. */
export function in17(path: string): string {
  return path.replace('/apps/v1/', '/extensions/v1beta1/').replace('.k8s.io/v1/', '.k8s.io/v1beta1/');
}

export const KUBE_DNS = in17(PATHS.coredns.replace(/coredns$/, 'kube-dns'));
const OF_LATER = /coredns|kubelet-config|nodes-kubeadm-config|rotation|rolebindings\/kube-proxy/;
const SERVER = `clusters:\n- cluster:\n    server: https://${MASTER.address}:6443\n`;

/** A stand-in for a host with Kubernetes 1.7 and kubeadm 1.8: it refuses the flags, groups and fields of later versions, and knows no VIP. */
export class EarlyHost extends HostWith<FirstMaster> {
  constructor() {
    super();
    firstMaster(this, text => ({ names: configurationIn(text)?.apiServer?.certSANs ?? [] }));
    this.kubectl({
      delete: /^kubectl .* delete deployment kube-dns /,
      patch: /^kubectl .* patch (configmap|daemonset) /,
    });
    this.answer(/^kubeadm init (?!--config)/, { code: 1, stderr: 'unknown command' })
      .answer(/^kubeadm init --config=/, command => this.#init(command))
      .answer(/^systemctl (re)?start kubelet\.service$/, () => {
        const isConfigured = this.text('/etc/kubernetes/kubelet.conf') !== undefined;
        this.state.etcd = isConfigured && hasPod(this, 'etcd-cluster');
        return {};
      })
      .answer(/^kubectl .* (apply|--save-config|create|replace) --filename /, command => this.#store(command))
      .answer(/^kubectl .* delete pods /, ({ args }) => ({ code: Number(args.includes('--wait=false')) }));
  }

  #init({ args }: Command): Answer {
    // etcd's manifest and kubelet are there.
    if (!args.includes('--skip-preflight-checks')) return { code: 2, stderr: 'Port 10250 is in use' };
    if (!this.state.etcd) return { code: 1, stderr: "couldn't initialize a Kubernetes cluster" };
    for (const name of COMPONENTS) this.put(`/etc/kubernetes/manifests/${name}.yaml`, 'kind: Pod\n', 0o600);
    const { objects } = this.state;
    this.state.apiserver = true;
    for (const [path, object] of initObjects) if (!OF_LATER.test(path)) objects.set(in17(path), object);
    objects.set(KUBE_DNS, { kind: 'Deployment', metadata: { name: 'kube-dns' } });
    objects.set(PATHS.kubeadmConfig, { data: { MasterConfiguration: 'kubernetesVersion: v1.7.14\n' } });
    objects.set(PATHS.endpoints, { subsets: null });
    objects.set(PATHS.clusterInfo, { data: { kubeconfig: SERVER } });
    objects.set(PATHS.proxyConfig, { data: { 'kubeconfig.conf': SERVER } });
    return {};
  }

  #store({ args, input }: Command): Answer {
    const given = typeof input === 'object' && 'reveal' in input ? input.reveal() : input;
    const text = String(given ?? this.text(args.at(-1) ?? ''));
    if (text.includes('priorityClassName')) return { code: 1, stderr: 'found invalid field' };
    for (const object of (fromYaml(text) ?? []) as readonly KubeObject[]) {
      const path = pathOf(object);
      if (in17(path) !== path || path.includes('/policy/')) return { code: 1, stderr: 'no matches for kind' };
      const address = object.kind === 'Service' ? { spec: { clusterIP: '10.96.0.77' } } : {};
      this.state.objects.set(path, merged(address, object) as object);
    }
    return {};
  }
}
