import { ok, type Check } from '../engine/check';
import { BUNDLE_INDEX } from '../hosts/paths';

/** For a host that is reached over ssh: a check that needs the bundle is left out until the run has copied it there. */
export function onceBundled(check: Check): Check {
  return {
    ...check,
    run: async host =>
      (await host.stat(BUNDLE_INDEX)) === undefined ? [ok('they come with the bundle')] : check.run(host),
  };
}
