import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory';

/** Copies a stand-in for Node.js, for which `ldd` lists glibc and these libraries. Then the originals are removed. */
function copyWith(libraries: readonly string[]): string {
  const root = temporaryDirectory();
  const from = join(root, 'the distribution');
  for (const folder of ['dist', 'templates']) mkdirSync(join(from, folder), { recursive: true });
  const listed = [
    '\tlinux-vdso.so.1 =>  (0x00007ffd)',
    ...['libc.so.6', 'libstdc++.so.6'].map(name => `\t${name} => /lib64/${name} (0x00007f00)`),
    ...libraries.map(name => `\t${name} => ${from}/${name} (0x00007f00)`),
  ];
  const files = {
    ldd: `#!/bin/sh\necho '${listed.join('\n')}'\n`,
    node: '#!/bin/sh\nfor one; do cat "$LD_LIBRARY_PATH/$one"; done\n',
    ...Object.fromEntries(libraries.map(name => [name, `${name};`])),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(from, name), text, { mode: 0o755 });
  const words = [
    join(__dirname, '../../templates/copy-program.sh'),
    join(from, 'node'),
    from,
    join(root, 'copy'),
  ];
  expect(spawnSync('sh', words, { env: { PATH: `${from}:${process.env['PATH'] ?? ''}` } }).status).toBe(0);
  rmSync(from, { recursive: true });
  return join(root, 'copy.new/runtime');
}

it('copies the official Node.js alone', () => {
  expect(readdirSync(copyWith([]))).toEqual(['bin']);
});

it("starts a distribution's Node.js with copies of its libraries", () => {
  const libraries = ['libnode.so.93', 'libcrypto.so.1.1'];
  const { stdout } = spawnSync(join(copyWith(libraries), 'bin/node'), libraries, { encoding: 'utf8' });
  expect(stdout).toBe('libnode.so.93;libcrypto.so.1.1;');
});
