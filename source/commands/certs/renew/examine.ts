import { certificatesOn, NOT_VALID_YET } from '../../../cluster/certificates/certificates';
import { storesFiles, type ClusterRecord } from '../../../cluster/record/record';
import type { FailureReport } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import type { Arguments } from '../../../installer';
import type { Renewal } from '../../../steps/renewal/due';
import { isTillerOverdue } from '../../../steps/renewal/tiller';
import type { Reach } from '../../../steps/renewal/workers';
import { examineKubeadms, type KubeadmRenewal } from '../kubeadm/renewal';
import { readRenewal } from '../renewal';
import { examineOverSsh, type SshState } from './examine-ssh';
import { usesNamed } from './names';
import { otherMasterNotes, workerNotes } from './notes';
import { compareStored } from '../../../steps/renewal/stored-master';
import { whySkipped } from '../../../steps/renewal/reachable';

export interface RenewRequest {
  /** Also renews the certificates that do not expire soon. */
  readonly all: boolean;
  /** Renews only these, by the names that `certs` lists. */
  readonly certificates: readonly string[] | undefined;
  readonly ssh?: Arguments['ssh'];
  /** Starts or removes the timer instead. */
  readonly timer?: boolean | undefined;
}

export type RenewState =
  | { readonly kind: 'refused'; readonly refused: FailureReport }
  | { readonly kind: 'up-to-date'; readonly notes: readonly string[] }
  | { readonly kind: 'timer'; readonly record: ClusterRecord; readonly isOn: boolean }
  | ({ readonly kind: 'kubeadm' } & KubeadmRenewal)
  | {
      readonly kind: 'due';
      readonly renewal: Renewal;
      /** This master takes over tiller's certificate from a master that is gone. */
      readonly takesTiller: boolean;
      readonly notes: readonly string[];
    }
  | {
      readonly kind: 'over-ssh';
      readonly ssh: SshState;
      /** Without ssh, there would be a run, too. */
      readonly isDue: boolean;
      readonly takesTiller: boolean;
    };

/** Finds out whether a certificate is due: on this host, or in the stored files of a master that can be reached. */
export async function examineRenewal(
  host: HostReader,
  record: ClusterRecord,
  { all, certificates, timer }: RenewRequest,
  reach?: Reach,
): Promise<RenewState> {
  if (timer !== undefined) return { kind: 'timer', record, isOn: timer };
  const selection = { all, ...(certificates && usesNamed(certificates)) };
  if (record.kubeadm) {
    const found = await examineKubeadms(host, record, selection, reach);
    if (found.due.length > 0 || reach !== undefined) return { kind: 'kubeadm', ...found };
    return upToDate(host, found.own, found.notes);
  }
  const includesTiller = certificates?.includes('tiller') ?? true;
  const takesTiller = includesTiller && (await isTillerOverdue(host, record.here, new Date()));
  const settings = { ...record.settings, tiller: record.settings.tiller || takesTiller };
  const { renewal, started, due } = await readRenewal(host, { ...record, settings }, selection);
  const [notes, isDueInCluster] = await Promise.all([
    reach === undefined ? otherMasterNotes(host, renewal) : [],
    hasDueStoredCertificate(host, renewal),
  ]);
  const isDue = started || renewal.onlyStores === true || due > 0 || isDueInCluster || takesTiller;
  if (reach !== undefined)
    return { kind: 'over-ssh', ssh: await examineOverSsh(host, renewal, reach), isDue, takesTiller };
  return isDue ? { kind: 'due', renewal, takesTiller, notes } : upToDate(host, renewal, notes);
}

async function upToDate(host: HostReader, renewal: Renewal, notes: readonly string[]): Promise<RenewState> {
  const early = (await certificatesOn(host, new Date())).some(({ status }) => status === 'not-valid-yet');
  return {
    kind: 'up-to-date',
    notes: [
      early ? NOT_VALID_YET : 'No certificate expires soon. To renew them anyway, use --all.',
      ...notes,
      ...(await workerNotes(host, renewal)),
    ],
  };
}

async function hasDueStoredCertificate(host: HostReader, renewal: Renewal): Promise<boolean> {
  const others = renewal.blocked ? [] : renewal.settings.others;
  const skipped = await Promise.all(others.map(one => whySkipped(host, renewal, one)));
  // A master that is down for months must not cause a run every day.
  const reached = others.filter((_, at) => skipped[at] === undefined);
  const kept = await Promise.all(
    [renewal.here, ...reached].map(one => compareStored(host, renewal, one, false)),
  );
  return storesFiles(renewal) && !renewal.blocked && kept.some(one => (one?.due.length ?? 0) > 0);
}
