import { manifestFault } from '../../cluster/record/manifest-edits';
import { recordOf } from '../../cluster/record/record';
import { check, fatal, ok, refusing, type Check } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { unwitnessed } from '../../hosts/witness';
import { fitOf } from './fit';
import { laterNodes } from './later-nodes';
import type { RollBackRequest } from './request';
import { examineRollBack } from './roll-back';

/**
 * Shows the effect on the quorum. Refuses a snapshot that does not fit the cluster.
 * `requestOf` may find no snapshot, if another check says why.
 */
export function rollBackCheck(
  requestOf: (host: HostReader) => RollBackRequest | undefined | Promise<RollBackRequest | undefined>,
): Check {
  return check('roll-back', "etcd's data", async host => {
    const request = await requestOf(host);
    if (request === undefined) return [];
    const edit = await manifestFault(host);
    if (edit !== undefined) return fatal(edit.message, edit.fix);
    const state = await examineRollBack(unwitnessed(host), await recordOf(host), request);
    if ('refusal' in state) return refusing(state.refusal);
    const { record, source, stopped } = state;
    const { snapshotPath } = request;
    return [
      stopped ? [] : [await fitOf(host, record, snapshotPath), await laterNodes(host, record, source)],
      state.notes.map(ok),
    ];
  });
}
