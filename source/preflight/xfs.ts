import { check, fatal, ok, warning, type Check } from '../engine/check';
import { ask } from '../hosts/ask';
import { fileSystemOf, nearestDirectory, NETWORK } from '../hosts/file-system';
import { inlineShell } from '../engine/shell';
import type { Runtime } from '../runtime/runtime';

/** overlayfs requires a local file system, and of XFS one with ftype=1, the default of EL7 since 7.3. */
export function xfs(runtime: Runtime): Check {
  return check('xfs', 'File system of images', async host => {
    const info = await runtime.info(host, 'cached');
    const wanted = info?.rootDirectory ?? (await runtime.configuredRoot(host)) ?? runtime.rootDirectory;
    const directory = await nearestDirectory(host, wanted);
    const { type, target, options } = await fileSystemOf(host, directory);
    if (type === '') {
      return warning(`the file system of ${wanted} could not be determined`, `findmnt -T ${directory}`);
    }
    // Whether overlayfs inherits noexec depends on the kernel (moby#19631).
    const noexec = warning(
      `${wanted} is on ${target}, which is mounted with noexec: containers may not start (permission denied)`,
      `Remove noexec from the options of ${target} in /etc/fstab, and run ${inlineShell`mount -o remount,exec ${target}`}; or put ${wanted} on a separate file system.`,
    );
    const more = options.includes('noexec') ? [noexec] : [];
    if (NETWORK.test(type)) {
      return fatal(
        `${wanted} is on ${type}, where overlayfs cannot store images`,
        `Put ${wanted} on a local disk.`,
      );
    }
    if (type !== 'xfs') return [more, ok(`${wanted} is on ${type}`)];
    const { stdout: geometry } = await ask(host, 'xfs_info', [target]);
    const [, ftype] = /\bftype=([01])/.exec(geometry) ?? [];
    if (ftype === '1') return [more, ok(`${wanted} is on XFS with ftype=1`)];
    if (ftype === undefined) {
      return warning(
        `${wanted} is on XFS, but xfs_info ${target} did not show its ftype`,
        `xfs_info ${target}`,
      );
    }
    const what = `${wanted} is on XFS with ftype=0`;
    const fix = `Put ${wanted} on a separate file system, created with mkfs.xfs -n ftype=1.`;
    return info !== undefined && !info.storageDriver.startsWith('overlay')
      ? warning(`${what}, so ${runtime.name} keeps using ${info.storageDriver}`, fix)
      : fatal(`${what}; ${runtime.name} cannot use overlayfs there`, fix);
  });
}
