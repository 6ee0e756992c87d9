import { spawnSync } from 'node:child_process';
import type { Part } from './part';
import { beside } from './recipes';

/** Whether this machine can download from conda-forge. */
export function hasMicromamba(): boolean {
  return spawnSync('micromamba', ['--version']).status === 0;
}

/** One folder of some packages of conda-forge: by default, their programs. */
export function downloaded(
  name: string,
  version: string,
  { packages = [name], folder = 'bin' }: { packages?: readonly string[]; folder?: string } = {},
): Part {
  const words = [folder, ...packages.map(one => `${one}==${version}`)];
  return {
    name: `release-${name}-${version}`,
    says: `downloading ${name} ${version} from conda-forge`,
    ...{ seconds: 20, files: [beside('conda.sh')], words, needs: [] },
    build: (out, run) => run.execute('bash', [beside('conda.sh'), out, ...words]),
  };
}
