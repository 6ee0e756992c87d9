import type { Arguments } from '../../installer';

export interface UndoRequest {
  /** For an unfinished upgrade: etcd's data goes back to the snapshot from before it, too. */
  readonly withData: boolean;
  /** Present if the changes on other hosts are reverted over ssh. */
  readonly ssh?: Arguments['ssh'];
}
