import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { packageRoot } from '../../source/package-root';

it('ShellCheck finds nothing in make-master.sh and the scripts that it sources', () => {
  const { status, stdout, stderr } = spawnSync('npm', ['run', '--silent', 'lint:shell'], {
    cwd: packageRoot,
    encoding: 'utf8',
  });
  expect(status, stdout + stderr).toBe(0);
});
