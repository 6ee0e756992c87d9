import type { Declaration } from '../../installer';

/** In a file of its own, because the first screen needs it before the recipe is loaded. */
export const INSTALL = {
  command: 'install',
  runsOn: ['blank', 'incomplete', 'master'],
  changes: 'cluster',
  destroys: 'nothing',
} as const satisfies Declaration;
