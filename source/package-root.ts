import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { name, version } from '../package.json';
import type { Build } from './engine/build';
import { shell } from './engine/shell';

/** The directory with the variables files and templates: one level above source/ or dist/. */
export const packageRoot = fileURLToPath(new URL('..', import.meta.url));

/** The compiled program: one file. */
export const programFile = fileURLToPath(import.meta.url);

/** What starts this Node.js again. A copy with its own libraries needs the script of templates/copy-program.sh. */
export const nodeProgram =
  process.execPath === join(packageRoot, 'runtime/lib/node')
    ? join(packageRoot, 'runtime/bin/node')
    : process.execPath;

/** The files that the build copies into dist/, where no operator edits them, and no redirection empties them. */
export const BUILT_IN = ['variables', 'variables.external', 'recordings/demo.jsonl.gz'] as const;

/** The path of such a file: its copy, or the original if the program runs from its source. */
export function builtIn(file: (typeof BUILT_IN)[number]): string {
  const copy = join(dirname(programFile), basename(file));
  return existsSync(copy) ? copy : join(packageRoot, file);
}

/**
 * What starts this program from any directory, in the operator's shell. Neither the archive nor npm's cache is in PATH,
 * and a master has the command only after its installation.
 */
export function ownCommand(root = packageRoot, path = process.env['PATH'] ?? ''): string {
  // npx adds its own directory to PATH, for this process only.
  const directories = path
    .split(':')
    .filter(one => one.startsWith('/') && !one.endsWith('node_modules/.bin'));
  if (['/usr/bin', ...directories].some(one => existsSync(join(one, name)))) return name;
  const own = [join(root, name), join(root, '..', '.bin', name)].find(one => existsSync(one)) ?? name;
  return shell`${own}`;
}

/** "kube-el7-install 0.2.0" */
export const product = `${name} ${version}`;

/** scripts/compile.ts defines it; a program that runs from its source has none. */
declare const BUILD_TIME: number | undefined;

export const thisBuild: Build = { version, committed: typeof BUILD_TIME === 'number' ? BUILD_TIME : 0 };
