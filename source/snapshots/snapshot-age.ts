import { storesFiles, type Cluster } from '../cluster/cluster';
import { manifestVersion } from '../cluster/record/control-plane-version';
import { trustsSigner } from '../cluster/certificates/current-keys';
import type { HostReader } from '../engine/host';
import { readText } from '../hosts/ask';
import { APISERVER_MANIFEST, CLUSTER_CA } from '../hosts/paths';
import { parseCertificate } from '../pki/parse';
import { targetFault } from '../versions/skew';
import { compareVersions } from '../versions/table';
import { unfinishedAttempt } from './attempt';
import type { Unusable } from './damage';
import { valuesIn } from './opened';

/** Every cluster has its version and its CA in ConfigMaps, which are not encrypted. */
const MAPS = '/registry/configmaps/kube-';
/** Enough for those two; tiller's releases are much larger. */
const BYTES = 12_000;

/** The Kubernetes version, such as 1.20.2, and the CAs in PEM that a snapshot has; or why etcd cannot open it. */
export async function ageOf(
  host: HostReader,
  record: Cluster,
  snapshotPath: string,
): Promise<{ readonly version: string | undefined; readonly cas: string } | Unusable> {
  const maps = await valuesIn(host, record, snapshotPath, MAPS, BYTES);
  if ('unusable' in maps) return maps;
  const text = (name: string): string => maps.get(`${MAPS}${name}`)?.toString('utf8') ?? '';
  // The values are ConfigMaps in protobuf, which may be cut off at BYTES. So they are searched, not parsed as YAML.
  const [, version] = /^kubernetesVersion: *["']?(\S+)/m.exec(text('system/kubeadm-config')) ?? [];
  const [, cas = ''] = /certificate-authority-data: *["']?([\w+/=]*)/.exec(text('public/cluster-info')) ?? [];
  return { version: withoutSuffix(version), cas: Buffer.from(cas, 'base64').toString('utf8') };
}

function withoutSuffix(version = ''): string | undefined {
  return /\d+\.\d+\.\d+/.exec(version)?.[0];
}

/** What the operator must know if an upgrade or a replacement of the CAs lies between a snapshot and this host's files. */
export async function ageNotes(
  host: HostReader,
  record: Cluster,
  snapshotPath: string,
): Promise<readonly string[]> {
  const unfinished = await unfinishedAttempt(host);
  if (unfinished?.source === snapshotPath) return unfinished.ageNotes ?? [];
  const age = await ageOf(host, record, snapshotPath);
  if ('unusable' in age)
    return [`The snapshot's version and CA were not compared with this host's: ${age.unusable}.`];
  const { version: saved, cas } = age;
  const own =
    withoutSuffix(manifestVersion(await readText(host, APISERVER_MANIFEST))) ?? record.settings.kubeVersion;
  return [
    ...(saved === undefined || saved === own ? [] : [versionNote(record, saved, own)]),
    ...caNotes(cas, await readText(host, CLUSTER_CA.certPath)),
  ];
}

const LATER_FILES = 'If the files are copies from a backup, use later ones';

function versionNote(record: Cluster, saved: string, own: string): string {
  const from = `The snapshot is from Kubernetes ${saved}`;
  if (compareVersions(saved, own) > 0)
    return `${from}, but this host's files start ${own}, which may not be able to read its objects. ${LATER_FILES}.`;
  const stores = storesFiles(record);
  const what = `kube-proxy, CoreDNS, flannel${stores ? ", kubeadm's configuration and the masters' stored files" : " and kubeadm's configuration"}`;
  const next =
    targetFault(own, [saved, own], [], []) === undefined
      ? `Afterwards, run \`kube-el7-install upgrade ${own}\`${stores ? ', before you replace a master' : ''}.`
      : `An upgrade cannot bring them to ${own} in one step${stores ? ', so no master can be replaced' : ''}: choose a later snapshot if there is one.`;
  return `${from}. The control plane here keeps ${own}, but ${what} go back. ${next}`;
}

function caNotes(saved: string, own: string): readonly string[] {
  const [then, now] = [saved, own].map(pem => Date.parse(parseCertificate(pem)?.validFrom ?? ''));
  if (!then || !now || (trustsSigner(saved, own) && trustsSigner(own, saved))) return [];
  return [
    then > now
      ? `This host's files have an earlier CA than the snapshot. The restore makes it the cluster's CA, and nodes that have only the later one cannot connect. ${LATER_FILES}.`
      : 'The snapshot has an earlier CA than this host, which keeps its own. Pods may start with the earlier one, until kube-controller-manager has replaced it in their tokens and in kube-root-ca.crt. Afterwards, restart all pods that use the API, including kube-proxy, flannel and CoreDNS.',
  ];
}
