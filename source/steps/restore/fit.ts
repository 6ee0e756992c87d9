import { storesFiles, type Cluster } from '../../cluster/cluster';
import { manifestVersion } from '../../cluster/record/control-plane-version';
import { unstoredFlags } from '../../cluster/record/manifest-edits';
import { readRecord } from '../../cluster/record/record';
import { storedText, type StoredMaster } from '../../cluster/record/stored';
import { orOk, fatal, notChecked, warning, type Findings } from '../../engine/check';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { readText } from '../../hosts/ask';
import { CLUSTER_CA, ETCD_CA } from '../../hosts/paths';
import { mastersText } from '../../inputs/master';
import { APISERVER_KEY } from '../../kubernetes/masters/files';
import { filesOf, withFiles, type LostFile } from './lost-files';
import { CHECK_AGAIN, type Unusable } from '../../snapshots/damage';
import { decryptionOf, encryptionConfigOf } from '../../snapshots/encryption';
import { ageOf } from '../../snapshots/snapshot-age';
import { masterNamed, mastersIn } from '../../snapshots/snapshot-masters';

const LATER = 'Choose a later snapshot: `kube-el7-install snapshot list` shows those on this host.';

/**
 * Whether etcd opens a snapshot, and whether a running cluster can roll back to it. The masters' stored files roll back too,
 * except keys and certificates, so a snapshot with other masters or versions would break the cluster.
 */
export async function fitOf(host: HostReader, record: Cluster, snapshotPath: string): Promise<Findings> {
  const { settings, here } = record;
  const otherVersion = (version: string): string =>
    `the snapshot has Kubernetes ${version}, but the cluster has ${settings.kubeVersion}`;
  const unopened = ({ unusable, untested }: Unusable): Findings =>
    untested === true
      ? notChecked(snapshotPath, unusable, CHECK_AGAIN, 'fatal')
      : fatal(`${snapshotPath} cannot be used: ${unusable}`, LATER);
  // A single master stores no files, and encrypted ones cannot be read.
  if (!storesFiles(record) || settings.hardened || (await encryptionConfigOf(host)) !== undefined) {
    const keys = await decryptionOf(host, record, snapshotPath);
    if ('unusable' in keys) return unopened(keys);
    const { missing } = keys;
    if (missing !== undefined)
      return fatal(`the snapshot ${missing}`, `${LATER} Or add that key to the end of \`keys\` again.`);
    const age = await ageOf(host, record, snapshotPath);
    if ('unusable' in age) return unopened(age);
    const { version } = age;
    if (version !== undefined && version !== settings.kubeVersion) return fatal(otherVersion(version), LATER);
    return warning(
      `etcd opens the snapshot, but its ${version === undefined ? 'version of Kubernetes, ' : ''}masters and CAs cannot be compared with the present ones`,
      'Do not go back to before a completed upgrade, `masters add`, `masters remove` or `certs rotate-ca`.',
    );
  }
  const stored = await mastersIn(host, settings, snapshotPath);
  if ('unusable' in stored) return unopened(stored);
  const own = masterNamed(stored, here.hostname);
  const files = own === undefined ? [] : filesOf(own);
  const then = own && (await readRecord(withFiles(host, files)));
  if (then === undefined) return fatal(`${here.hostname} is not a master in the snapshot`, LATER);
  const certificates = await changedCertificates(host, files);
  // A snapshot that has no record of its own gives this host's, but its Secrets have the masters' addresses.
  const masters = then.masters.map(one => masterNamed(stored, one.hostname) ?? one);
  const [saved, present] = [mastersText(masters), mastersText(record.masters)];
  const differences = [
    // During an upgrade, the record still has the version before.
    [...new Set([then.settings.kubeVersion, ...stored.flatMap(versionOf)])]
      .filter(version => version !== settings.kubeVersion)
      .map(otherVersion),
    saved === present ? [] : [`the snapshot has the masters ${saved}, but the cluster has ${present}`],
    [CLUSTER_CA, ETCD_CA].some(({ certPath }) => certificates.includes(certPath))
      ? ['the snapshot has different CAs than the cluster']
      : [],
  ].flat();
  if (differences.length > 0) return differences.map(message => fatal(message, LATER));
  const flags = own === undefined ? [] : await unstoredFlags(host, here, own);
  const renewed = warning(
    'certificates were renewed after the snapshot: the other masters get the earlier ones back, unless those expire soon',
    'If they must not be used any more, run `kube-el7-install certs renew --all` afterwards.',
  );
  const edited = warning(
    `the manifests in the snapshot differ from those here in ${listed(flags)}, and the masters may get them back`,
    'Save the manifests now. Afterwards, check these flags on each master.',
  );
  return orOk(
    [certificates.length === 0 ? [] : renewed, flags.length === 0 ? [] : edited],
    'the snapshot has the present version, masters and certificates',
  );
}

function versionOf({ values }: StoredMaster): readonly string[] {
  const version = manifestVersion(storedText({ values }, APISERVER_KEY));
  return version === undefined ? [] : [version.replace(/^v/, '')];
}

/** The paths of the stored certificates that differ from those on this host. */
async function changedCertificates(host: HostReader, files: readonly LostFile[]): Promise<readonly string[]> {
  const certificates = files.filter(({ text }) => text.startsWith('-----BEGIN CERTIFICATE'));
  const present = await Promise.all(certificates.map(({ path }) => readText(host, path)));
  return certificates.filter(({ text }, at) => text !== present[at]).map(({ path }) => path);
}
