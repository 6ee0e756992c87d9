// The second reader of a cluster: for one that kubeadm made. It reads manifests and files, because with expired certificates there is no API to ask.
import { posix } from 'node:path';
import type { Cluster } from '../cluster';
import { okBody, type HostReader } from '../../engine/host';
import { kubeconfigServer, usersIn } from '../../formats/kubeconfig';
import { hostnameOf, readText } from '../../hosts/ask';
import {
  ADMIN_CONF,
  CLUSTER_CA,
  ETCD_DATA,
  KUBELET_FLAGS,
  KUBELET_SYSCONFIG,
  RENEWAL_TIMER,
  type Pair,
} from '../../hosts/paths';
import type { Access, EtcdAccess } from '../../inputs/access';
import { runtimeHere } from '../../inputs/container-runtime';
import { loadSettings, NO_INPUTS } from '../../inputs/load';
import { mastersText, type Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { parseMembers } from '../../kubernetes/etcd/cluster';
import { etcdTimingsIn } from '../../kubernetes/kubeadm/timings';
import { membersRequest } from '../access';
import { storedMembers } from '../etcd/stored-members';
import { hasKubeadmPods, readRole } from './role';
import { accessTo, readStaticPods, type StaticContainer, type StaticEtcd } from './static-pods';

/** Paths from a manifest become words of systemd units. */
const PLAIN_PATH = /^\/[\w./@+-]+$/;
const LOOPBACK = /^(?:127\.|localhost$)/;

/** Undefined unless this host is a master with kubeadm's static pods. */
export async function readKubeadmCluster(host: HostReader): Promise<Cluster | undefined> {
  const role = await readRole(host);
  const { etcd } = role;
  if (!hasKubeadmPods(role) || etcd?.access === undefined) return undefined;
  const [apiserver] = (await readStaticPods(host)).apiserver;
  const address = apiserver?.flags.get('advertise-address');
  if (apiserver === undefined || address === undefined) return undefined;
  const kubeconfig = await readText(host, ADMIN_CONF);
  const access = await accessOf(host, { apiserver, etcd, address, kubeconfig });
  const { pair, caFile } = access.etcd;
  if (![caFile, pair?.certPath, pair?.keyPath].every(path => PLAIN_PATH.test(path ?? '/none')))
    return undefined;
  const here = { hostname: await nodeName(host), address, access };
  const others = (await otherMembers(host, etcd, access.etcd)).map(one => ({ ...one, access }));
  const settings = await settingsOf(host, apiserver, etcd, here, others);
  const endpoint = /^https:\/\/([\w.-]+)/.exec(kubeconfigServer(kubeconfig) ?? '')?.[1] ?? address;
  const places = {
    endpoint: endpoint === address ? here.hostname : endpoint,
    pki: posix.dirname(access.caFile),
    etcdData: etcd.dataDirectory ?? ETCD_DATA,
  };
  return settings && { here, masters: [here, ...others], settings, ...places };
}

interface Files {
  readonly apiserver: StaticContainer;
  readonly etcd: StaticEtcd;
  readonly address: string;
  /** The text of admin.conf. */
  readonly kubeconfig: string;
}

async function accessOf(host: HostReader, { apiserver, etcd, address, kubeconfig }: Files): Promise<Access> {
  const { flags, onHost } = apiserver;
  const own = await accessTo(host, etcd);
  const member = etcd.address ?? address;
  // Up to 1.12, etcd listens only on loopback.
  const clientHosts = new Map([[address, own.clientHosts?.get(member) ?? member]]);
  return {
    apiPort: Number(flags.get('secure-port') ?? 6443),
    caFile: onHost(flags.get('client-ca-file') ?? CLUSTER_CA.certPath),
    administrator: administratorIn(kubeconfig),
    etcd: { ...own, clientHosts },
  };
}

function administratorIn(kubeconfig: string): Pair {
  const { certificate, key } = usersIn(kubeconfig, ADMIN_CONF).find(({ isOwn }) => isOwn) ?? {};
  return { certPath: certificate?.path ?? ADMIN_CONF, keyPath: key?.path ?? ADMIN_CONF };
}

async function nodeName(host: HostReader): Promise<string> {
  const flags = await Promise.all([KUBELET_SYSCONFIG, KUBELET_FLAGS].map(path => readText(host, path)));
  const name = /^[^#\n]*--hostname-override[= ]([\w.-]+)/m.exec(flags.join('\n'))?.[1];
  return name?.toLowerCase() ?? hostnameOf(host);
}

/** kubeadm names each member after its node. The first master's manifest names only itself, so that is the last resort. */
async function otherMembers(
  host: HostReader,
  etcd: StaticEtcd,
  access: EtcdAccess,
): Promise<readonly Master[]> {
  const { address = 'localhost', named } = etcd;
  if (LOOPBACK.test(address)) return [];
  const listed = parseMembers(okBody(await host.request(membersRequest(address, access))) ?? '');
  const members =
    (listed ?? (await storedMembers(host, etcd.dataDirectory ?? ETCD_DATA)))?.map(
      ({ name, peerUrls }) => `${name}=${peerUrls[0] ?? ''}`,
    ) ?? named.split(',');
  // Before 3.5, a restored database keeps its earlier members, also those that have joined again.
  return [...new Set(members)].flatMap(member => {
    const [, name = '', at] = /^([\w.-]*)=https?:\/\/([\d.]+):/.exec(member) ?? [];
    return at === undefined || at === address ? [] : [{ hostname: name.toLowerCase() || at, address: at }];
  });
}

/** The defaults of its version, with what the shared commands need of this cluster. Nothing is converged to them. */
async function settingsOf(
  host: HostReader,
  apiserver: StaticContainer,
  etcd: StaticEtcd,
  here: Master,
  others: readonly Master[],
): Promise<Settings | undefined> {
  const version = /:v(\d+\.\d+\.\d+)[^/]*$/.exec(apiserver.image.replace(/@.*/, ''))?.[1] ?? 'unknown';
  const flags = { KUBE_VERSION: version };
  const loaded = await loadSettings({ ...NO_INPUTS, flags, registry: 'optional' }, host);
  if ('problems' in loaded) return undefined;
  const { settings } = loaded;
  const source = "kubeadm's files";
  return {
    ...settings,
    managedBy: 'kubeadm',
    runtime: await runtimeHere(host),
    images: { ...settings.images, etcd: etcd.image },
    timings: { ...settings.timings, etcd: etcdTimingsIn(await readText(host, etcd.manifest)) },
    tiller: false,
    renewsCertificates: (await host.stat(RENEWAL_TIMER)) !== undefined,
    own: here,
    others,
    values: [
      { name: 'KUBE_VERSION', value: version, source },
      { name: '--masters', value: mastersText([here, ...others]), source },
    ],
  };
}
