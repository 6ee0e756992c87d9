import { check, fatal, ok, type Check } from '../engine/check';
import { runtimeOfNode } from '../inputs/container-runtime';
import type { Runtime } from '../runtime/runtime';

/** Steps over ssh use the runtime of the host that they start from. */
export function sameRuntime(runtime: Runtime): Check {
  return check('same-runtime', 'Container runtime', async host => {
    const there = await runtimeOfNode(host);
    return there === undefined || there === runtime.name
      ? ok(`it uses ${runtime.name}, or no runtime yet`)
      : fatal(
          `its node uses ${there}, but the node on this host uses ${runtime.name}`,
          'Run the same command there, without --ssh; or first give both the same runtime: `kube-el7-install runtime migrate`.',
        );
  });
}
