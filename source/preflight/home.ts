import { posix } from 'node:path';
import { check, fatal, orOk, type Check } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask, isFinished, present } from '../hosts/ask';
import { ADMIN_KUBECONFIG, HELM_CLIENT } from '../hosts/paths';
import type { Settings } from '../inputs/settings';
import { nearestDirectory } from '../hosts/file-system';
import { inlineShell } from '../engine/shell';

/** The files in root's home are written when the cluster already runs. On a finished one, they may have been protected since. */
export function home({ tiller }: Settings): Check {
  return check('home', "Root's home directory", async host => {
    const paths = (await isFinished(host))
      ? []
      : [ADMIN_KUBECONFIG, ...(tiller ? [HELM_CLIENT.certPath] : [])];
    const found = paths.map(async path =>
      (await unwritable(host, path)).map(at =>
        fatal(
          `root cannot write to ${at}, so ${path} cannot be written`,
          `If it is immutable: ${inlineShell`chattr -i ${at}`}. If it is on NFS, export it with no_root_squash, or give root a local home directory.`,
        ),
      ),
    );
    return orOk(await Promise.all(found), 'nothing prevents the installation from writing there');
  });
}

/** access(2) also knows of immutable files, and asks an NFS server. That may even refuse to list the directory. */
async function unwritable(host: HostReader, path: string): Promise<readonly string[]> {
  const parent = posix.dirname(path);
  const directory = await nearestDirectory(host, parent).catch(() => parent);
  for (const one of [directory, ...(await present(host, [path]).catch(() => []))])
    if ((await ask(host, 'test', ['-w', one])).code === 1) return [one];
  return [];
}
