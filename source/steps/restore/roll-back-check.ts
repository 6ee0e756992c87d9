import { manifestFault } from '../../cluster/record/manifest-edits';
import { recordOf } from '../../cluster/record/record';
import { check, fatal, ok, refusing, type Check } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { fitOf } from './fit';
import { laterNodes } from './later-nodes';
import type { RollBackRequest } from './request';
import { examineRollBack } from './roll-back';

/** What the operator has agreed to with flags. */
export interface Consent {
  readonly yes: boolean;
  readonly planOnly?: true | undefined;
  readonly acceptDataLoss?: true | undefined;
}

/** Whether a run would lose data, and neither a flag nor an answer confirms that. */
export function lacksConsent({ yes, planOnly, acceptDataLoss }: Consent): boolean {
  return yes && planOnly !== true && acceptDataLoss !== true;
}

/**
 * Shows the effect on the quorum. Refuses a snapshot that does not fit the cluster, and a loss without consent.
 * `requestOf` may find no snapshot, if another check says why.
 */
export function rollBackCheck(
  consent: Consent,
  requestOf: (host: HostReader) => RollBackRequest | undefined | Promise<RollBackRequest | undefined>,
): Check {
  return check('roll-back', "etcd's data", async host => {
    const request = await requestOf(host);
    if (request === undefined) return [];
    const edit = await manifestFault(host);
    if (edit !== undefined) return fatal(edit.message, edit.fix);
    const state = await examineRollBack(host, await recordOf(host), request);
    if ('refusal' in state) return refusing(state.refusal);
    const { record, source, stopped } = state;
    const { snapshotPath } = request;
    const loss = `etcd goes back to ${snapshotPath}. ${source.loss}`;
    return [
      stopped ? [] : [await fitOf(host, record, snapshotPath), await laterNodes(host, record, source)],
      state.notes.map(ok),
      lacksConsent(consent) ? fatal(loss, 'If that is intended, add --accept-data-loss.') : [],
    ];
  });
}
