import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished, vi } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory';

const PROGRAM = fileURLToPath(new URL('support/hang-up.ts', import.meta.url));

/** Runs the program on its own terminal, which can hang up as when a connection drops. */
function onTerminal() {
  const directory = temporaryDirectory();
  const notes = join(directory, 'notes');
  const status = join(directory, 'status');
  // The shell outlives the terminal to record the exit code; an abort by Node would be 134.
  const shell = [
    "trap '' HUP",
    'ulimit -c 0',
    'stty cols 80 rows 24',
    `'${process.execPath}' --import tsx '${PROGRAM}' '${notes}'`,
    `echo $? > '${status}'`,
  ].join('; ');
  const script = spawn('script', ['-qec', shell, '/dev/null'], {
    stdio: ['pipe', 'pipe', 'ignore'],
    env: { ...process.env, LANG: 'C.UTF-8', TERM: 'xterm', SHELL: '/bin/sh' },
  });
  let shown = '';
  script.stdout.on('data', (chunk: Buffer) => {
    shown += chunk.toString();
  });
  const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : '');
  onTestFinished(() => {
    script.kill('SIGKILL');
  });
  return {
    notes: () => read(notes),
    press: (keys: string) => script.stdin.write(keys),
    sees: (text: string) => vi.waitUntil(() => shown.includes(text), { timeout: 30_000 }),
    /** Closes the other side of the terminal, and waits for the program's exit code. */
    hangUp: async () => {
      script.kill('SIGKILL');
      await vi.waitUntil(() => read(status) !== '', { timeout: 30_000 });
      return read(status).trim();
    },
  };
}

it('a terminal hang-up during a run does not stop the run, and the screens exit with 129', async () => {
  const terminal = onTerminal();
  await terminal.sees('1.20.15');
  terminal.press('\r\r\r\r');
  await terminal.sees('shows the plan');
  terminal.press('\r');
  await terminal.sees('8 stages');
  terminal.press('y');
  await vi.waitUntil(() => terminal.notes() === 'waiting\n', { timeout: 30_000 });
  expect(await terminal.hangUp()).toBe('129');
  expect(terminal.notes()).toBe('waiting\nleft\n');
});

it('a terminal hang-up before a run starts exits the program with 130', async () => {
  const terminal = onTerminal();
  await terminal.sees('1.20.15');
  expect(await terminal.hangUp()).toBe('130');
  expect(terminal.notes()).toBe('left\n');
});
