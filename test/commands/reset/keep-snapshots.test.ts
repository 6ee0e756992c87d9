import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished } from 'vitest';
import { COPY_KUBERNETES, LINK_OR_COPY } from '../../../source/steps/teardown/keep';
import { temporaryDirectory } from '../../support/temporary-directory';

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

it('the keys are kept if /etc/kubernetes and its pki are links to other disks', () => {
  const root = temporaryDirectory();
  for (const name of ['data', 'encrypted']) mkdirSync(`${root}/${name}`);
  writeFileSync(`${root}/encrypted/ca.key`, 'key');
  symlinkSync(`${root}/encrypted`, `${root}/data/pki`);
  symlinkSync('missing', `${root}/data/manifests`);
  symlinkSync('data', `${root}/kubernetes`);
  execFileSync('sh', ['-c', COPY_KUBERNETES, 'sh', `${root}/kubernetes`, `${root}/part`]);
  rmSync(`${root}/kubernetes/pki/ca.key`);
  expect(readdirSync(`${root}/part/pki`)).toEqual(['ca.key']);
});
