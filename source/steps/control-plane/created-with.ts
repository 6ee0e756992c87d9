import { isIPv4 } from 'node:net';
import { configurationIn, type Configuration } from '../../formats/kubeadm-configuration';
import { recordedMasters } from '../../cluster/record/configuration';
import { texts } from '../../engine/json';
import type { Settings } from '../../inputs/settings';

type Value = (created: Configuration) => unknown;

const controllerManager =
  (flag: RegExp): Value =>
  ({ controllerManager: program }) =>
    Object.entries(program?.extraArgs ?? {}).find(([name]) => flag.test(name))?.[1];

const VIP_ADDRESS = 'the address of --vip';

/** The address that keepalived manages for a VIP with a name. It follows that name in the certificate (certSans). */
const vipAddress: Value = ({ apiServer, controlPlaneEndpoint = '' }) => {
  const names = texts(apiServer?.certSANs);
  const at = names.findIndex(name => !isIPv4(name) && controlPlaneEndpoint === `${name}:6443`);
  return at === -1 ? [] : names.slice(at + 1, at + 2).filter(name => isIPv4(name));
};

/**
 * The settings that are fixed when kubeadm creates a cluster, and their values in its configuration. Everything else there may
 * differ between versions of the installer, which must all accept the clusters of earlier ones.
 */
const FIXED: Readonly<Record<string, Value>> = {
  KUBE_VERSION: ({ kubernetesVersion }) => kubernetesVersion,
  DOCKER_REGISTRY: ({ imageRepository }) => imageRepository,
  '--vip': ({ controlPlaneEndpoint }) => controlPlaneEndpoint || undefined,
  [VIP_ADDRESS]: vipAddress,
  '--masters': created => recordedMasters(created).flatMap(({ hostname, address }) => [hostname, address]),
  CLUSTER_DOMAIN: ({ networking }) => networking?.dnsDomain,
  POD_SUBNET: ({ networking }) => networking?.podSubnet,
  SERVICE_SUBNET: ({ networking }) => networking?.serviceSubnet,
  CLUSTER_DNS: ({ clusterDNS }) => clusterDNS,
  // In any order.
  KUBELET_SYSTEM_RESERVED: ({ systemReserved = {} }) =>
    Object.entries(systemReserved)
      .map(pair => pair.join('='))
      .sort()
      .join(',') || undefined,
  // kubeadm's own default.
  CONTROL_PLANE_TIMEOUT: ({ apiServer }) => apiServer?.timeoutForControlPlane ?? '4m0s',
  LEADER_ELECTION_LEASE: controllerManager(/^leader-elect-lease-duration$/),
  CERTIFICATE_VALIDITY: controllerManager(/cluster-signing-duration$/),
  HARDENING: ({ apiServer }) => (apiServer?.extraArgs?.['encryption-provider-config'] ? 'yes' : 'no'),
  COREDNS_IMAGE: ({ dns }) => dns?.imageTag,
  PAUSE_IMAGE: ({ nodeRegistration }) => nodeRegistration?.kubeletExtraArgs?.['pod-infra-container-image'],
};

/** Variables whose defaults may change with the installer, which is no reason to refuse a cluster. */
const MAY_DIFFER: readonly string[] = ['COREDNS_IMAGE', 'PAUSE_IMAGE'];

/** A fixed setting with another value than the cluster was created with. */
export interface OtherSetting {
  readonly name: string;
  readonly requested: string;
  readonly created: string;
}

/**
 * Compares the configuration that the settings give now with the files of the finished cluster: the one that it was created with, and the
 * copy that all masters have, which is updated when a master moves. A setting has to match one of them.
 */
export function otherSettings(
  { values }: Settings,
  requested: string,
  files: readonly string[],
): readonly OtherSetting[] {
  const now = configurationIn(requested) ?? {};
  const created = files.flatMap(text => configurationIn(text) ?? []);
  const other = Object.entries(FIXED).flatMap(([name, of]) => {
    const byDefault = values.every(value => value.name !== name || value.source === 'default');
    const same = created.length === 0 || created.some(one => includes(of(one), of(now)));
    if (same || (byDefault && MAY_DIFFER.includes(name))) return [];
    return { name, requested: shown(of(now)), created: shown(created.map(of).at(-1)) };
  });
  // Another VIP has another address, too.
  return other.some(({ name }) => name === '--vip')
    ? other.filter(({ name }) => name !== VIP_ADDRESS)
    : other;
}

/** A certificate may have more names than those given now. */
function includes(created: unknown, requested: unknown): boolean {
  if (Array.isArray(created) && Array.isArray(requested))
    return requested.every(one => created.includes(one));
  return JSON.stringify(created) === JSON.stringify(requested);
}

function shown(value: unknown): string {
  if (value === undefined) return 'not set';
  if (Array.isArray(value)) return value.join(', ') || 'not set';
  return typeof value === 'string' ? value : JSON.stringify(value);
}
