import { clusterConfiguration } from '../../cluster/record/configuration';
import { manifestVersion } from '../../cluster/record/control-plane-version';
import { allFlagsIn } from '../../cluster/record/manifest-edits';
import { check, type Check, fatal, ok, orOk, warning } from '../../engine/check';
import { listed } from '../../engine/format';
import { kubeletVersion, readText } from '../../hosts/ask';
import {
  APISERVER_MANIFEST,
  STATIC_PODS,
  CONTROL_PLANE,
  CONTROL_PLANE_MANIFESTS,
  KUBELET_CONFIG,
} from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import { compareVersions, factsFor, latestVersion } from '../../versions/table';
import { recordOf } from '../../cluster/record/record';
import { object, parseObject, text } from '../../engine/json';
import { fromYaml } from '../../formats/yaml';
import { ownKubectl } from '../../steps/join/join-other';
import { apiAccess } from '../../cluster/access';
import { askApi, items, LONG_LIST, type Metadata } from '../../kubernetes/api/api';
import { lostMounts } from './lost-mounts';
import { apiHost, readKept } from './steps/backup';
import { tagOf, withoutTag } from '../../inputs/images';
import { imageOf, type Deployment } from '../../kubernetes/addons/coredns';
import { isKubeadms } from '../../kubernetes/addons/corefile';
import { COREDNS } from '../../kubernetes/kubeadm/kubeadm-config';
import { readCorefile } from '../../steps/addons/dns';
import { stopsKubeadm } from './steps/dns';
import { configuredFlags } from './configured-flags';

/** What kubeadm writes by itself, of 1.10 to 1.26 (cmd/kubeadm/app/phases/controlplane/manifests.go). */
const OF_KUBEADM = new Set(
  `address admission-control advertise-address allocate-node-cidrs allow-privileged authentication-kubeconfig
  authorization-kubeconfig authorization-mode bind-address client-ca-file cluster-cidr cluster-name cluster-signing-cert-file
  cluster-signing-key-file controllers enable-admission-plugins enable-bootstrap-token-auth endpoint-reconciler-type etcd-cafile
  etcd-certfile etcd-keyfile etcd-servers insecure-port kubeconfig kubelet-client-certificate kubelet-client-key
  kubelet-preferred-address-types leader-elect node-cidr-mask-size port proxy-client-cert-file proxy-client-key-file
  requestheader-allowed-names requestheader-client-ca-file requestheader-extra-headers-prefix requestheader-group-headers
  requestheader-username-headers root-ca-file secure-port service-account-issuer service-account-key-file
  service-account-private-key-file service-account-signing-key-file service-cluster-ip-range storage-backend tls-cert-file
  tls-private-key-file use-service-account-credentials`.split(/\s+/),
);

/** kubeadm's values of flags that sites often change. */
const VALUES: Readonly<Record<string, RegExp>> = {
  'authorization-mode': /^Node,RBAC$/,
  'bind-address': /^127\.0\.0\.1$/,
  'enable-admission-plugins': /^NodeRestriction$/,
  'node-cidr-mask-size': /^24$/,
  // It ends with the cluster's domain. With another issuer, the tokens of all running pods become invalid.
  'service-account-issuer': /^https:\/\/kubernetes\.default\.svc\./,
};

