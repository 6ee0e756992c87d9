import type { Recipe } from '../../installer';
import { INSTALL } from './declaration';

const load = async (): Promise<Recipe> => (await import('./recipe')).installRecipe;

/** Loads the installation's checks and steps at their first use: the first screen and errors in the settings do not wait for them. */
export const lazyInstallRecipe: Recipe = {
  ...INSTALL,
  checks: async (...all) => (await load()).checks(...all),
  work: async (...all) => (await load()).work(...all),
};
