import { readRecord, type ClusterRecord } from '../../cluster/record';
import { fatal, ok, warning, type Findings } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { readText } from '../../hosts/ask';
import { CLUSTER_CA, ETCD_CA } from '../../hosts/paths';
import { masterSecret } from '../../kubernetes/master-secret';
import { filesOf, mastersIn, withFiles, type LostFile } from '../rebuild/files';
import { openedSnapshot } from '../restore/opened';

const LATER = 'Choose a later snapshot: `kube-el7-install snapshot list` shows those on this host.';

/**
 * Whether etcd opens a snapshot, and whether a running cluster can go back to it. Masters get their files from what the
 * cluster stores, so the files go back, too: with other CAs, masters or versions, that would break the cluster.
 */
export async function fitOf(host: HostReader, record: ClusterRecord, path: string): Promise<Findings> {
  const { settings, here } = record;
  // A single master stores no files, and a hardened cluster encrypts them.
  if (settings.others.length === 0 || settings.hardened) {
    const opened = await openedSnapshot(host, record, path);
    if ('unusable' in opened) return fatal(`${path} cannot be used: ${opened.unusable}`, LATER);
    return warning(
      'etcd opens the snapshot, but its version of Kubernetes, masters and keys cannot be compared with the present ones',
      'Do not go back to before a completed upgrade, `masters add`, `masters remove` or `certs rotate-ca`.',
    );
  }
  const stored = await mastersIn(host, settings, path);
  if ('unusable' in stored) return fatal(`${path} cannot be used: ${stored.unusable}`, LATER);
  const own = stored.find(({ hostname }) => masterSecret('') + hostname === masterSecret(here.hostname));
  const files = own === undefined ? [] : filesOf(own);
  const then = own && (await readRecord(withFiles(host, files)));
  if (then === undefined) return fatal(`${here.hostname} is not a master in the snapshot`, LATER);
  const certificates = await changedCertificates(host, files);
  const differences = [
    differing('Kubernetes', [then, record], one => one.settings.kubeVersion),
    differing('the masters', [then, record], ({ masters }) =>
      masters.map(({ hostname, address }) => `${hostname} (${address})`).join(', '),
    ),
    [CLUSTER_CA, ETCD_CA].some(({ certPath }) => certificates.includes(certPath))
      ? ['the snapshot has other CAs than the cluster']
      : [],
  ].flat();
  if (differences.length > 0) return differences.map(message => fatal(message, LATER));
  if (certificates.length === 0) return ok('the snapshot has the present version, masters and certificates');
  return warning(
    'certificates were renewed after the snapshot: the masters get the earlier ones back',
    'Run `kube-el7-install certs renew --all` afterwards.',
  );
}

function differing(
  what: string,
  records: readonly [then: ClusterRecord, now: ClusterRecord],
  textOf: (record: ClusterRecord) => string,
): readonly string[] {
  const [then, now] = records.map(textOf);
  return then === now ? [] : [`the snapshot has ${what} ${then}, but the cluster has ${now}`];
}

/** The paths of the stored certificates that differ from those on this host. */
async function changedCertificates(host: HostReader, files: readonly LostFile[]): Promise<readonly string[]> {
  const certificates = files.filter(({ text }) => text.startsWith('-----BEGIN CERTIFICATE'));
  const present = await Promise.all(certificates.map(({ path }) => readText(host, path)));
  return certificates.filter(({ text }, at) => text !== present[at]).map(({ path }) => path);
}
