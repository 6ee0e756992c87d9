import type { Former } from '../../../changes/undo/entry';
import { LARGE } from '../../../changes/undo/look';
import { run, type Change, directory, remove, write } from '../../../engine/change';
import { sha256 } from '../../../engine/digest';
import type { FileStat, HostReader } from '../../../engine/host';
import { SecretBytes } from '../../../engine/secret';
import { flushPaths } from '../../../hosts/flush';

/** For some gigabytes on a slow disk. */
const LARGE_MS = 10 * 60_000;

/** The previous state of a path, and what is needed to restore it. */
interface FormerPath {
  readonly path: string;
  readonly former: Former;
  /** The content of a file, and its saved copy on this host; on another host, the content is written. */
  readonly bytes?: Buffer;
  readonly kept?: string;
  readonly wrote: readonly string[];
}

/** Restores the previous state of a path, if it differs. New directories are handled last, when their contents are gone. */
export async function restorePath(
  host: HostReader,
  wanted: FormerPath,
  aside: string,
): Promise<readonly Change[]> {
  const { path, former } = wanted;
  const stat = await host.stat(path);
  switch (former.was) {
    case 'absent':
      if (stat === undefined || stat.kind === 'directory') return [];
      return [...(await setAside(host, wanted, stat, aside)), remove(path)];
    case 'link': {
      const read = { file: 'readlink', args: ['--', path] };
      const same =
        stat?.kind === 'link' && (await host.query(read)).stdout.replace(/\n$/, '') === former.target;
      return same
        ? []
        : [...(await setAside(host, wanted, stat, aside)), { kind: 'link', path, target: former.target }];
    }
    case 'directory':
      return stat?.kind === 'directory' && stat.mode === former.mode ? [] : [directory(path, former.mode)];
    case 'file': {
      const same = stat?.kind === 'file' && (await isSame(host, wanted, stat.size));
      if (same && stat.mode === former.mode) return [];
      return [...(same ? [] : await setAside(host, wanted, stat, aside)), ...file(wanted, former.mode)];
    }
  }
}

/** Whether a file equals its saved copy; large files are compared by a program. */
async function isSame(host: HostReader, { path, bytes, kept }: FormerPath, size: number): Promise<boolean> {
  if (bytes !== undefined) return size === bytes.length && (await host.read(path))?.equals(bytes) === true;
  if (kept === undefined) return false;
  const command = { file: 'cmp', args: ['--silent', '--', path, kept] };
  return (await host.query(command, { timeoutMs: LARGE_MS })).code === 0;
}

async function digestOf(host: HostReader, path: string, size: number): Promise<string> {
  if (size > LARGE) {
    const command = { file: 'sha256sum', args: ['--', path] };
    return (await host.query(command, { timeoutMs: LARGE_MS })).stdout.slice(0, 64);
  }
  const found = await host.read(path);
  return found === undefined ? '' : sha256(found);
}

function file({ path, bytes, kept }: FormerPath, mode: number): readonly Change[] {
  if (kept === undefined) {
    return [write(path, new SecretBytes(bytes ?? Buffer.alloc(0)), mode)];
  }
  const half = `${path.replace(/[^/]+$/, '')}.kube-el7-install-undo.new`;
  return [
    run(
      `Restore the previous ${path} from ${kept}`,
      ['install', '-D', `--mode=0${mode.toString(8)}`, '--no-target-directory', kept, half],
      LARGE_MS,
    ),
    // Otherwise a power cut could leave an empty /etc/fstab.
    flushPaths('Sync it to disk', [half], LARGE_MS),
    run(`Restore ${path}`, ['mv', '--force', '--no-target-directory', half, path], LARGE_MS),
  ];
}

/** Keeps a copy of a file that someone else has changed since. */
async function setAside(
  host: HostReader,
  { path, wrote }: FormerPath,
  stat: FileStat | undefined,
  aside: string,
): Promise<readonly Change[]> {
  if (stat?.kind !== 'file' || wrote.length === 0) return [];
  if (wrote.includes(await digestOf(host, path, stat.size))) return [];
  const to = `${aside}/${path.slice(1).replace(/\//g, '.')}`;
  const copy = ['install', '-D', '--mode=0600', '--no-target-directory', path, to];
  return [
    run(`Keep the current ${path}, which was changed since, as ${to}`, copy, 60_000),
    flushPaths('Sync that copy to disk', [aside], LARGE_MS),
  ];
}
