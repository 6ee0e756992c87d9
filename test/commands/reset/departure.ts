import { departure as departureCheck, type ResetFlags } from '../../../source/commands/reset/check';
import { examineReset } from '../../../source/commands/reset/state';
import { check, type Check } from '../../../source/engine/check';
import { NO_INPUTS, loadSettings } from '../../../source/inputs/load';
import { FakeHost } from '../../support/fake-host';

/** reset's check "departure" with its examination, on a site without a variables file. */
export function departure(flags: ResetFlags): Check {
  const { id, title, findings } = departureCheck(flags);
  return check(id, title, async host => {
    const loaded = await loadSettings({ ...NO_INPUTS, registry: 'optional' }, new FakeHost());
    if ('problems' in loaded) throw new Error(JSON.stringify(loaded.problems));
    return findings(await examineReset(loaded.settings, host, { ...flags, keepsData: true }));
  });
}
