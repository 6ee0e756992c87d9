import { apiAccess } from '../../cluster/access';
import { type FoundCertificate, certificatesIn, readerOf } from '../../cluster/certificates/certificates';
import { readStored, storedFor, type StoredMaster } from '../../cluster/record/stored';
import type { HostReader } from '../../engine/host';
import { readText } from '../../hosts/ask';
import { CONTROL_PLANE_MANIFESTS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { masterFilesOf, type MasterFile } from '../../kubernetes/masters/files';
import { pastMarkIn } from '../../kubernetes/masters/renewal-mark';
import { type Renewal, isDue } from './due';

/** A certificate that the cluster stores for a master, and its counterpart on this host. */
interface ComparedCertificate {
  readonly kept: FoundCertificate;
  readonly file: MasterFile;
  readonly local: FoundCertificate | undefined;
  /** The certificate on this host was issued after the stored one. */
  readonly newer: boolean;
}

/** A stored manifest of the control plane, and the text of its counterpart at `source` on this host. */
interface ComparedManifest {
  readonly path: string;
  readonly kept: string;
  readonly source: string;
  readonly local: string;
}

/** What the cluster stores for one master, compared with this host. */
export interface ComparedMaster {
  readonly stored: StoredMaster;
  /** The stored certificates that must be replaced. */
  readonly due: readonly ComparedCertificate[];
  readonly manifests: readonly ComparedManifest[];
  /** The master's certificates after the replacement. */
  readonly after: readonly FoundCertificate[];
}

/**
 * Compares a master's stored files with this host's; undefined if the cluster stores none.
 * `patient` waits for an apiserver that is starting, and throws if it does not answer.
 */
export async function compareStored(
  host: HostReader,
  renewal: Renewal,
  master: Master,
  patient = true,
): Promise<ComparedMaster | undefined> {
  const { settings, here, choice } = renewal;
  const stored = await (patient ? storedFor : readStored)(host, apiAccess(here), master.hostname);
  if (stored === undefined || stored.files.length === 0) return undefined;
  const all = allMasters(settings, here);
  const index = all.findIndex(({ hostname }) => hostname === master.hostname);
  const files = new Map(masterFilesOf(settings, all, index, 'end').map(file => [file.path, file]));
  const now = new Date();
  const readLocal = async (path: string): Promise<Buffer | undefined> => {
    const source = files.get(path)?.source;
    return source === undefined ? undefined : host.read(source);
  };
  const read = readerOf(stored);
  const [kept, local] = await Promise.all([
    // During a CA rotation, this host's CAs are newer than the stored ones.
    certificatesIn(read, now, async path => (await host.read(path)) ?? read(path)),
    certificatesIn(readLocal, now),
  ]);
  const compared = kept.flatMap((one): readonly ComparedCertificate[] => {
    const file = files.get(one.place.path);
    const isCa = one.place.ca === undefined;
    if (file === undefined || !one.ours || (isCa && choice.rotation === undefined)) return [];
    const here = local.find(({ place }) => place.path === one.place.path);
    if (here === undefined) return [{ kept: one, file, local: here, newer: false }];
    const newer = isCa
      ? here.fingerprint !== one.fingerprint
      : isNewer(here, one) && (choice.rotation === undefined || !here.outdated);
    return [{ kept: one, file, local: here, newer }];
  });
  // Another master may have renewed its own certificates, so a newer shared one here is no reason to restart it.
  // It cannot renew a CA or a copy.
  const follows = ({ ca, form }: FoundCertificate['place']): boolean =>
    index === 0 || ca === undefined || form === 'copy';
  const due = compared.filter(one => isDue(one.kept, choice) || (one.newer && follows(one.kept.place)));
  // Another master's manifests are written here only for a restart. Otherwise they are left from an earlier one, and may have an older version.
  const isLocalCurrent = index === 0 || needsRestart({ due });
  const manifests = CONTROL_PLANE_MANIFESTS.map(async path => {
    const source = files.get(path)?.source ?? path;
    const text = (await read(path))?.toString('utf8') ?? '';
    return { path, source, kept: text, local: isLocalCurrent ? await readText(host, source) : '' };
  });
  return {
    stored,
    due,
    after: kept.map(one => due.find(other => other.kept === one)?.local ?? one),
    manifests: await Promise.all(manifests),
  };
}

/** Nothing that runs on a master reads its copy of tiller's certificate. */
export function needsRestart({ due }: Pick<ComparedMaster, 'due'>): boolean {
  return due.some(({ kept }) => kept.place.form !== 'copy');
}

/** Compares two certificates for the same subject. With another validity period, the newer one may end or start earlier. */
function isNewer(one: FoundCertificate, other: FoundCertificate): boolean {
  if (one.status === 'not-valid-yet') return false;
  if (other.status === 'not-valid-yet') return one.ours;
  return (
    one.ours &&
    one.fingerprint !== other.fingerprint &&
    (one.facts.expires > other.facts.expires || one.facts.notBefore > other.facts.notBefore)
  );
}

/** The mark that restarts a master's pods. Reuses this host's mark if it is newer, so that all masters' manifests match. */
export function markFor({ manifests }: ComparedMaster, own: string, { mark }: Renewal): string {
  const before = pastMarkIn(manifests[0]?.kept ?? '');
  const here = pastMarkIn(own);
  return here > before ? here : mark;
}
