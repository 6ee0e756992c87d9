import { check, fatal, ok, warning, type Check, type Finding } from '../../../engine/check';
import type { HostReader } from '../../../engine/host';
import { ETCD_CLUSTER_MANIFEST, ETCD_DATA, ETCD_INIT_MANIFEST } from '../../../hosts/paths';
import { ask } from '../../../hosts/ask';
import type { EtcdTimings } from '../../../inputs/settings';
import { fsyncLimitMs } from '../../../inputs/timings';
import { fileSystemOf, nearestDirectory, NETWORK } from './directory';

const WRITES = 100;

/**
 * Appends 8 KiB and waits for the disk, a hundred times, with one dd each: dd itself measures the time, from before the write to after the fdatasync.
 * The only check that writes: into a file that is deleted before its first write, and disappears when the shell closes it.
 */
const SCRIPT = `
file=$(mktemp "$1/.kube-el7-install.XXXXXXXX") || exit 1
exec 9>>"$file" || { rm -f "$file"; exit 1; }
rm -f "$file" || exit 1
for write in $(seq ${WRITES}); do
  dd if=/dev/zero bs=8192 count=1 conv=fdatasync 2>&1 >&9 || exit 1
done
`;

/** How long the disk of /var/lib/etcd needs for a synchronous write: etcd waits for it before it answers. */
export function diskLatency(timings: EtcdTimings): Check {
  return check('disk-latency', 'Disk latency', host => measure(host, fsyncLimitMs(timings)));
}

async function measure(host: HostReader, limitMs: number): Promise<Finding> {
  for (const manifest of [ETCD_INIT_MANIFEST, ETCD_CLUSTER_MANIFEST]) {
    if ((await host.stat(manifest)) === undefined) continue;
    return ok('not measured: etcd is running here, and the measurement would slow it down');
  }
  const directory = await nearestDirectory(host, ETCD_DATA);
  const { type } = await fileSystemOf(host, directory);
  if (/^(?:tmpfs|ramfs)$/.test(type)) {
    return fatal(
      `${ETCD_DATA} is in memory (${type}), so the cluster would be lost at the next boot`,
      `Put ${ETCD_DATA} on a local disk.`,
    );
  }
  if (NETWORK.test(type)) {
    return warning(
      `${ETCD_DATA} is on ${type}: etcd stops whenever that storage does not answer, and file locks may not work there`,
      `Put ${ETCD_DATA} on a local disk.`,
    );
  }
  const { code, stdout, stderr } = await ask(host, 'sh', ['-c', SCRIPT, 'sh', directory], 120_000);
  const times = [...stdout.matchAll(/, ([\d.e+-]+) s(?:econds)?,/g)]
    .map(([, seconds]) => Number(seconds) * 1000)
    .sort((a, b) => a - b);
  if (code === 124) {
    return fatal(
      `${WRITES} writes of 8 KiB below ${directory} did not reach the disk within two minutes`,
      'Put /var/lib/etcd on a separate, faster disk.',
    );
  }
  if (code !== 0 || times.length < WRITES) {
    const reason = /^dd: .*/m.exec(stdout)?.[0] ?? stderr.trim().split('\n').pop() ?? '';
    return fatal(
      `a synced write below ${directory} failed: ${reason}`,
      `Check the free space with \`df -h ${directory}\`, and look for errors of the disk with \`dmesg | tail\`.`,
    );
  }
  const slow = times[Math.ceil(times.length * 0.99) - 1] ?? 0;
  const middle = times[Math.floor(times.length / 2)] ?? 0;
  const what = `99 of ${WRITES} synced writes of 8 KiB below ${directory} took ${slow.toFixed(1)} ms or less, half of them ${middle.toFixed(1)} ms`;
  if (slow <= limitMs) return ok(what);
  return warning(
    `${what}; etcd needs ${limitMs} ms or less, or it loses its leader under load`,
    'Put /var/lib/etcd on a faster disk, or on a separate one. If you cannot, raise ETCD_HEARTBEAT_INTERVAL and ETCD_ELECTION_TIMEOUT.',
  );
}
