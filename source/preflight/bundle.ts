import { ok, refusing, type Check } from '../engine/check';
import { BUNDLE_INDEX } from '../hosts/paths';
import { copyRefusal } from '../steps/node/bundle';

/** For a host that is reached over ssh: until the run has copied the bundle there, this only checks that the host accepts it. */
export function onceBundled(check: Check): Check {
  return {
    ...check,
    run: async host => {
      if ((await host.stat(BUNDLE_INDEX)) !== undefined) return check.run(host);
      const refusal = await copyRefusal(host);
      return [refusal === undefined ? ok('they come with the bundle') : refusing(refusal)];
    },
  };
}
