import { apiAccess, etcdRequest } from '../../cluster/access';
import {
  type FoundCertificate,
  CERTIFICATE_PLACES,
  certificatesIn,
  readerOf,
} from '../../cluster/certificates/certificates';
import { notUpgraded } from '../../cluster/record/control-plane-version';
import type { ClusterRecord } from '../../cluster/record/record';
import { readStored, storedFor, type StoredMaster } from '../../cluster/record/stored';
import type { HostReader } from '../../engine/host';
import { readText } from '../../hosts/ask';
import { ADMIN_CONF, CONTROL_PLANE_MANIFESTS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { askApi, type Node } from '../../kubernetes/api/api';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { masterFilesOf, type MasterFile } from '../../kubernetes/masters/files';
import { isReporting, masterReport } from '../../kubernetes/masters/node';
import { pastMarkIn } from '../../kubernetes/masters/renewal-mark';
import { isMadeSince } from '../../pki/holds';

/** Which certificates are renewed, and for how long. */
interface Choice {
  /** Also renews certificates that are far from expiry, unless they were issued after `since`. */
  readonly all: boolean;
  /** Renews only the certificates with these uses, whenever they expire. */
  readonly uses?: readonly string[];
  /** The paths of certificates that cannot be replaced. */
  readonly skipped?: readonly string[];
  readonly since: Date;
  /** Renews the certificates that are in the last third of their lifetime at this time. */
  readonly lateAt: Date;
  readonly minutes: number;
  /**
   * During a CA rotation, also renews certificates from an older CA, and kubeconfigs that trust other CAs.
   * `signer` is the certificate file that kube-controller-manager signs with.
   */
  readonly rotation?: { readonly signer: string };
}

/** What the steps of a renewal have in common. */
export interface Renewal extends ClusterRecord {
  readonly choice: Choice;
  /** The value that is written to manifests to restart their pods, once for each renewal. */
  readonly mark: string;
  /** Too many other masters have only expired certificates: etcd has no quorum until those are renewed. */
  readonly blocked: boolean;
}

/**
 * Once one certificate is due, also renews those that become due within another 20th of their lifetime.
 * They were issued one after the other, and this way each master restarts only once.
 */
export function withNext(choice: Choice): Choice {
  return { ...choice, lateAt: new Date(choice.lateAt.getTime() + choice.minutes * 3000) };
}

function isLate({ notBefore, expires }: FoundCertificate['facts'], at: Date): boolean {
  return 3 * (expires.getTime() - at.getTime()) < expires.getTime() - notBefore.getTime();
}

/**
 * Whether a certificate is renewed. Not if the CA next to it did not sign it: usually, an operator has put it there.
 * A kubelet renews its own certificate, so that one is due only if the kubelet has failed to do so.
 */
export function isDue(found: FoundCertificate, choice: Choice): boolean {
  const { place, facts, ours, endsWithCa, status } = found;
  if (choice.skipped?.includes(place.path) === true) return false;
  if (found.leftBehind === true) return choice.uses?.includes(place.use) ?? true;
  if (place.ca === undefined || !ours || place.form === 'copy') return false;
  if (choice.rotation !== undefined && found.outdated && place.use !== 'kubelet') return true;
  // Only on request: the clock that is wrong may be this host's.
  if (status === 'not-valid-yet') return choice.uses?.includes(place.use) ?? choice.all;
  if (endsWithCa) return false;
  if (choice.uses !== undefined) return choice.uses.includes(place.use) && !isMadeSince(facts, choice);
  if (place.form === 'kubelet') return status !== 'valid';
  // Ignores the current status: certificates that become due during the run would look as if they were skipped.
  return choice.all ? !isMadeSince(facts, choice) : isLate(facts, choice.lateAt);
}

/** A certificate that the cluster stores for a master, and its counterpart on this host. */
interface KeptCertificate {
  readonly kept: FoundCertificate;
  readonly file: MasterFile;
  readonly made: FoundCertificate | undefined;
  /** The certificate on this host was issued after the stored one. */
  readonly newer: boolean;
}

interface KeptManifest {
  readonly path: string;
  readonly kept: string;
  readonly source: string;
  readonly made: string;
}

/** What the cluster stores for one master, compared with this host. */
export interface KeptMaster {
  readonly stored: StoredMaster;
  /** The stored certificates that must be replaced. */
  readonly due: readonly KeptCertificate[];
  readonly manifests: readonly KeptManifest[];
  /** The master's certificates after the replacement. */
  readonly after: readonly FoundCertificate[];
}

/**
 * Compares a master's stored files with this host's; undefined if the cluster stores none.
 * `patient` waits for an apiserver that is starting, and throws if it does not answer.
 */
export async function keptFor(
  host: HostReader,
  renewal: Renewal,
  master: Master,
  patient = true,
): Promise<KeptMaster | undefined> {
  const { settings, here, choice } = renewal;
  const stored = await (patient ? storedFor : readStored)(host, apiAccess(here), master.hostname);
  if (stored === undefined || stored.files.length === 0) return undefined;
  const all = allMasters(settings, here);
  const index = all.findIndex(({ hostname }) => hostname === master.hostname);
  const files = new Map(masterFilesOf(settings, all, index, 'end').map(file => [file.path, file]));
  const now = new Date();
  const readMade = async (path: string): Promise<Buffer | undefined> => {
    const source = files.get(path)?.source;
    return source === undefined ? undefined : host.read(source);
  };
  const read = readerOf(stored);
  const [kept, made] = await Promise.all([
    // During a CA rotation, this host's CAs are newer than the stored ones.
    certificatesIn(read, now, async path => (await host.read(path)) ?? read(path)),
    certificatesIn(readMade, now),
  ]);
  const compared = kept.flatMap((one): readonly KeptCertificate[] => {
    const file = files.get(one.place.path);
    const isCa = one.place.ca === undefined;
    if (file === undefined || !one.ours || (isCa && choice.rotation === undefined)) return [];
    const here = made.find(({ place }) => place.path === one.place.path);
    if (here === undefined) return [{ kept: one, file, made: here, newer: false }];
    const newer = isCa
      ? here.fingerprint !== one.fingerprint
      : isNewer(here, one) && (choice.rotation === undefined || !here.outdated);
    return [{ kept: one, file, made: here, newer }];
  });
  // Another master may have renewed its own certificates, so a newer shared one here is no reason to restart it.
  // It cannot renew a CA or a copy.
  const follows = ({ ca, form }: FoundCertificate['place']): boolean =>
    index === 0 || ca === undefined || form === 'copy';
  const due = compared.filter(one => isDue(one.kept, choice) || (one.newer && follows(one.kept.place)));
  // Another master's manifests are written here only for a restart. Otherwise they are left from an earlier one, and may have an older version.
  const isMade = index === 0 || needsRestart({ due });
  const manifests = CONTROL_PLANE_MANIFESTS.map(async path => {
    const source = files.get(path)?.source ?? path;
    const text = (await read(path))?.toString('utf8') ?? '';
    return { path, source, kept: text, made: isMade ? await readText(host, source) : '' };
  });
  return {
    stored,
    due,
    after: kept.map(one => due.find(other => other.kept === one)?.made ?? one),
    manifests: await Promise.all(manifests),
  };
}

/** Nothing that runs on a master reads its copy of tiller's certificate. */
export function needsRestart({ due }: Pick<KeptMaster, 'due'>): boolean {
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
export function markFor({ manifests }: KeptMaster, own: string, { mark }: Renewal): string {
  const before = pastMarkIn(manifests[0]?.kept ?? '');
  const here = pastMarkIn(own);
  return here > before ? here : mark;
}

/**
 * Why a renewal skips another master; undefined if it does not. The DaemonSet writes no manifest that is older than
 * the running control plane, so during an upgrade a master with the old version renews its own certificates.
 */
export async function whySkipped(
  host: HostReader,
  renewal: Renewal,
  master: Master,
): Promise<string | undefined> {
  // A rotation has reached all masters at its start. If it skipped one now, etcd would restart there without the CAs.
  if (renewal.choice.rotation !== undefined) return undefined;
  const reason = await whyNotFromHere(host, renewal, master);
  if (reason !== undefined) return reason;
  const old = await notUpgraded(host, renewal);
  return old?.hostnames.includes(master.hostname) === true
    ? `it has not been upgraded to v${old.version} yet`
    : undefined;
}

/** Why a master's files cannot be changed from here, in words for an operator; undefined where they can. `api` reads its node. */
export async function whyNotFromHere(
  host: HostReader,
  { here }: Pick<Renewal, 'here'>,
  { hostname, address }: Master,
  api = host,
): Promise<string | undefined> {
  const [answer, etcd] = await Promise.all([
    askApi(api, apiAccess(here), `/api/v1/nodes/${hostname}`),
    host.request(etcdRequest(address, '/version', { port: 'clients' })),
  ]);
  if (answer.kind === 'silent') return `the apiserver on ${here.hostname} does not answer (${answer.reason})`;
  if (answer.kind === 'absent') return 'the API does not know its node';
  const node = answer.body as Node;
  const report = masterReport(node);
  if (!isReporting(node) || report === undefined) return 'its kubelet does not report';
  if ('error' in etcd) return `its etcd does not answer (${etcd.error})`;
  const renewed = [...CERTIFICATE_PLACES.map(({ path }) => path), ...CONTROL_PLANE_MANIFESTS];
  const changed = report.changed.filter(path => renewed.includes(path));
  return changed.length === 0 ? undefined : `${EDITED} (${changed.join(', ')})`;
}

const EDITED = 'files on it differ from those that the cluster stores for it';

/** What to do if edited files are the reason from `whyNotFromHere`; undefined for other reasons. */
export function editedFix(reason: string, aboutManifests = ''): string | undefined {
  if (!reason.startsWith(EDITED)) return undefined;
  if (reason.endsWith(`(${ADMIN_CONF})`))
    return `Commands such as kubectl config set-context edit that file. On that master, run \`mv ${ADMIN_CONF} /root/admin.conf.edited\`: the stored one is put back within seconds.`;
  return [
    'To keep an edit of a manifest, make it on the master where the cluster was installed, and run the installer there: it stores the edit for all masters. Then move the files away, on one master at a time: the stored ones are put back. If `kubeadm upgrade` has changed them, first run `kube-el7-install upgrade` with that version: older manifests are not put back.',
    aboutManifests,
  ]
    .join(' ')
    .trim();
}
