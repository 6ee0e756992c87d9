import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { root } from '../../../scripts/layout';
import { Builder, type BuilderOptions } from './part';

const script = fileURLToPath(new URL('earlier-release.sh', import.meta.url));

/** The path of the installer's archive at a commit of this repository. It is built once. */
export async function earlierRelease(commit: string, options: BuilderOptions): Promise<string> {
  const directory = await new Builder(options).make({
    name: `installer-${commit}`,
    says: 'building that release from the git history',
    seconds: 60,
    files: [script],
    needs: [],
    build: (out, run) => run.execute('bash', [script, root, commit, out]),
  });
  return join(directory, 'installer.tar.gz');
}
