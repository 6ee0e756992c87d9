import { mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LocalHost } from '../../source/hosts/local';

/** A file, and a query that prints it, counts its runs, and ends with `code`. */
function counted(code = 0) {
  const directory = mkdtempSync(join(tmpdir(), 'file-cache-'));
  onTestFinished(() => {
    rmSync(directory, { recursive: true });
  });
  const [path, log] = [join(directory, 'a.db'), join(directory, 'runs')];
  writeFileSync(path, 'one');
  const command = { file: 'sh', args: ['-c', `echo >>"$2"; cat "$1"; exit ${code}`, 'sh', path, log] };
  return {
    path,
    read: async () => (await new LocalHost().query(command, { cachedFor: path })).stdout,
    runs: () => readFileSync(log).length,
  };
}

it('an unchanged file is read once, whichever host object asks', async () => {
  const { read, runs } = counted();
  expect([await read(), await read(), runs()]).toEqual(['one', 'one', 1]);
});

it('a file is read again if it was overwritten with the same size and modification time', async () => {
  const { path, read } = counted();
  await read();
  const { atime, mtime, ctimeMs } = statSync(path);
  // The kernel's clock for files advances only every few milliseconds.
  while (statSync(path).ctimeMs === ctimeMs) writeFileSync(path, 'two');
  utimesSync(path, atime, mtime);
  expect(await read()).toBe('two');
});

it('a query that has failed is repeated', async () => {
  const { read, runs } = counted(1);
  await read();
  await read();
  expect(runs()).toBe(2);
});
