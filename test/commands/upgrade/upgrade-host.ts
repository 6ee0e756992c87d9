import { sha256 } from '../../../source/engine/digest';
import { readRecord } from '../../../source/cluster/record/record';
import { lostMasters } from '../../../source/steps/upgrade/lost-masters';
import { upgradeStages } from '../../../source/commands/upgrade/stages';
import { upgradedTo } from '../../../source/steps/upgrade/images';
import type { Stage, Step } from '../../../source/engine/step';
import {
  COREDNS,
  COREDNS_MAP,
  KUBEADM_CONFIG_MAP,
  kubeadmPhases,
  kubeletConfigMap,
  PROXY,
  PROXY_MAP,
} from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { keyOf } from '../../../source/kubernetes/masters/files';
import { tagOf } from '../../../source/inputs/images';
import type { Master } from '../../../source/inputs/master';
import type { Settings } from '../../../source/inputs/settings';
import { Secret } from '../../../source/engine/secret';
import { fromYaml, toYaml } from '../../../source/formats/yaml';
import { factsFor } from '../../../source/versions/table';
import type { Installed } from '../readd/installed';
import { FakeControlPlane } from '../../fakes/control-plane';
import { installedMaster, type InstalledMaster } from '../../fakes/installed-master';
import { copyFields, refill } from '../../fakes/state';
import { FakeYum } from '../../fakes/yum';
import { HostWith } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { ADMIN_CONF, ETCD_CLUSTER_MANIFEST } from '../../../source/hosts/paths';
import { MASTERS } from '../install/etcd-host';
import { ETCD_PODS } from '../../fakes/kubeadm-objects';
import { revertWork } from './revert-work';
import { podText } from '../../support/pod-text';

const PODS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const manifestOf = (pod: string): string => `/etc/kubernetes/manifests/${pod}.yaml`;
const RECORD = '/etc/kubernetes/kube-el7-install/kubeadm-init.yaml';

/** kubeadm's Corefile from 1.16 to 1.18. */
export const OWN_COREFILE = `.:53 {
    errors
    health {
       lameduck 5s
    }
    ready
    kubernetes cluster.local in-addr.arpa ip6.arpa {
       pods insecure
       fallthrough in-addr.arpa ip6.arpa
       ttl 30
    }
    prometheus :9153
    forward . /etc/resolv.conf
    cache 30
    loop
    reload
    loadbalance
}
`;

/** Steps of the installation that have tests of their own. */
const OTHERS =
  /^(?:(?:upgrade-)?etcdctl|flannel|pull-images-.*|upgrade-(?:pull|pin)-pause|dns-apart|upgrade-finished|verify-.*)$/;

/** The variables of a cluster with the images that were the defaults in 0.2.0. */
export const EARLIER_DEFAULTS = [
  'DOCKER_REGISTRY=10.0.0.5:5000',
  'ETCD_IMAGE=10.0.0.5:5000/etcd:3.4.13-0',
  'COREDNS_IMAGE=10.0.0.5:5000/coredns:1.7.0',
].join('\n');

/** The steps that upgrade the cluster of a host. */
export async function steps(
  host: UpgradeHost,
  version = '1.20.15',
  more: Partial<Settings> = {},
): Promise<readonly Step[]> {
  return ofUpgrade(await allStages(host, version, more));
}

/** All stages, including the steps that have their own tests. */
export async function allStages(
  host: UpgradeHost,
  version = '1.20.15',
  more: Partial<Settings> = {},
): Promise<readonly Stage[]> {
  const record = await readRecord(host);
  if (record === undefined) throw new Error('there is no record');
  const upgrade = {
    ...record,
    before: record.settings,
    settings: { ...upgradedTo(record.settings, version), ...more },
  };
  return upgradeStages(upgrade, await lostMasters(host, upgrade));
}

/** The steps that revert its upgrade. */
export async function backSteps(host: UpgradeHost): Promise<readonly Step[]> {
  return ofUpgrade((await revertWork(host)).stages);
}

export function ofUpgrade(stages: readonly Stage[]): readonly Step[] {
  return stages.flatMap(stage => stage.steps).filter(({ id }) => !OTHERS.test(id));
}

/** The same cluster, whose manifests name their images. */
function withImages(installed: Installed): Installed {
  const secrets = new Map(
    [...installed.secrets].map(([name, before]) => {
      const values = new Map(before);
      for (const pod of PODS) {
        const key = keyOf(manifestOf(pod));
        const image = installed.settings.images[pod as 'kube-apiserver'];
        values.set(key, `${values.get(key) ?? ''}    image: ${image}\n`);
      }
      const lines = (values.get('files') ?? '').split('\n').map(line => {
        const [, mode = '', key = '', path = ''] = line.split(' ');
        return PODS.includes(key.replace(/^manifests\.|\.yaml$/g, ''))
          ? `${sha256(values.get(key) ?? '')} ${mode} ${key} ${path}`
          : line;
      });
      return [name, values.set('files', lines.join('\n'))] as const;
    }),
  );
  return { ...installed, secrets };
}

