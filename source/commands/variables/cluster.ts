import { apiAccess } from '../../cluster/access';
import { withAddonImages } from '../../cluster/record/addon-images';
import type { ClusterRecord } from '../../cluster/record/record';
import { RENEWAL_ANNOTATION, RENEWAL_OFF } from '../../cluster/certificates/renewals';
import { parseJournal } from '../../engine/event';
import type { HostReader } from '../../engine/host';
import { CURRENT_JOURNAL } from '../../engine/journal';
import { object, objects, text } from '../../engine/json';
import { readText } from '../../hosts/ask';
import { dropInsOf, HELM_HOME, KUBEADM_CONFIG, STATE } from '../../hosts/paths';
import { defaultName, registryHost } from '../../inputs/images';
import { imageBelow } from '../../inputs/public-images';
import type { Settings } from '../../inputs/settings';
import { OWN_TIMINGS } from '../../inputs/timings';
import { IMAGE_VARIABLES, type VariableName } from '../../inputs/variables';
import { askNodes } from '../../kubernetes/masters/node';
import { fromYaml } from '../../formats/yaml';
import { packageSourcesOn } from '../../packages/sources';
import { readYumConfiguration } from '../../packages/yum-configuration';
import { DAY_MINUTES } from '../../pki/holds';
import { usedImages } from '../../registry/needed';
import { runtimeOf } from '../../runtime';
import type { Runtime } from '../../runtime/runtime';
import type { Paragraph } from './text';
import { registryOf } from '../../steps/node/registry-login';
import { keepalivedOf } from '../../inputs/vip-mode';

/** The value that a variable had in the most recent run that set up this host, if its journal is still there. */
type Given = (name: VariableName) => string | undefined;

/** The variables that give the settings of this master's cluster. They are read from what runs, so they follow upgrades. */
export async function clusterVariables(
  host: HostReader,
  found: ClusterRecord,
): Promise<readonly Paragraph[]> {
  const [{ settings, masters }, given] = await Promise.all([withAddonImages(host, found), givenOn(host)]);
  const { vip, timings, certificateMinutes: minutes } = settings;
  const address = given('DOCKER_REGISTRY') ?? settings.registry.address;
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
    ...(await registryAccess(host, address, given, runtimeOf(settings))),
    await packages(host, given),
    {
      values: {
        CLUSTER_DOMAIN: settings.clusterDomain,
        SERVICE_SUBNET: settings.serviceSubnet,
        CLUSTER_DNS: settings.clusterDns,
        POD_SUBNET: settings.podSubnet,
        NODE_SUBNET: await nodeSubnet(host),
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
    otherImages(settings, address),
  ];
}

async function givenOn(host: HostReader): Promise<Given> {
  // The names of earlier journals begin with their time, and "-" sorts before ".".
  const earlier = ((await host.list(STATE)) ?? []).filter(name => /^journal-.+\.jsonl$/.test(name));
  for (const name of [CURRENT_JOURNAL, ...earlier.sort().reverse()]) {
    const { events } = parseJournal(await readText(host, `${STATE}/${name}`));
    const start = events.find(event => event.type === 'run-started');
    const succeeded = events.some(event => event.type === 'run-finished' && event.outcome === 'succeeded');
    if (start === undefined || !succeeded || !['install', 'prepare'].includes(start.command)) continue;
    return variable => start.values.find(one => one.name === variable)?.value;
  }
  return () => undefined;
}

/** The place that the commented file suggests. */
const PASSWORD_FILE = '/etc/kube-el7-install/registry-password';

/** The container runtime has the CA and the login; only a journal has the paths that they came from. */
async function registryAccess(
  host: HostReader,
  address: string,
  given: Given,
  runtime: Runtime,
): Promise<readonly Paragraph[]> {
  const [{ plainHttp, login }, { files }] = await Promise.all([
    registryOf(host, { address, plainHttp: false }, runtime),
    runtime.images.certificates(host, registryHost({ address })),
  ]);
  const [named, passwordFile] = [given('DOCKER_REGISTRY_CA'), given('DOCKER_REGISTRY_PASSWORD_FILE')];
  const caFile = named !== undefined && (await host.stat(named)) !== undefined ? named : files[0];
  const isPlain =
    caFile === undefined && (given('DOCKER_REGISTRY_PLAIN_HTTP') ?? (plainHttp ? 'yes' : 'no')) === 'yes';
  const user = login?.username ?? given('DOCKER_REGISTRY_USER');
  return [
    { values: { DOCKER_REGISTRY: address, DOCKER_REGISTRY_PLAIN_HTTP: isPlain, DOCKER_REGISTRY_CA: caFile } },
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

async function packages(host: HostReader, given: Given): Promise<Paragraph> {
  const repository = (await readYumConfiguration(host)).get('kube-el7-install');
  const key = repository?.get('gpgkey');
  return {
    values: {
      // A host that had all packages has no file of a public source.
      PACKAGE_SOURCES: await packageSourcesOn(host, given('PACKAGE_SOURCES') === 'public'),
      YUM_REPOSITORY: repository?.get('baseurl'),
      YUM_REPOSITORY_GPGKEY: key,
      YUM_REPOSITORY_UNSIGNED:
        key === undefined && given('YUM_REPOSITORY_UNSIGNED') === 'yes' ? true : undefined,
    },
  };
}

/** The first argument of kubelet-address.sh, in the kubelet's unit. */
async function nodeSubnet(host: HostReader): Promise<string | undefined> {
  const unit = await readText(host, `${dropInsOf('kubelet.service')}/10-kube-el7-install-address.conf`);
  return /^ExecStartPre=.* "([\d./]+)" /m.exec(unit)?.[1];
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
