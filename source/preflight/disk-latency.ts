import { check, fatal, ok, warning, type Check, type Finding } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ETCD_CLUSTER_MANIFEST, ETCD_DATA, ETCD_INIT_MANIFEST } from '../hosts/paths';
import { ask } from '../hosts/ask';
import type { EtcdTimings } from '../inputs/settings';
import { fsyncLimitMs } from '../inputs/timings';
import { fileSystemOf, nearestDirectory, NETWORK } from '../hosts/file-system';
import { inlineShell } from '../engine/shell';

/** If half of the first writes are slow, a hundred would only take longer to show the same. */
const FIRST_WRITES = 10;
const WRITES = 100;
const TIMEOUT_MS = 120_000;

/**
 * Appends 8 KiB and waits for the disk, $2 times, with one dd each: dd itself measures the time, from before the write to after the fdatasync.
 * The only check that writes: into a file that is deleted before its first write, and disappears when the shell closes it.
 */
const SCRIPT = `
file=$(mktemp "$1/.kube-el7-install.XXXXXXXX") || exit 1
exec 9>>"$file" || { rm -f "$file"; exit 1; }
rm -f "$file" || exit 1
for write in $(seq "$2"); do
  dd if=/dev/zero bs=8192 count=1 conv=fdatasync 2>&1 >&9 || exit 1
done
`;

/** How long the disk of /var/lib/etcd needs for a synchronous write: etcd waits for it before it answers. */
export function diskLatency(timings: EtcdTimings): Check {
  return check('disk-latency', 'Disk latency', host => examine(host, fsyncLimitMs(timings)));
}

async function examine(host: HostReader, limitMs: number): Promise<Finding> {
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
  return measure(host, directory, FIRST_WRITES, limitMs);
}

async function measure(
  host: HostReader,
  directory: string,
  writes: number,
  limitMs: number,
): Promise<Finding> {
  const { code, stdout, stderr } = await ask(
    host,
    'sh',
    ['-c', SCRIPT, 'sh', directory, String(writes)],
    TIMEOUT_MS,
  );
  const times = [...stdout.matchAll(/, ([\d.e+-]+) s(?:econds)?,/g)]
    .map(([, seconds]) => Number(seconds) * 1000)
    .sort((a, b) => a - b);
  if (code === 124) {
    return fatal(
      `${writes} writes of 8 KiB below ${directory} did not reach the disk within two minutes`,
      'Put /var/lib/etcd on a separate, faster disk.',
    );
  }
  if (code !== 0 || times.length < writes) {
    const reason = /^dd: .*/m.exec(stdout)?.[0] ?? stderr.trim().split('\n').pop() ?? '';
    return fatal(
      `a synced write below ${directory} failed: ${reason}`,
      `Check the free space with ${inlineShell`df -h ${directory}`}, and look for errors of the disk with \`dmesg | tail\`.`,
    );
  }
  const most = Math.ceil(writes * 0.99);
  const slow = times[most - 1] ?? 0;
  const middle = times[Math.floor(times.length / 2)] ?? 0;
  // With more than a second for a write, the hundred may time out, which is fatal.
  const isDecided = writes === WRITES || (middle > limitMs && slow < TIMEOUT_MS / WRITES);
  if (!isDecided) return measure(host, directory, WRITES, limitMs);
  const what = `${most} of ${writes} synced writes of 8 KiB below ${directory} took ${slow.toFixed(1)} ms or less, half of them ${middle.toFixed(1)} ms`;
  if (slow <= limitMs) return ok(what);
  return warning(
    `${what}; etcd needs ${limitMs} ms or less, or it loses its leader under load`,
    'Put /var/lib/etcd on a faster disk, or on a separate one. If you cannot, raise ETCD_HEARTBEAT_INTERVAL and ETCD_ELECTION_TIMEOUT.',
  );
}
