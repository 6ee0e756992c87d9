import { check, fatal, ok, warning, type Check, type Purpose } from '../engine/check';
import { ask } from '../hosts/ask';

/** kubeadm's NumCPU: `kubeadm init` refuses hosts with fewer. */
const MINIMUM = 2;

/** The processors that this process may use, counted like kubeadm does. */
export function cpu(purpose: Purpose): Check {
  return check('cpu', 'Processors', async host => {
    const count = Number((await ask(host, 'nproc', [])).stdout.trim());
    if (count >= MINIMUM) return ok(`${count} processors`);
    const message = `${count} processor${count === 1 ? '' : 's'}; kubeadm requires ${MINIMUM} on a master`;
    const fix = `Give the host ${MINIMUM} processors.`;
    return purpose === 'install'
      ? fatal(message, fix)
      : warning(message, `${fix} A worker does not need them.`);
  });
}
