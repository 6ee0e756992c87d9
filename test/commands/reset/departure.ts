import { departure as departureCheck, etcdLosses } from '../../../source/commands/reset/check';
import { examineReset } from '../../../source/commands/reset/state';
import { check, type Check } from '../../../source/engine/check';
import { flattened } from '../../../source/engine/nested';
import { NO_INPUTS, loadSettings } from '../../../source/inputs/load';
import { judgeLoss } from '../../../source/run/consent';
import { given } from '../../run/ports';
import { FakeHost } from '../../support/fake-host';

/** reset's check "departure", and then what it gives up of etcd, on a site without a variables file. */
export function departure(flags: { readonly unasked: boolean; readonly acceptsLoss: boolean }): Check {
  const args = { ...given, yes: flags.unasked, ...(flags.acceptsLoss && { acceptDataLoss: true as const }) };
  return check(departureCheck.id, departureCheck.title, async host => {
    const loaded = await loadSettings({ ...NO_INPUTS, registry: 'optional' }, new FakeHost());
    if ('problems' in loaded) throw new Error(JSON.stringify(loaded.problems));
    const state = await examineReset(loaded.settings, host, { mayLoseVip: false, keepsData: true });
    return [departureCheck.findings(state), flattened(etcdLosses(state)).map(one => judgeLoss(one, args))];
  });
}