/** One of three masters, on which yum and kubeadm do what real ones would; a kubelet reports its version when it is restarted. */
export class UpgradeHost extends HostWith<InstalledMaster & FakeControlPlane & FakeYum> {
  kubelet = '1.20.2';
  /** The admin.conf that kubeadm writes. */
  admin: string | undefined;
  /** Whether kubeadm leaves CoreDNS' image, and replaces the Corefile, as up to 1.19.0. */
  replacesCorefile = false;
  /** By hostname: the image of etcd that its manifest has; this host's own is on its disk. */
  readonly #etcd = new Map<string, string>();
  #proxy = '';

  constructor(installed: Installed, here?: Master) {
    super();
    const { daemon } = installedMaster(this, withImages(installed), here);
    this.use(new FakeControlPlane(this, daemon));
    this.use(new FakeYum({ kubeadm: '1.20.2', kubelet: '1.20.2', kubectl: '1.20.2' }));
    this.kubectl({
      store: /^kubectl .* replace --filename \S+objects\.json$/,
      apply: /^kubectl .* --filename \S+\/cluster-dns\.yaml$/,
      delete: /^kubectl .*delete daemonset kube-flannel-ds/,
    });
    const dns = tagOf(installed.settings.images.coredns);
    const configuration = `dns:\n  imageTag: ${dns}\nkubernetesVersion: v1.20.2\n`;
    this.#give(KUBEADM_CONFIG_MAP, { data: { ClusterConfiguration: configuration } });
    this.#give(kubeletConfigMap(installed.settings.facts), {});
    this.#give(PROXY_MAP, { data: {} });
    this.#deploy(dns, 'v1.20.2');
    this.put('/var/lib/kubelet/kubeadm-flags.env', 'KUBELET_KUBEADM_ARGS="--network-plugin=cni"\n');
    this.put(ETCD_CLUSTER_MANIFEST, podText({ image: installed.settings.images.etcd }));
    this.respond(ETCD_PODS, ({ url }) => {
      const image = this.etcdOn(ETCD_PODS.exec(url)?.[1] ?? '');
      return answer({ items: [{ metadata: { name: 'etcd-cluster-a' }, spec: { containers: [{ image }] } }] });
    })
      .respond(/\/pods\?labelSelector=component%3Detcd$/, () =>
        answer({
          items: MASTERS.map(({ hostname: nodeName }) => ({
            metadata: { name: `etcd-cluster-${nodeName}` },
            spec: { nodeName, containers: [{ image: this.etcdOn(nodeName) }] },
          })),
        }),
      )
      .respond(/\/deployments\?fieldSelector=metadata\.name%3Dcoredns$/, () =>
        answer({ items: [this.objects.get(COREDNS)] }),
      )
      .answer(/^sleep 30$/)
      .answer(/^kubectl .* create .*upgrade-etcd-/, ({ args }) => {
        const path = args.at(-1) ?? '';
        const image = /\\1([^|\s]+\/etcd:[^|\s]+)\|/.exec(this.text(path) ?? '')?.[1] ?? '';
        this.#etcd.set(path.replace(/^.*-(master\d)\.yaml$/, '$1'), image);
        return {};
      })
      .answer(/^kubectl .* delete job\/kube-el7-install-upgrade-etcd-/);
    this.answer(/^rpm -q --qf/, () =>
      [...this.packages].map(([name, version]) => `${name}-${version}\n`).join(''),
    )
      .answer(/^rpm -q --qf %\{NAME\} %/, () =>
        [...this.packages, ['docker-ce', '20.10.24'], ['kubernetes-cni', '0.8.7']]
          .map(([name, version]) => `${name ?? ''} ${version ?? ''}\n`)
          .join(''),
      )
      .answer(/^rpm -q (--whatprovides )?\S+$/)
      .answer(/^docker info /, '{}')
      .answer(
        /^rm .* \/var\/lib\/kube-el7-install\/before-upgrade$/,
        ({ args }) => (this.dropTree(args.at(-1) ?? ''), {}),
      )
      .answer(/^yum .* (install|downgrade) /, ({ args }) =>
        this.install(args.filter(arg => /^kube\w+-[\d.]+$/.test(arg))),
      )
      .answer(/^systemctl restart kubelet/, () => ((this.kubelet = this.packages.get('kubelet') ?? ''), {}))
      .answer(/^kubectl .*kubelet\.conf .* get node /, () => `v${this.kubelet} True`)
      .answer(/^kubectl .*kubelet\.conf .* annotate node \S+ \S+cri-socket=/)
      .answer(/^kubeadm upgrade node phase kubelet-config$/)
      .answer(/^kubectl .*delete pods --selector app=flannel /)
      // The lease is no secret.
      .answer(
        ({ args, input }) => args.includes('replace') && input instanceof Secret,
        ({ input }) => {
          const [map] = fromYaml(input instanceof Secret ? input.reveal() : '') ?? [];
          this.corefile = (map as { readonly data: { readonly Corefile: string } }).data.Corefile;
          return {};
        },
      )
      .answer(/^kubectl .* set image deployment\/coredns coredns=/, ({ args }) => {
        const image = args.find(one => one.startsWith('coredns='))?.slice('coredns='.length) ?? '';
        this.#deploy(image.slice(image.lastIndexOf(':') + 1), this.#proxy, image);
        return {};
      })
      .answer(/^kubectl .* label deployment\/coredns k8s-app- /)
      .answer(/^sh -c .*\/opt\/cni\/bin\/flannel/)
      .answer(/^kubeadm upgrade apply /, ({ args }) => this.#upgrade(args[2] ?? ''));
  }

  copy(): UpgradeHost {
    const copy = copyFields(new UpgradeHost(this.installed, this.here).take(this), this, 'kubelet');
    refill(copy.#etcd, this.#etcd);
    return copy;
  }

  set corefile(text: string) {
    this.#give(COREDNS_MAP, { data: { Corefile: text } });
  }

  /** The apiserver flags that a site has added. */
  set flags(extraArgs: Readonly<Record<string, string>>) {
    const { data } = this.objects.get(KUBEADM_CONFIG_MAP) as { data: { ClusterConfiguration: string } };
    const text = `${data.ClusterConfiguration}${toYaml({ apiServer: { extraArgs } })}`;
    this.#give(KUBEADM_CONFIG_MAP, { data: { ClusterConfiguration: text } });
  }

  /** The tag of CoreDNS that runs. */
  set dns(tag: string) {
    this.#deploy(tag, this.#proxy);
  }

  get corefile(): string {
    const { data } = this.objects.get(COREDNS_MAP) as { readonly data: { readonly Corefile: string } };
    return data.Corefile;
  }

  etcdOn(hostname: string): string {
    const own = /image: (\S+)/.exec(this.text(ETCD_CLUSTER_MANIFEST) ?? '')?.[1] ?? '';
    return hostname === this.here.hostname
      ? own
      : (this.#etcd.get(hostname) ?? this.installed.settings.images.etcd);
  }

  /** The versions of a master's control plane, and of its record. */
  versions(hostname: string): readonly string[] {
    const texts = [...PODS.map(manifestOf), RECORD].map(path => this.disk(hostname, path));
    const found = texts.map(
      text => /(?:image: .*:|kubernetesVersion: )v([\d.]+)$/m.exec(text)?.[1] ?? 'none',
    );
    return [...new Set(found)];
  }

  #deploy(dns: string, proxy: string, image = `10.0.0.5:5000/coredns:${dns}`): void {
    this.#proxy = proxy;
    const template = (image: string): object => ({
      spec: { template: { spec: { containers: [{ image }] } } },
    });
    this.#give(COREDNS, template(image));
    this.#give(PROXY, template(`registry/kube-proxy:${proxy}`));
  }

  /** An object in the cluster, as its API shows it. */
  #give(path: string, body: object): void {
    const [, group = '', name = ''] =
      /^\/apis?\/(.*)\/namespaces\/kube-system\/(?:.*)\/(.*)$/.exec(path) ?? [];
    const kind = path.includes('/configmaps/')
      ? 'ConfigMap'
      : name === 'coredns'
        ? 'Deployment'
        : 'DaemonSet';
    const metadata = { name, namespace: 'kube-system', resourceVersion: String(this.calls.length) };
    this.objects.set(path, { apiVersion: group, kind, metadata, ...body });
  }

  #upgrade(version: string): object {
    if (PODS.map(manifestOf).some(path => this.text(path) === undefined))
      return { code: 1, stderr: "The control plane node doesn't have all manifests" };
    if (this.packages.get('kubeadm') !== version.slice(1)) return { code: 1, stderr: 'kubeadm is too old' };
    const { data } = this.objects.get(KUBEADM_CONFIG_MAP) as { data: { ClusterConfiguration: string } };
    const { writes } = kubeadmPhases(upgradedTo(this.installed.settings, version.slice(1)).facts).kubelet;
    // It reads the kubelets' ConfigMap of the version in its configuration.
    if (data.ClusterConfiguration.includes(`: ${version}\n`) && !this.objects.has(writes[0] ?? ''))
      return { code: 1, stderr: '[upgrade/config] FATAL: failed to get component configs' };
    for (const path of writes) if (!this.objects.has(path)) this.#give(path, {});
    for (const path of PODS.map(manifestOf)) {
      const manifest = (this.text(path) ?? '').replace('/ca-signer.crt', '/ca.crt');
      this.put(path, manifest.replace(/:v[\d.]+$/m, `:${version}`), 0o600);
    }
    if (this.admin !== undefined) this.put(ADMIN_CONF, this.admin, 0o600);
    const text = data.ClusterConfiguration.replace(/^(kubernetesVersion: ).*$/m, `$1${version}`);
    this.#give(KUBEADM_CONFIG_MAP, { data: { ClusterConfiguration: text } });
    const left = MASTERS.filter(({ hostname }) => this.versions(hostname)[0] !== version.slice(1));
    if (left.length > 0 && factsFor(version.slice(1))?.addonsLast === true) return {};
    if (this.replacesCorefile) {
      this.corefile = OWN_COREFILE;
      this.#deploy('1.7.0', version);
    } else this.#deploy(/imageTag: (.*)/.exec(text)?.[1] ?? '', version);
    return {};
  }
}
