import { fatal, warning, type Finding } from '../engine/check';
import type { HostReader } from '../engine/host';
import { runtimeOfNode } from '../inputs/container-runtime';
import type { RuntimeName } from '../inputs/settings';

/** The level of a fault in a runtime's configuration. A node that already runs its pods this way is not kept from a repair. */
export async function fatalUnlessNode(
  host: HostReader,
  runtime: RuntimeName,
): Promise<(message: string, fix: string) => Finding> {
  return (await runtimeOfNode(host)) === runtime ? warning : fatal;
}
