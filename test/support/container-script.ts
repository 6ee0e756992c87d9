import { type ChildProcess, spawn, type SpawnOptions, type StdioOptions } from 'node:child_process';
import { onTestFinished } from 'vitest';

/**
 * The standard streams, and a pipe that every process of a script inherits, even if it redirects its output.
 * Node waits until that is closed, so nothing writes to a test's directory while it is removed. Scripts use descriptor 3 themselves.
 */
export const UNTIL_ALL_EXIT: StdioOptions = ['pipe', 'pipe', 'pipe', 'ignore', 'pipe'];

/** Starts a script. After the test, kills all its processes as the end of a container does, and waits for them. */
export function startScript(shell: string, words: readonly string[], options: SpawnOptions): ChildProcess {
  const child = spawn(shell, words, { ...options, detached: true, stdio: UNTIL_ALL_EXIT });
  const closed = new Promise(resolve => child.once('close', resolve));
  onTestFinished(async () => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
    await closed;
  });
  return child;
}
