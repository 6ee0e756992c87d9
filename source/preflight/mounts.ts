import { check, fatal, ok, type Finding } from '../engine/check';
import type { HostReader } from '../engine/host';
import { lines, readText } from '../hosts/ask';
import { ETCDCTL } from '../hosts/paths';
import { inlineShell } from '../engine/shell';

/** Mount options with which an installation cannot succeed, by directory. */
const HARMFUL: readonly (readonly [path: string, option: 'ro' | 'noexec', why: string])[] = [
  ['/usr', 'ro', 'packages cannot be installed, and the kubelet keeps its volume plugins there'],
  ['/opt/cni/bin', 'ro', 'the programs for the pod network are installed there'],
  ['/opt/cni/bin', 'noexec', 'the kubelet runs the programs for the pod network there'],
  [ETCDCTL, 'noexec', 'the installer runs etcdctl there'],
];

/** Hardened hosts have directories on file systems of their own, read-only or without programs. */
export const mounts = check('mounts', 'Mount options', async host => {
  const found = await read(host);
  const findings = HARMFUL.flatMap(([path, option, why]): readonly Finding[] => {
    const at = found
      .filter(([target]) => target === '/' || path === target || path.startsWith(`${target}/`))
      .sort(([a], [b]) => a.length - b.length)
      .at(-1);
    if (at?.[1].includes(option) !== true) return [];
    const [target] = at;
    const right = option === 'ro' ? 'rw' : 'exec';
    return [
      fatal(
        `${target} is mounted with ${option}, but ${why} (${path})`,
        `Replace ${option} by ${right} in the options of ${target} in /etc/fstab, and run ${inlineShell`mount -o remount,${right} ${target}`}`,
      ),
    ];
  });
  return findings.length > 0 ? findings : ok('programs can be installed, and run');
});

/** The mount points with their options; of two on the same directory, the later one counts. */
async function read(
  host: HostReader,
): Promise<readonly (readonly [target: string, options: readonly string[]])[]> {
  const rows = lines(await readText(host, '/proc/self/mounts')).map(line => line.split(' '));
  return [...new Map(rows.map(([, target = '', , options = '']) => [target, options.split(',')] as const))];
}
