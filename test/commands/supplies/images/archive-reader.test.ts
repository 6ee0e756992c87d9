import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { openArchive } from '../../../../source/commands/supplies/images/archive-reader';
import { temporaryDirectory } from '../../../support/temporary-directory';

it.each([
  ['gzip', gzipSync('an archive')],
  ['xz', Buffer.from('fd377a585a000004', 'hex')],
  ['bzip2', Buffer.from('BZh91AY&SY')],
  ['zstd', Buffer.from('28b52ffd0458', 'hex')],
])('an archive that was compressed with %s is not reported as damaged', async (program, content) => {
  const file = join(temporaryDirectory(), 'site.tar');
  writeFileSync(file, content);
  await expect(openArchive(file)).rejects.toThrow(`${file} is compressed with ${program}.`);
});

it('a directory in the place of an archive is named', async () => {
  const directory = temporaryDirectory();
  await expect(openArchive(directory)).rejects.toThrow(`${directory} is not a regular file.`);
});
