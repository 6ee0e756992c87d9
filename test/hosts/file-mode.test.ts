import { chmod, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { fileMode } from '../../source/hosts/ask';
import { LocalHost } from '../../source/hosts/local';

it.each([
  ['a file that only root can read', 0o600, 0o600],
  ['a file that everybody can write', 0o666, 0o644],
  ['nothing', undefined, 0o644],
])('gives no more access to the file that replaces a link to %s', async (_, mode, expected) => {
  const directory = await mkdtemp(join(tmpdir(), 'file-mode-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  if (mode !== undefined) {
    await writeFile(join(directory, 'target'), '');
    await chmod(join(directory, 'target'), mode);
  }
  await symlink('target', join(directory, 'link'));
  expect(await fileMode(new LocalHost(), join(directory, 'link'))).toBe(expected);
});
