import type { HostReader } from '../../../source/engine/host';
import { planRevert } from '../../../source/steps/upgrade/revert';
import { examineRevert } from '../../../source/steps/upgrade/revert-state';

/** The plan that reverts the unfinished upgrade on a host, without undo's own last steps. */
export async function revertWork(host: HostReader, withData = false) {
  return planRevert(await examineRevert(host, withData), () => []);
}
