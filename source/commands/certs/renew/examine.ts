import { damageRefusal } from '../../../cluster/certificates/lost';
import { type Cluster, kindOf, storesFiles } from '../../../cluster/cluster';
import type { DueRenewal } from './state';
import type { FailureReport } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import type { Arguments } from '../../../installer';
import type { Renewal } from '../../../steps/renewal/due';
import type { Reach } from '../../../steps/renewal/workers';
import { findUnsealed } from '../../../steps/stored-files/sealing';
import { examineInPlace } from './examine-in-place';
import { examineStored } from './examine-stored';
import { hostKeyRefusal } from './host-keys';
import { usesNamed } from './names';
import { workerNotes } from './notes';
import { leftUndone } from './unfinished';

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
  | { readonly kind: 'up-to-date'; readonly own: Renewal; readonly notes: readonly string[] }
  | { readonly kind: 'timer'; readonly record: Cluster; readonly isOn: boolean }
  | ({ readonly kind: 'due' } & DueRenewal);

const EXAMINATIONS = { stored: examineStored, 'in-place': examineInPlace } as const;

export async function examineRenewal(
  host: HostReader,
  record: Cluster,
  { all, certificates, timer }: RenewRequest,
  reach?: Reach,
): Promise<RenewState> {
  if (timer !== undefined) return { kind: 'timer', record, isOn: timer };
  const refused = await damageRefusal(host, record, { renewsKubelet: true });
  if (refused !== undefined) return { kind: 'refused', refused };
  const selection = { all, ...(certificates && usesNamed(certificates)) };
  const due = await EXAMINATIONS[kindOf(record).delivery](host, record, selection, reach);
  const unknownKeys = due.ssh && (await hostKeyRefusal(host, record, due.ssh));
  if (due.ssh && unknownKeys) return { kind: 'due', ...due, ssh: { ...due.ssh, refused: unknownKeys } };
  const isUnsealed = async (): Promise<boolean> =>
    storesFiles(record) && (await findUnsealed(host, record.here, record.masters)) !== undefined;
  return due.inTurn.length > 0 || reach !== undefined || (await isUnsealed())
    ? { kind: 'due', ...due }
    : upToDate(host, due.own, due.notes);
}

async function upToDate(host: HostReader, renewal: Renewal, notes: readonly string[]): Promise<RenewState> {
  const refused = await leftUndone(host, renewal);
  if (refused !== undefined) return { kind: 'refused', refused };
  return {
    kind: 'up-to-date',
    own: renewal,
    notes: [
      'No certificate expires soon. To renew them anyway, use --all.',
      ...notes,
      ...(await workerNotes(host, renewal)),
    ],
  };
}
