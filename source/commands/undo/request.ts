import type { Arguments } from '../../installer';
import type { Consent } from '../../steps/restore/roll-back-check';

export interface UndoRequest {
  readonly consent: Consent;
  /** For an unfinished upgrade: etcd's data goes back to the snapshot from before it, too. */
  readonly withData: boolean;
  /** Present if the changes on other hosts are reverted over ssh. */
  readonly ssh?: Arguments['ssh'];
}
