/** The operator's choices for the repair of etcd. */
export interface ReaddRequest {
  /** The masters to repair; all if none is named. */
  readonly masters?: readonly string[] | undefined;
  /** What a lost quorum is restored from: the path of a snapshot, or "member" for this host's own data. */
  readonly source?: string | undefined;
  readonly acceptDataLoss?: boolean | undefined;
  readonly giveUpRestore?: boolean | undefined;
  readonly yes?: boolean | undefined;
  readonly planOnly?: boolean | undefined;
}
