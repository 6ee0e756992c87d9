import { check, fatal, ok, warning } from '../engine/check';
import { readText } from '../hosts/ask';
import { readSwapAreas } from '../steps/node/swap';

/** Swap will be turned off; that is fatal only if the memory is too small for the swapped data. */
export const swap = check('swap', 'Swap', async host => {
  const areas = await readSwapAreas(host);
  if (areas.length === 0) return ok('no swap');
  const used = areas.map(area => area.usedKiB).reduce((a, b) => a + b, 0);
  const what = `swap is on: ${areas.map(area => `${area.path}, ${mebibytes(area.sizeKiB)}`).join('; ')}`;
  const [, available] = /^MemAvailable:\s+(\d+) kB$/m.exec(await readText(host, '/proc/meminfo')) ?? [];
  if (available !== undefined && used > Number(available)) {
    return fatal(
      `${what}; ${mebibytes(used)} are in use, but only ${mebibytes(Number(available))} of memory are free`,
      'Stop programs that use memory, or add memory, so that swap can be turned off.',
    );
  }
  return warning(
    `${what}; it will be turned off, now and in /etc/fstab, because the kubelet does not start with swap`,
    'No action is needed if the host does not need swap. Otherwise, use another host.',
  );
});

function mebibytes(kib: number): string {
  return `${Math.round(kib / 1024)} MiB`;
}
