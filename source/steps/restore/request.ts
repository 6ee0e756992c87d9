import type { RestoreSource } from '../../cluster/diagnosis';
import type { LostFile } from './lost-files';

/** A restore of etcd, for one of three reasons. The caller has the operator's consent to the loss of data. */
export type RestoreRequest = QuorumLostRequest | RollBackRequest | NewHostRequest;

/** The cluster has lost its quorum for good, and this master is left. */
export interface QuorumLostRequest {
  readonly kind: 'quorum-lost';
  /** A snapshot, or the data of this host's member. */
  readonly source: RestoreSource;
  /** Why the cluster is restored, for the plan. */
  readonly summary: string;
  readonly replacement?: Replacement | undefined;
}

/** The cluster has its quorum, and goes back to a snapshot. */
export interface RollBackRequest {
  readonly kind: 'roll-back';
  readonly snapshotPath: string;
  /** With `undo`: the version of the upgrade that the same run reverts first. */
  readonly reverted?: string;
}

/** All masters are lost, and this host becomes one of them. */
export interface NewHostRequest {
  readonly kind: 'new-host';
  readonly snapshotPath: string;
  /** That master's files, from the snapshot. */
  readonly files: readonly LostFile[];
  readonly replacement: Replacement;
}

/** A host that replaces a lost master, and so has none of its timers. */
export interface Replacement {
  /** Whether it is to renew certificates automatically. The other masters get the program for that from it. */
  readonly renews: boolean;
}