const FLAG = /^--([\w-]+)(?:=([^\s"']*))?/;

/** Without these, the apiserver does not find or cannot read what etcd has. */
const OF_DATA = /^(?:(?:experimental-)?encryption-provider-config|etcd-prefix)$/;

const FIX =
  "Add them to the component's extraArgs, and the files that they need to its extraVolumes: `kubectl --namespace kube-system edit configmap kubeadm-config`. Then run this again.";

/** kubeadm regenerates the manifests from its configuration in the cluster, so changes made only in the manifests would be lost. */
export const ownFlags = check('own-flags', 'Control plane flags', async host => {
  const { here } = await recordOf(host);
  const [configuration = '', ...manifests] = await Promise.all([
    clusterConfiguration(await apiHost(host), here),
    ...CONTROL_PLANE_MANIFESTS.map(path => readText(host, path)),
  ]);
  const configured = configuredFlags(configuration);
  const own = CONTROL_PLANE.flatMap((program, at) => {
    const known = (configured.get(program) ?? []).map(flag => FLAG.exec(flag)?.[0]);
    return allFlagsIn(manifests[at] ?? '').flatMap(([name, value]) => {
      const [flag] = FLAG.exec(`--${name}=${value}`) ?? [];
      const isKubeadms = OF_KUBEADM.has(name) && VALUES[name]?.test(value) !== false;
      return flag === undefined || isKubeadms || known.includes(flag) ? [] : [name];
    });
  });
  const mounts = configuration === '' ? [] : lostMounts(configuration, manifests);
  if (configuration === '' || own.length === 0)
    return orOk(mounts, "kubeadm's configuration has all of them");
  const what = `the upgrade would remove or reset what only the manifests in ${STATIC_PODS} have: ${listed([...new Set(own)].map(name => `--${name}`))}`;
  const flags = own.some(name => OF_DATA.test(name))
    ? fatal(`${what}; the apiserver could not read the cluster's data any more`, FIX)
    : warning(what, FIX);
  return [flags, mounts];
});

/** Admission plugins that sites enable, and the first minor version without them (kubernetes#94090, #98669, #109798, #122612, #124505). */
const PLUGINS: Readonly<Record<string, string>> = {
  PodPreset: '1.20',
  DenyEscalatingExec: '1.21',
  DenyExecOnPrivileged: '1.21',
  PodSecurityPolicy: '1.25',
  SecurityContextDeny: '1.30',
  PersistentVolumeLabel: '1.31',
};

/** An apiserver does not start with an unknown plugin. `tryFlags` misses that, because --version does not check plugin names. */
export function lostPlugins({ kubeVersion }: Settings): Check {
  return check('admission-plugins', 'Admission plugins', async host => {
    const { here } = await recordOf(host);
    const configuration = (await clusterConfiguration(await apiHost(host), here)) ?? '';
    const enabled = [...configuration.matchAll(/(?:-admission-plugins|admission-control): *(.*)$/gm)];
    const names = enabled.flatMap(([, value = '']) => value.match(/\w+/g) ?? []);
    const lost = Object.entries(PLUGINS)
      .filter(([name, since]) => names.includes(name) && compareVersions(kubeVersion, since) >= 0)
      .map(([name]) => name);
    if (lost.length === 0) return ok(`${kubeVersion} has all of them`);
    return fatal(
      `the apiserver of ${kubeVersion} does not start with ${listed(lost)}, which it does not have any more`,
      "Set up a replacement if your site needs one, and remove the plugin from the apiserver's extraArgs: `kubectl --namespace kube-system edit configmap kubeadm-config`. Then run this again.",
    );
  });
}

/** These releases of kubeadm try to migrate a changed Corefile even if they find no version of CoreDNS, and fail (kubernetes#84326, #91979, #97016). */
const ALWAYS_MIGRATES = /^1\.(?:1[678]\.\d+|19\.[0-4]|20\.0)$/;

/** Refuses an upgrade whose kubeadm would stop midway, or leave CoreDNS without its Corefile. */
export function migratableDns(settings: Settings): Check {
  const { kubeVersion, facts, images } = settings;
  return check('coredns', 'CoreDNS', async host => {
    const fine = ok(`kubeadm ${kubeVersion} can upgrade it`);
    // An upgrade that continues has set the site's image again.
    const hasStarted = manifestVersion(await readText(host, APISERVER_MANIFEST)) === `v${kubeVersion}`;
    if (!ALWAYS_MIGRATES.test(kubeVersion) || hasStarted) return fine;
    const { here } = await recordOf(host);
    const [deployment, map] = await Promise.all([
      askApi(host, apiAccess(here), COREDNS),
      readCorefile(host, here),
    ]);
    if (deployment.kind !== 'found' || typeof map !== 'object') return fine;
    const tag = tagOf(imageOf(deployment.body as Deployment) ?? '');
    if (!stopsKubeadm(tag, { settings }) || isKubeadms(map.data['Corefile'] ?? '')) return fine;
    const known = `${withoutTag(images.coredns)}:${facts.tags.coredns}`;
    return fatal(
      `kubeadm ${kubeVersion} does not know CoreDNS ${tag}, so it would fail to migrate the changed Corefile`,
      `For 1.19 or 1.20, choose a later patch release. Otherwise, copy ${known} to the registry, and run that version until the upgrade: \`kubectl --namespace kube-system set image deployment/coredns coredns=${known}\``,
    );
  });
}

/**
 * kubeadm regenerates the kubelet's configuration from the cluster's, so changes on this node alone would be lost.
 * If that is maxPods, the pods above the default are lost too.
 */
export const ownSettings = check('own-settings', "The kubelet's settings", async host => {
  const version = (await kubeletVersion(host)) ?? '';
  // kubeadm replaces the file long before the kubelet is upgraded, so it may have the values of either version.
  const versions = [version, latestVersion(version, (await readKept(host))?.to) ?? version];
  const maps = await Promise.all(
    [...new Set(versions.map(one => factsFor(one)?.kubeletConfig ?? ''))].map(async name => {
      const answer = await host.query(
        ownKubectl('get', 'configmap', name, '--namespace=kube-system', '--output=json'),
      );
      const inCluster = text(object(parseObject(answer.stdout)?.['data'])['kubelet']);
      return inCluster === '' ? [] : [{ name, shared: object(fromYaml(inCluster)?.[0]) }];
    }),
  ).then(found => found.flat());
  const changed = Object.entries(object(fromYaml(await readText(host, KUBELET_CONFIG))?.[0]))
    .filter(([key, value]) =>
      maps.every(({ shared }) => JSON.stringify(value) !== JSON.stringify(shared[key])),
    )
    .map(([key]) => key);
  const name = maps.at(-1)?.name;
  if (name === undefined || changed.length === 0) return ok('they match those of the cluster');
  return warning(
    `the upgrade would set ${listed(changed)} in ${KUBELET_CONFIG} to the cluster's values`,
    `To keep them on all nodes, set them in the cluster: \`kubectl --namespace kube-system edit configmap ${name}\`. For this node alone, use flags in /etc/sysconfig/kubelet, such as --max-pods.`,
  );
});

const KINDS = ['daemonsets', 'deployments', 'statefulsets'] as const;

interface Workload {
  readonly metadata: Metadata;
  readonly spec?: { readonly template?: { readonly spec?: PodScheduling } };
}

/** What decides on which nodes a pod may run. */
interface PodScheduling {
  readonly nodeSelector?: Readonly<Record<string, string>>;
  readonly affinity?: {
    readonly nodeAffinity?: {
      readonly requiredDuringSchedulingIgnoredDuringExecution?: {
        readonly nodeSelectorTerms?: readonly object[];
      };
    };
  };
  readonly tolerations?: readonly { readonly key?: string }[];
}

function mentions(selection: object, labels: readonly string[]): boolean {
  return labels.some(name => JSON.stringify(selection).includes(`"${name}"`));
}

/**
 * Finds pods on masters that depend on a label or taint that the new kubeadm changes. If a label is removed,
 * DaemonSet pods are deleted at once and other pods do not start again. Pods that do not tolerate a new taint do not start again either.
 */
export function masterNames({ facts, kubeVersion }: Settings): Check {
  return check('master-names', 'Pods on masters', async host => {
    const { here, settings: before } = await recordOf(host);
    const labels = before.facts.masterLabels.filter(name => !facts.masterLabels.includes(name));
    const taints = facts.masterTaints.filter(name => !before.facts.masterTaints.includes(name));
    const none = ok(`none depends on a label or taint that changes in ${kubeVersion}`);
    if (labels.length + taints.length === 0) return none;
    const answers = await Promise.all(
      KINDS.map(kind => askApi(host, apiAccess(here), `/apis/apps/v1/${kind}`, LONG_LIST)),
    );
    const left = answers
      .flatMap(answer => (items(answer) ?? []) as readonly Workload[])
      .filter(({ spec }) => {
        const { nodeSelector, affinity, tolerations = [] } = spec?.template?.spec ?? {};
        // The terms are alternatives.
        const terms =
          affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [];
        const isKept = terms.some(term => mentions(term, facts.masterLabels) && !mentions(term, labels));
        const tolerated = tolerations.map(({ key }) => key);
        const some = before.facts.masterTaints.some(name => tolerated.includes(name));
        return (
          mentions([nodeSelector, isKept ? {} : affinity?.nodeAffinity], labels) ||
          (some && !tolerated.includes(undefined) && taints.some(name => !tolerated.includes(name)))
        );
      })
      .map(({ metadata: { namespace = '', name } }) => `${namespace}/${name}`);
    const isKnown = answers.every(({ kind }) => kind !== 'silent');
    if (left.length === 0 && isKnown) return none;
    const [label = ''] = facts.masterLabels;
    const which = isKnown ? `${listed(left)} will` : 'the workloads could not be listed, and some may';
    return warning(
      `${which} not run on masters any more: ${kubeVersion} uses different labels and taints there`,
      `Before the upgrade, change them to select and tolerate ${label}, which masters already have as a label.`,
    );
  });
}
