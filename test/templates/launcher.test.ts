import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { KEPT_PROGRAM } from '../../source/hosts/paths';
import { templateText } from '../../source/kubernetes/templates';
import { temporaryDirectory } from '../support/temporary-directory';

it.each([
  ['the archive', ['kube-el7-install', 'dist/start.cjs'], 'kube-el7-install certs'],
  ['an earlier archive', ['dist/start.cjs'], 'runtime/bin/node dist/start.cjs certs'],
  ['the npm package', ['dist/kube-el7-install.cjs'], 'runtime/bin/node dist/kube-el7-install.cjs certs'],
])('the launcher on a master starts a copy of %s', (_, files, started) => {
  const copy = temporaryDirectory();
  for (const file of ['runtime/bin/node', ...files]) {
    mkdirSync(dirname(join(copy, file)), { recursive: true });
    writeFileSync(join(copy, file), '#!/bin/sh\necho "$0" "$@"\n', { mode: 0o700 });
  }
  const launcher = templateText('launcher.sh').replace(KEPT_PROGRAM, copy);
  const output = execFileSync('sh', ['-c', launcher, 'sh', 'certs'], { encoding: 'utf8' });
  expect(output.trim().replaceAll(`${copy}/`, '')).toBe(started);
});
