import { apiAccess } from '../../cluster/access';
import type { ClusterRecord } from '../../cluster/record/record';
import { RENEWAL_ANNOTATION, RENEWAL_OFF } from '../../cluster/certificates/renewals';
import type { HostReader } from '../../engine/host';
import { object, objects, text } from '../../engine/json';
import { readText } from '../../hosts/ask';
import { HELM_HOME, KUBEADM_CONFIG } from '../../hosts/paths';
import { defaultName } from '../../inputs/images';
import { imageBelow } from '../../inputs/public-images';
import type { Settings } from '../../inputs/settings';
import { OWN_TIMINGS } from '../../inputs/timings';
import { IMAGE_VARIABLES } from '../../inputs/variables';
import { askNodes } from '../../kubernetes/masters/node';
import { fromYaml } from '../../formats/yaml';
import { DAY_MINUTES } from '../../pki/holds';
import { usedImages } from '../../registry/needed';
import type { Paragraph } from './text';
import { givenOn, siteOf, type Given } from '../../steps/node/site';
import { keepalivedOf } from '../../inputs/vip-mode';

/** The variables that give the settings of this master's cluster. They are read from what runs, so they follow upgrades. */
export async function clusterVariables(
  host: HostReader,
  found: ClusterRecord,
): Promise<readonly Paragraph[]> {
  const { masters } = found;
  const given = await givenOn(host);
  const settings = await siteOf(host, found, given);
  const { vip, timings, certificateMinutes: minutes } = settings;
  const names = masters.map(({ hostname }) => hostname).join(',');
  const flags = vip === undefined ? [] : [`Its flags are: --vip ${vip.endpoint} --masters ${names}`];
  const unless = (value: number, own: number): number | undefined => (value === own ? undefined : value);
  const keepalived = keepalivedOf(vip);
  return [
    {
      comment: [
        `The settings of the cluster of ${found.here.hostname}, from "kube-el7-install variables".`,
        'To add a host, copy this file and the files that it names, and run there: kube-el7-install prepare',
        ...flags,
      ],
    },
    { values: { KUBE_VERSION: settings.kubeVersion, CONTAINER_RUNTIME: settings.runtime } },
    ...registryAccess(settings, given),
    {
      values: {
        PACKAGE_SOURCES: settings.packageSources,
        YUM_REPOSITORY: settings.yumRepository,
        YUM_REPOSITORY_GPGKEY: settings.yumGpgKey,
        YUM_REPOSITORY_UNSIGNED: settings.yumUnsigned,
      },
    },
    {
      values: {
        CLUSTER_DOMAIN: settings.clusterDomain,
        SERVICE_SUBNET: settings.serviceSubnet,
        CLUSTER_DNS: settings.clusterDns,
        POD_SUBNET: settings.podSubnet,
        NODE_SUBNET: settings.nodeSubnet,
        KUBELET_SYSTEM_RESERVED: settings.systemReserved,
      },
    },
    { values: { TILLER: settings.tiller, HELM_REPO: (await helmRepository(host)) ?? given('HELM_REPO') } },
    {
      values: {
        VIP_ROUTER_ID: keepalived?.routerId,
        VRRP_VERSION: keepalived?.vrrpVersion,
        VRRP_INTERVAL: keepalived?.intervalMs,
      },
    },
    {
      values: {
        ETCD_HEARTBEAT_INTERVAL: unless(timings.etcd.heartbeatMs, OWN_TIMINGS.etcd.heartbeatMs),
        ETCD_ELECTION_TIMEOUT: unless(timings.etcd.electionMs, OWN_TIMINGS.etcd.electionMs),
        LEADER_ELECTION_LEASE: unless(timings.leaseSeconds, OWN_TIMINGS.leaseSeconds),
        CONTROL_PLANE_TIMEOUT: unless(timings.controlPlaneSeconds, OWN_TIMINGS.controlPlaneSeconds),
      },
    },
    {
      values: {
        CERTIFICATE_VALIDITY: minutes % DAY_MINUTES === 0 ? minutes / DAY_MINUTES : `${minutes}m`,
        CERTIFICATE_RENEWAL: await renews(host, found, given),
        HARDENING: settings.hardened,
      },
    },
    otherImages(settings, settings.registry.address),
  ];
}

/** The place that the commented file suggests. */
const PASSWORD_FILE = '/etc/kube-el7-install/registry-password';

function registryAccess({ registry }: Settings, given: Given): readonly Paragraph[] {
  const { address, plainHttp, caFile, login } = registry;
  // Only a journal has the path that the password came from.
  const passwordFile = given('DOCKER_REGISTRY_PASSWORD_FILE');
  const user = login?.username ?? given('DOCKER_REGISTRY_USER');
  return [
    {
      values: { DOCKER_REGISTRY: address, DOCKER_REGISTRY_PLAIN_HTTP: plainHttp, DOCKER_REGISTRY_CA: caFile },
    },
    {
      comment:
        passwordFile === undefined
          ? [
              'This host has no record of the path of the password file. Write the password to this one, with mode 0600.',
            ]
          : [],
      values: {
        DOCKER_REGISTRY_USER: user,
        DOCKER_REGISTRY_PASSWORD_FILE: user && (passwordFile ?? PASSWORD_FILE),
      },
    },
  ];
}

async function helmRepository(host: HostReader): Promise<string | undefined> {
  const [document] = fromYaml(await readText(host, `${HELM_HOME}/repository/repositories.yaml`)) ?? [];
  const url = text(objects(object(document)['repositories']).find(({ name }) => name === 'stable')?.['url']);
  // An operator may have put a login into the URL.
  return url === '' || url.includes('@') ? undefined : url;
}

/** The master that was installed from sets up the timer on the others overnight, so a missing one proves nothing. */
async function renews(host: HostReader, { settings, here }: ClusterRecord, given: Given): Promise<boolean> {
  if (settings.renewsCertificates) return true;
  const nodes = (await askNodes(host, apiAccess(here))) ?? [];
  const isOff = nodes.some(({ metadata }) => metadata.annotations?.[RENEWAL_ANNOTATION] === RENEWAL_OFF);
  const began = (await host.stat(KUBEADM_CONFIG)) !== undefined;
  return !isOff && !began && given('CERTIFICATE_RENEWAL') !== 'no';
}

/** Only those that differ from the defaults: the others then follow a later version. */
function otherImages(settings: Settings, address: string): Paragraph {
  const other = usedImages(settings).filter(
    ({ role, image }) =>
      image !== imageBelow(address, role, defaultName(role, settings.kubeVersion, settings.facts)),
  );
  return {
    comment: ['These images are not the defaults for KUBE_VERSION and DOCKER_REGISTRY.'],
    values: Object.fromEntries(other.map(({ role, image }) => [IMAGE_VARIABLES[role], image])),
  };
}
