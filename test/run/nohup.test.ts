import { execa } from 'execa';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory';

const PROGRAM = `
  import { interruptions } from './source/run/interruptions';
  const { hangUp } = interruptions(process.exit);
  process.on('SIGHUP', () => process.exit(hangUp.aborted ? 129 : 0));
  process.kill(process.pid, 'SIGHUP');
  setTimeout(() => process.exit(1), 50_000);`;

it.each([
  ['continues under nohup', 'nohup node_modules/.bin/tsx --eval "$0" >"$1/nohup.out" 2>&1', 0],
  ['continues under nohup without output', 'nohup node_modules/.bin/tsx --eval "$0" >/dev/null 2>&1', 0],
  ['ends if its output goes to a pipe', 'node_modules/.bin/tsx --eval "$0"', 129],
])('after SIGHUP, a command %s', async (_, line, code) => {
  const { exitCode } = await execa('sh', ['-c', line, PROGRAM, temporaryDirectory()], { reject: false });
  expect(exitCode).toBe(code);
});
