import { type Undoing, nextToUndo, readUndoRuns, type UndoRun } from '../../changes/undo/read';
import type { Cluster } from '../../cluster/cluster';
import { readMembership, type Membership } from '../../cluster/etcd/membership';
import { readCluster } from '../../cluster/record/read-cluster';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import type { Settings } from '../../inputs/settings';
import { runtimeOf } from '../../runtime';
import { findKeptData, type KeptData } from '../../steps/teardown/kept';
import { LARGE } from '../../changes/undo/look';
import { examineRevert, type RevertState } from '../../steps/upgrade/revert-state';
import { NO_UPGRADE, refusal } from './refusals';
import type { UndoRequest } from './request';
import { reachedBy } from './settings';
import type { Loaded } from './steps/revert';
import { runsFromCopy } from '../../steps/renewal/kept-program';
import { ownWorkloads } from '../../cluster/workloads/leaving';
import type { Workloads } from '../../cluster/workloads/read';

/** All that the plan of an undo depends on. */
export type UndoState =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'refused'; readonly refused: FailureReport }
  | UpgradeToRevert
  | RunsToRevert;

interface UpgradeToRevert {
  readonly kind: 'upgrade';
  readonly revert: RevertState;
  /** The runs of `upgrade` that are not reverted yet, the latest first. */
  readonly upgrades: readonly UndoRun[];
}

/** Runs that are reverted change by change. */
export interface RunsToRevert {
  readonly kind: 'runs';
  readonly settings: Settings;
  readonly undoing: Undoing;
  /** The other hosts that can be changed from here. */
  readonly reached: readonly string[];
  /** What is reverted on this host and on those, with its saved content. */
  readonly loaded: readonly Loaded[];
  readonly cluster?: CreatedCluster | undefined;
  /** The cluster whose renewal is reverted. */
  readonly renewed?: Cluster | undefined;
  /** Those of this host, if its cluster is deleted. */
  readonly workloads?: Workloads | undefined;
}

/** A cluster that a run created on this host. */
interface CreatedCluster {
  readonly membership: Membership;
  readonly keptData: KeptData;
}

export async function examineUndo(
  settings: Settings,
  host: HostReader,
  { withData }: UndoRequest,
): Promise<UndoState> {
  const runs = await readUndoRuns(host);
  const undoing = nextToUndo(runs);
  if (undoing === undefined) return { kind: 'nothing' };
  if (isUpgrade(undoing)) {
    const upgrades = runs.filter(({ command, undone }) => command === 'upgrade' && !undone);
    return { kind: 'upgrade', upgrades, revert: await examineRevert(host, withData) };
  }
  const found = withData ? NO_UPGRADE : refusal(undoing, runtimeOf(settings));
  if (found !== undefined) {
    const message = `Nothing is reverted: ${found.message}.`;
    return { kind: 'refused', refused: { code: 'undo-refused', message, hint: found.fix ?? '' } };
  }
  const cluster = undoing.cluster ? await readCreatedCluster(host, undoing) : undefined;
  const reached = reachedBy(settings);
  return {
    kind: 'runs',
    settings,
    undoing,
    reached,
    cluster,
    renewed: undoing.runs[0]?.renewal && (await readCluster(host)),
    workloads: cluster && (await ownWorkloads(host, cluster.membership, cluster.keptData)),
    loaded: await loadTargets(host, undoing, reached),
  };
}

/** Whether the latest run upgraded the cluster. An upgrade is reverted from its own backup, not from the undo record. */
export function isUpgrade({ runs }: Undoing): boolean {
  return runs[0]?.command === 'upgrade';
}

export async function readCreatedCluster(host: HostReader, undoing: Undoing): Promise<CreatedCluster> {
  const membership = await readMembership(host);
  const options = { now: new Date(), isKept: true, membership };
  return { membership, keptData: await findKeptData(host, undoPurpose(undoing), options) };
}

/** The purpose of the kept data when undo removes a cluster. */
export function undoPurpose({ runs }: Undoing): string {
  return `undo ${runs[0]?.run ?? ''}`;
}

export function loadTargets(
  host: HostReader,
  { targets }: Undoing,
  reached: readonly string[],
): Promise<readonly Loaded[]> {
  return Promise.all(
    targets
      .filter(
        ({ host: on, step }) =>
          (on === undefined || reached.includes(on)) && !(runsFromCopy && step === 'keep-program'),
      )
      .map(async target => {
        const bytes = target.kept === undefined ? undefined : await bytesOf(host, target.kept);
        return { target, ...(bytes === undefined ? {} : { bytes }) };
      }),
  );
}

/** A saved copy's content; undefined if it is missing, or too large for memory: then programs compare and restore it. */
async function bytesOf(host: HostReader, path: string): Promise<Buffer | undefined> {
  const size = (await host.stat(path))?.size ?? 0;
  return size > LARGE ? undefined : host.read(path);
}
