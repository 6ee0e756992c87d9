import { undoCheck } from '../../../source/commands/undo/check';
import type { HostReader } from '../../../source/engine/host';
import { dockerRuntime } from '../../../source/runtime/docker';

/** undo's check on a host with docker. `others` are reached over ssh. */
export function undoCheckWith(others: ReadonlyMap<string, HostReader> = new Map()) {
  return undoCheck([...others.keys()], dockerRuntime, { withData: false }, others);
}
