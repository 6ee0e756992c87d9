import { spawn } from 'node:child_process';
import { PATH } from './program';

/** Its input ends when this process does. */
const WATCH = 'timeout 3 cat; [ $? != 124 ] || kill -INT "$1"';

/**
 * Node's exit waits for its threads, which a file server or a DNS server can block; until then, it ignores signals and keeps its locks.
 * Call this at the exit: signals then end the process again. If it was interrupted, it gets SIGINT after three seconds.
 */
export function limitExit(interrupted: boolean): void {
  for (const name of ['SIGINT', 'SIGTERM']) process.removeAllListeners(name);
  if (!interrupted) return;
  try {
    const args = ['-c', WATCH, 'sh', String(process.pid)];
    spawn('sh', args, { cwd: '/', env: { PATH }, detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
  } catch {
    // There is no memory for another process.
  }
}
