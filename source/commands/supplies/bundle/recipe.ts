import { HOST_ROLES } from '../../../cluster/record/role';
import { sequence } from '../../../engine/schedule';
import { hostSettings } from '../../../inputs/load';
import { root } from '../../../preflight/root';
import { recipe } from '../../../run/recipe';
import { serveImages } from '../../../steps/node/bundle';
import { isBundle, room } from './checks';
import { unpack } from './unpack';

interface UnpackRequest {
  /** An absolute path: the run is performed in another process. */
  readonly file: string;
}

/** Unpacks a bundle on this host, which then has its own registry and yum repository. The plan depends only on the request. */
export const unpackRecipe = recipe<UnpackRequest, UnpackRequest>({
  command: 'bundle unpack',
  runsOn: HOST_ROLES,
  changes: 'host',
  destroys: 'nothing',
  request: ({ words: [file = ''] = [] }) => ({ file }),
  // No settings of a cluster are needed.
  settings: async (host, { file }) => {
    const loaded = await hostSettings(host);
    const values = [{ name: 'bundle', value: file, source: 'command line' }];
    return 'problems' in loaded ? loaded : { settings: { ...loaded.settings, values } };
  },
  examine: (_, __, request) => Promise.resolve(request),
  checks: (_, { file }) => [root, isBundle(file), room(file)],
  plan: ({ file }) => ({
    stages: [{ id: 'bundle', title: 'Unpack the bundle', steps: sequence(unpack(file), serveImages()) }],
  }),
});
