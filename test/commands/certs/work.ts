import { renewRecipe } from '../../../source/commands/certs/renew/recipe';
import { rotateRecipe } from '../../../source/commands/certs/rotate/recipe';
import type { HostReader } from '../../../source/engine/host';
import type { Arguments } from '../../../source/installer';

/** Both commands read their settings from the cluster's record. */
const NO_SETTINGS = undefined as never;

export const renewalWork = (host: HostReader, args: Arguments) => renewRecipe.work(NO_SETTINGS, host, args);
export const rotationWork = (host: HostReader, args: Arguments) => rotateRecipe.work(NO_SETTINGS, host, args);
