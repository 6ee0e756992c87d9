import { createPublicKey } from 'node:crypto';
import type { Command } from '../../source/engine/host';
import { Secret } from '../../source/engine/secret';
import { fromYaml, toYaml } from '../../source/formats/yaml';
import { makeCertificate, type MadeCertificate } from '../../source/pki/make';
import type { Answer, FakeHost } from '../support/fake-host';
import { MASTERS } from './etcd';
import { COMPONENTS, initObjects, PATHS, runPhase } from './kubeadm-objects';
import type { FakeNewCluster } from './new-cluster';

const PKI = '/etc/kubernetes/pki';
const system = '/api/v1/namespaces/kube-system';

/** What kubeadm's configuration says of the endpoint and of the apiserver's names. */
export type ReadConfiguration = (text: string) => {
  readonly endpoint?: string;
  readonly names: readonly string[];
};

const readClusterConfiguration: ReadConfiguration = text => {
  const [, cluster] = fromYaml(text) ?? [];
  const { controlPlaneEndpoint, apiServer } = cluster as {
    readonly controlPlaneEndpoint?: string;
    readonly apiServer: { readonly certSANs: readonly string[] };
  };
  const names = apiServer.certSANs;
  return controlPlaneEndpoint === undefined ? { names } : { endpoint: controlPlaneEndpoint, names };
};

/**
 * A fake `kubeadm init` and its phases. Like the real one it refuses pairs of which one half is missing, and manifests
 * of an earlier start unless told to pass them.
 */
export class FakeKubeadm {
  /** Lets kubeadm be cut off after that many of its objects. */
  initObjects = Infinity;
  readonly #host: FakeHost;
  readonly #cluster: FakeNewCluster;
  readonly #told: () => ReturnType<ReadConfiguration>;

