import type { Arguments, Recipe } from '../../installer';
import { rebuildRecipe } from '../rebuild';
import { rollBackRecipe } from '.';

const meant = ({ rollBackData }: Arguments) => (rollBackData === true ? rollBackRecipe : rebuildRecipe);

/** The two restores that are not readd-member's: of a cluster that has its quorum, and of one that has lost all masters. */
export const restoreRecipe: Recipe = {
  command: 'snapshot restore',
  settings: (host, given, inputs) => meant(given).settings(host, given, inputs),
  checks: (settings, others, given) => meant(given).checks(settings, others, given),
  work: (settings, host, given) => meant(given).work(settings, host, given),
};
