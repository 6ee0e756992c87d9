import { undoCheck } from '../../../source/commands/undo/check';
import type { HostReader } from '../../../source/engine/host';
import { dockerRuntime } from '../../../source/runtime/docker';
import type { Consent } from '../../../source/steps/restore/roll-back-check';

/** undo's check on a host with docker. `others` are reached over ssh. */
export function undoCheckWith(
  consent: Consent = { yes: false },
  others: ReadonlyMap<string, HostReader> = new Map(),
) {
  return undoCheck([...others.keys()], dockerRuntime, { consent, withData: false }, others);
}