  constructor(host: FakeHost, cluster: FakeNewCluster, read = readClusterConfiguration) {
    this.#host = host;
    this.#cluster = cluster;
    this.#told = () => read(host.text('/var/lib/kube-el7-install/kubeadm-init.yaml') ?? '');
    host
      .answer(/^kubeadm \w+ phase certs all --config /, () => this.#certificates())
      .answer(/^kubeadm \w+ phase kubeconfig all --config /, () => this.#kubeconfigs())
      .answer(/^kubeadm init phase (?!certs|kubeconfig all)/, ({ args }) => this.#phase(args))
      .answer(/^kubeadm init --config=/, command => this.#init(command));
  }

  async #certificates(): Promise<Answer> {
    const ca = await this.#pair('ca');
    if ('code' in ca) return ca;
    for (const name of ['apiserver', 'apiserver-kubelet-client']) {
      const made = await this.#pair(name, ca);
      if ('code' in made) return made;
    }
    const proxyCa = await this.#pair('front-proxy-ca');
    if ('code' in proxyCa) return proxyCa;
    await this.#pair('front-proxy-client', proxyCa);
    if (this.#host.text(`${PKI}/sa.key`) === undefined) {
      const { key } = await makeCertificate(spec('sa'));
      this.#host.put(`${PKI}/sa.key`, key.reveal(), 0o600);
      this.#host.put(
        `${PKI}/sa.pub`,
        createPublicKey(key.reveal()).export({ type: 'spki', format: 'pem' }).toString(),
      );
    }
    return {};
  }

  async #pair(
    name: string,
    issuer?: MadeCertificate,
  ): Promise<MadeCertificate | { code: number; stderr: string }> {
    const [cert, key] = [this.#host.text(`${PKI}/${name}.crt`), this.#host.text(`${PKI}/${name}.key`)];
    if (cert !== undefined && key !== undefined && cert !== '' && key !== '') {
      return { cert, key: new Secret(key) };
    }
    if (cert !== undefined || key !== undefined)
      return { code: 1, stderr: `failure loading ${name} certificate` };
    const made = await makeCertificate(
      spec(name, this.#told().names),
      issuer === undefined ? {} : { issuer },
    );
    this.#host.put(`${PKI}/${name}.crt`, made.cert).put(`${PKI}/${name}.key`, made.key.reveal(), 0o600);
    return made;
  }

  #kubeconfigs(): Answer {
    const base64 = (path: string): string => Buffer.from(this.#host.text(path) ?? '').toString('base64');
    for (const name of ['admin', 'kubelet', 'controller-manager', 'scheduler']) {
      const path = `/etc/kubernetes/${name}.conf`;
      const text = this.#host.text(path);
      if (text === '') return { code: 1, stderr: `failed to load kubeconfig file ${path}` };
      const certificate = base64(`${PKI}/apiserver-kubelet-client.crt`);
      const key = base64(`${PKI}/apiserver-kubelet-client.key`);
      const local = `${MASTERS[0].address}:6443`;
      const { endpoint = local } = this.#told();
      const cluster = {
        server: `https://${['admin', 'kubelet'].includes(name) ? endpoint : local}`,
        'certificate-authority-data': base64(`${PKI}/ca.crt`),
      };
      const user = { 'client-certificate-data': certificate, 'client-key-data': key };
      if (text === undefined)
        this.#host.put(path, toYaml({ clusters: [{ cluster }], users: [{ user }] }), 0o600);
    }
    return {};
  }

  #init({ args }: Command): Answer {
    const passed = args.join(' ');
    for (const name of COMPONENTS) {
      const manifest = this.#host.text(`/etc/kubernetes/manifests/${name}.yaml`);
      const check = `FileAvailable--etc-kubernetes-manifests-${name}.yaml`;
      if (manifest !== undefined && !passed.includes(check)) return { code: 1, stderr: `[ERROR ${check}]` };
    }
    if (!this.#cluster.state.etcd)
      return { code: 1, stderr: '[ERROR ExternalEtcdVersion]: connection refused' };
    if (this.#told().endpoint !== undefined && !this.#cluster.hasVip())
      return { code: 1, stderr: '[kubelet-check] timed out waiting for the condition' };
    this.#host.put('/var/lib/kubelet/config.yaml', 'kind: KubeletConfiguration\n');
    for (const name of COMPONENTS)
      this.#host.put(`/etc/kubernetes/manifests/${name}.yaml`, 'kind: Pod\n', 0o600);
    this.#cluster.state.apiserver = true;
    const made = initObjects.slice(0, this.initObjects);
    for (const [path, object] of made) this.#cluster.state.objects.set(path, object);
    const token = `bootstrap-token-${this.#host.text('/var/lib/kube-el7-install/bootstrap-token')?.slice(0, 6)}`;
    this.#cluster.state.objects.set(`${system}/secrets/${token}`, { metadata: { name: token } });
    if (!this.#cluster.state.objects.has(PATHS.clusterInfo))
      this.#cluster.state.objects.set(PATHS.clusterInfo, { data: { kubeconfig: 'clusters: []' } });
    return made.length === initObjects.length ? {} : { code: 1, stderr: 'killed' };
  }

  /** A single phase: a component's manifest, the kubelet's files, or objects. */
  #phase(args: readonly string[]): Answer {
    const [, , kind = '', name = ''] = args;
    const configuration = this.#host.text(args.at(-1) ?? '');
    if (configuration === undefined) return { code: 1, stderr: 'no configuration' };
    if (kind === 'control-plane')
      this.#host.put(`/etc/kubernetes/manifests/kube-${name}.yaml`, 'kind: Pod\n', 0o600);
    else if (kind === 'kubelet-start')
      this.#host.put('/var/lib/kubelet/config.yaml', 'kind: KubeletConfiguration\n');
    else {
      const words = args.slice(2, args.indexOf('--config')).join(' ');
      return runPhase(this.#cluster.state.objects, words, configuration);
    }
    return {};
  }
}

function spec(name: string, names: readonly string[] = []): Parameters<typeof makeCertificate>[0] {
  const isCa = name.endsWith('ca') || name === 'sa';
  return {
    ...{ certPath: `${PKI}/${name}.crt`, keyPath: `${PKI}/${name}.key`, commonName: name, minutes: 5e6 },
    dnsNames: name === 'apiserver' ? names.filter(one => !isAddress(one)) : [],
    addresses: name === 'apiserver' ? names.filter(isAddress) : [],
    ...(isCa ? { usage: 'ca' } : { usage: 'server', issuer: { certPath: '', keyPath: '' } }),
  };
}

function isAddress(name: string): boolean {
  return /^[\d.]+$/.test(name);
}
