import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { LINK_OR_COPY } from '../../../source/commands/reset/steps/keep';

it('snapshots are kept without a second copy, also behind a link and after an interrupted attempt', () => {
  const root = mkdtempSync(`${tmpdir()}/keep-`);
  onTestFinished(() => {
    rmSync(root, { recursive: true });
  });
  for (const name of ['disk', 'part']) mkdirSync(`${root}/${name}`);
  writeFileSync(`${root}/disk/a.db`, 'etcd');
  writeFileSync(`${root}/part/cut-off.db`, 'et');
  symlinkSync('disk', `${root}/snapshots`);
  execFileSync('sh', ['-c', LINK_OR_COPY, 'sh', `${root}/snapshots`, `${root}/part`]);
  expect(statSync(`${root}/disk/a.db`).nlink).toBe(2);
  rmSync(`${root}/snapshots/a.db`);
  expect(readdirSync(`${root}/part`)).toEqual(['a.db']);
});
