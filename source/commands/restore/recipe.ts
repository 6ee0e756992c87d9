import type { Arguments, Recipe } from '../../installer';
import { rebuildRecipe } from './rebuild';
import { recordedSettings } from '../../cluster/record/record';
import { otherRun } from '../../preflight/other-run';
import { noRotation } from '../../preflight/rotation';
import { rollBackCheck, rollBackWork } from '../../steps/restore/roll-back';

/** `snapshot restore --roll-back-data`: takes a cluster that has its quorum back to a snapshot. */
export const rollBackRecipe: Recipe & Required<Pick<Recipe, 'settings'>> = {
  command: 'snapshot restore',
  settings: recordedSettings,
  checks: (_, __, args) => [otherRun, noRotation, rollBackCheck(args, () => ({ path: args.snapshot ?? '' }))],
  work: (_, host, args) => rollBackWork(host, { path: args.snapshot ?? '' }),
};

const meant = ({ rollBackData }: Arguments) => (rollBackData === true ? rollBackRecipe : rebuildRecipe);

/** The two restores that are not readd-member's: of a cluster that has its quorum, and of one that has lost all masters. */
export const restoreRecipe: Recipe = {
  command: 'snapshot restore',
  settings: (host, args, inputs) => meant(args).settings(host, args, inputs),
  checks: (settings, others, args) => meant(args).checks(settings, others, args),
  work: (settings, host, args) => meant(args).work(settings, host, args),
};
