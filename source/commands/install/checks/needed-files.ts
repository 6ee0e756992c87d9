import { check, ok, warning, type Check } from '../../../engine/check';
import { listed } from '../../../engine/format';
import { hostnameOf, readText } from '../../../hosts/ask';
import { CONTROL_PLANE_MANIFESTS } from '../../../hosts/paths';
import type { Settings } from '../../../inputs/settings';
import { masterFilesOf } from '../../../kubernetes/master-files';

/** Flags with a file that a program reads when it starts. */
const READ = /^ +- ["']?--(?:[\w-]+-)?(?:file|config|kubeconfig)=(\/[^\s"']+)/gm;

/**
 * New masters get this master's manifests and the standard files.
 * They do not get files that a site has added, such as a CA for OIDC or a key that encrypts Secrets.
 */
export function neededFiles(settings: Settings): Check {
  return check('needed-files', 'Control plane files', async host => {
    const here = { hostname: await hostnameOf(host), address: '' };
    const written = masterFilesOf(settings, [here], 0, 'end').map(({ path }) => path);
    const texts = await Promise.all(CONTROL_PLANE_MANIFESTS.map(path => readText(host, path)));
    const needed = texts.flatMap(text => [...text.matchAll(READ)].map(([, path = '']) => path));
    const missing = [...new Set(needed)].filter(path => !written.includes(path));
    if (missing.length === 0) return ok('new masters get all of them');
    return warning(
      `the control plane here reads ${listed(missing)}, which new masters do not get`,
      'Copy them to the same place there before you continue: without them, its programs do not start.',
    );
  });
}
