import type { Arguments, Recipe } from '../../installer';
import { rebuildRecipe } from './rebuild';
import { rollBackRecipe } from './roll-back';

const meant = ({ rollBackData }: Arguments) => (rollBackData === true ? rollBackRecipe : rebuildRecipe);

/** The two restores that are not readd-member's: of a cluster that has its quorum, and of one that has lost all masters. */
export const restoreRecipe: Recipe = {
  command: 'snapshot restore',
  settings: (host, args, inputs) => meant(args).settings(host, args, inputs),
  checks: (settings, others, args) => meant(args).checks(settings, others, args),
  work: (settings, host, args) => meant(args).work(settings, host, args),
};
