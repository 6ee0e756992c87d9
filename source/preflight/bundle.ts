import { check, fatal, ok } from '../engine/check';
import { BUNDLE } from '../hosts/paths';

/** For hosts that are reached over ssh, when the images come from the bundle that each host serves to itself. */
export const bundle = check('bundle', 'Bundle', async host =>
  (await host.stat(`${BUNDLE}/index.json`)) === undefined
    ? fatal(
        'no bundle is unpacked on this host, so it cannot pull images',
        'Copy the bundle to it, and run there: `kube-el7-install bundle unpack FILE`',
      )
    : ok('its images are on this host'),
);
