import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { RUNTIMES } from '../../source/runtime';

describe.each(Object.entries(RUNTIMES))('the pods of %s', (_, { containers }) => {
  /** Runs the command with a runtime that lists containers by this script. Its output is the IDs that it would stop. */
  function stopping(list: string) {
    const [flag = '', script = '', ...words] = containers.stopPods(['first', 'second'], 15).args;
    const fakes = `docker() { ${list}; }\nctr() { docker "$@"; }\nxargs() { cat; }\n`;
    return spawnSync('sh', [flag, fakes + script, ...words], { encoding: 'utf8' });
  }

  it('are stopped by their names', () => {
    const run = stopping('case $* in *first*) echo 1 ;; *second*) echo 2 ;; esac');
    expect(run).toMatchObject({ status: 0, stdout: '1\n2\n' });
  });

  it('do not count as stopped if one cannot be listed', () => {
    expect(stopping('case $* in *first*) return 3 ;; esac').status).toBe(3);
  });
});
