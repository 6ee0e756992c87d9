import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { printedBy } from '../../../support/printed';
import { temporaryDirectory } from '../../../support/temporary-directory';

it('bundle create deletes no directory of the operator beside the bundle', async () => {
  const directory = temporaryDirectory();
  const notes = join(directory, 'site.tar.parts/unpacked/notes');
  mkdirSync(join(notes, '..'), { recursive: true });
  writeFileSync(notes, 'mine');
  await printedBy(directory, 'bundle', 'create', 'site.tar', '--from', 'http://127.0.0.1:1');
  expect(readFileSync(notes, 'utf8')).toBe('mine');
});
