import type { Arguments } from '../../installer';

export interface UpgradeRequest {
  /** As given. Without it: the bundle's version, or the newest patch release in the yum repositories. */
  readonly version?: string | undefined;
  /** Whether the public sources of packages are used. */
  readonly external: boolean;
  /** Present if the other nodes' kubelets are upgraded over ssh. */
  readonly ssh?: Arguments['ssh'];
  /** As given: how many workers may be drained and upgraded at a time. */
  readonly maxUnavailable?: string | undefined;
}
