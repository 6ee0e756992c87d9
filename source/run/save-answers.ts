import { rename, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { shell } from '../engine/shell';
import type { RawInputs } from '../inputs/load';
import { resolve } from '../inputs/resolve';
import { withValues } from '../inputs/variables-file';
import type { SavedAnswers } from '../installer';
import { STICKY } from './raw-inputs';

const HEADING =
  '# Saved by the wizard. The VIP and the masters are flags, not variables. In this directory, run:';
/** The comment of a file that was saved before. */
const EARLIER = new RegExp(`^${HEADING}\\n#.*\\n\\n`);

/** The command that has these settings, together with the saved file. A token or a password is never part of it. */
function commandOf(inputs: RawInputs): string {
  const { vip, masters, platform, ssh } = inputs.topology;
  const registry = resolve(inputs).values.get('DOCKER_REGISTRY')?.value;
  const ofEnvironment = inputs.environment['DOCKER_REGISTRY'] ?? '';
  const flag = (name: string, value = ''): readonly string[] => (value === '' ? [] : [name, value]);
  return shell`${[
    'kube-el7-install',
    // The environment has priority over the file.
    ...flag('--docker-registry', ofEnvironment === '' || ofEnvironment === registry ? '' : registry),
    ...flag('--vip', vip),
    ...flag('--masters', masters),
    ...flag('--platform', platform),
    ...(ssh === undefined ? [] : ['--ssh']),
    ...flag('--ssh-user', ssh?.user),
    ...flag('--ssh-key', ssh?.keyFile?.path),
    ...(ssh?.password === undefined ? [] : ['--ask-sudo-password']),
  ]}`;
}

/** The variables file that was read, with the values of answers, flags and the environment. */
function textOf(inputs: RawInputs): string {
  const { file, ...others } = inputs;
  const values = [...resolve(others).values].map(([name, { value }]) => [name, shell`${value}`] as const);
  const text = withValues(file?.text.replace(EARLIER, '') ?? '', Object.fromEntries(values));
  return `${HEADING}\n#   ${commandOf(inputs)}\n\n${text.trimEnd()}\n`;
}

/** Writes the inputs as the file `variables` of a directory; an existing one only with `replace`. */
export async function saveAnswers(
  inputs: RawInputs,
  directory: string,
  replace: boolean,
): Promise<SavedAnswers> {
  const path = join(directory, 'variables');
  const { mode } = await stat(directory);
  // The installer would refuse to read it there.
  if ((mode & 0o002) !== 0 && (mode & STICKY) === 0)
    throw new Error(`every user can replace files in ${directory}`);
  const written = replace ? `${path}.${process.pid}.new` : path;
  // A URL in it may have a login.
  const fileMode = (await stat(path).catch(() => undefined))?.mode ?? 0o600;
  try {
    await writeFile(written, textOf(inputs), { flag: 'wx', mode: fileMode & 0o644 });
  } catch (error) {
    if (!replace && (error as NodeJS.ErrnoException).code === 'EEXIST') return { kind: 'exists', path };
    throw error;
  }
  if (replace) await rename(written, path);
  return { kind: 'saved', path };
}
