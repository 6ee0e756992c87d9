// Images that a power cut may have damaged: see changes/unsynced.ts.
import { posix } from 'node:path';
import { run, type Change, type Unsynced } from '../engine/change';
import { sha256 } from '../engine/digest';
import type { HostReader } from '../engine/host';
import { bootId, lines, readText } from '../hosts/ask';
import { BOOT_ID, UNSYNCED } from '../hosts/paths';
import type { Runtime } from './runtime';

/** A pull that did not end with a sync. */
interface InterruptedPull {
  readonly marker: string;
  readonly image: string;
  /** Whether the host has booted since. Otherwise, nothing is lost yet. */
  readonly booted: boolean;
}

/** For the pull of an image into the runtime's directory `root`. */
export function unsyncedPull(image: string, root: string, by: Runtime): Unsynced {
  return { marker: `${UNSYNCED}${by.name}-${sha256(image).slice(0, 12)}`, content: image, paths: [root] };
}

export async function interruptedPulls(host: HostReader, by: Runtime): Promise<readonly InterruptedPull[]> {
  const folder = posix.dirname(UNSYNCED);
  const paths = ((await host.list(folder)) ?? []).map(name => `${folder}/${name}`);
  const found: InterruptedPull[] = [];
  for (const marker of paths.filter(path => path.startsWith(`${UNSYNCED}${by.name}-`))) {
    const [image, boot = ''] = lines(await readText(host, marker));
    if (image !== undefined) found.push({ marker, image, booted: boot !== (await bootId(host)) });
  }
  return found;
}

/**
 * Removes the images whose pull the host did not survive. A pull would reuse their layers, also for another image, so all go first.
 * Steps that pull in parallel each run this, and only the first one finds the markers from an earlier boot.
 */
export function removeDamaged(pulls: readonly InterruptedPull[], by: Runtime): readonly Change[] {
  const markers = pulls.filter(({ booted }) => booted).map(({ marker }) => marker);
  if (markers.length === 0) return [];
  const script = [
    by.images.forget,
    `markers=$(grep -sLFf ${BOOT_ID} "$@")`,
    '[ -z "$markers" ] || { forget $(head -qn 1 $markers) && rm -f $markers; }',
  ].join('\n');
  const words = ['flock', '/run/kube-el7-install-images.lock', 'sh', '-c', script, 'sh', ...markers];
  return [run('Remove the images that a power cut may have damaged', words, 20 * 60_000, { undo: [] })];
}
