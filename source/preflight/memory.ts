import { check, fatal, ok, warning, type Check, type Purpose } from '../engine/check';
import { readText } from '../hosts/ask';

/** kubeadm's Mem, in its megabytes (1024 × 1024). */
const MINIMUM_MB = 1700;

/** The memory, counted like kubeadm does, but without huge pages, which only programs such as databases can use. */
export function memory(purpose: Purpose): Check {
  return check('memory', 'Memory', async host => {
    const text = await readText(host, '/proc/meminfo');
    const read = (name: string): number =>
      Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(text)?.[1] ?? 0);
    const huge = read('HugePages_Total') * read('Hugepagesize');
    const megabytes = Math.floor((read('MemTotal') - huge) / 1024);
    const what = `${megabytes} MB of memory${huge === 0 ? '' : ' besides huge pages'}`;
    if (megabytes >= MINIMUM_MB) return ok(what);
    const message = `${what}; kubeadm requires ${MINIMUM_MB} MB on a master`;
    const fix = `Give the host 2 GB of memory or more${huge === 0 ? '' : ', or fewer huge pages (vm.nr_hugepages in /etc/sysctl.conf and /etc/sysctl.d)'}.`;
    return purpose === 'install' ? fatal(message, fix) : warning(message, `${fix} A worker can have less.`);
  });
}
