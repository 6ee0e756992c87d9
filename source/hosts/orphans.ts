import { readdir, readFile, readlink } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { RUN_VARIABLE } from './program';

const POLITE_MS = 10_000;
const PAUSE_MS = 100;

/** A program of a killed run that is still running. */
export interface Leftover {
  readonly pid: number;
  /** Its arguments, as in `ps`, without secrets. */
  readonly command: string;
}

/** How long to wait before they are stopped, in milliseconds: longer than kubeadm waits for the control plane (4 minutes). */
export const PATIENCE_MS = 6 * 60_000;

/** Finds the running programs of an earlier, killed run: two kubeadm processes at the same time would conflict. */
export async function leftovers(): Promise<readonly Leftover[]> {
  const found: Leftover[] = [];
  for (const name of await readdir('/proc')) {
    if (!/^\d+$/.test(name) || Number(name) === process.pid) continue;
    const command = await commandOfOurs(name);
    if (command !== undefined) found.push({ pid: Number(name), command });
  }
  return found;
}

export interface SettleOptions {
  /** Called once if there is something to wait for. */
  readonly onWait?: (programs: readonly Leftover[]) => void;
  /** Stops the wait, and leaves the programs running. */
  readonly signal?: AbortSignal;
  readonly patienceMs?: number;
}

/**
 * Waits until they have exited, and returns their pids: an interrupted yum or kubeadm leaves more to repair.
 * After `patienceMs` they are stopped, first with SIGTERM. Call this with the lock held, before anything is started.
 */
export async function settleLeftovers({
  onWait,
  signal,
  patienceMs = PATIENCE_MS,
}: SettleOptions = {}): Promise<readonly Leftover[]> {
  const all = await leftovers();
  if (all.length > 0) onWait?.(all);
  let left = all;
  for (let waited = 0; left.length > 0 && signal?.aborted !== true; waited += PAUSE_MS) {
    if (waited >= patienceMs) {
      for (const { pid } of left) end(pid, waited < patienceMs + POLITE_MS ? 'SIGTERM' : 'SIGKILL');
    }
    await delay(PAUSE_MS);
    left = await leftovers();
  }
  return all;
}

async function commandOfOurs(pid: string): Promise<string | undefined> {
  try {
    const environment = await readFile(`/proc/${pid}/environ`, 'latin1');
    if (!environment.split('\0').some(entry => entry.startsWith(`${RUN_VARIABLE}=`))) return undefined;
    // A container's processes are visible here, but belong to another installer.
    const [its, own] = await Promise.all([pid, 'self'].map(one => readlink(`/proc/${one}/ns/pid`)));
    if (its !== own) return undefined;
    // Any user can set that variable.
    const [, user] = /^Uid:\s+(\d+)/m.exec(await readFile(`/proc/${pid}/status`, 'latin1')) ?? [];
    if (Number(user) !== process.getuid()) return undefined;
    const stat = await readFile(`/proc/${pid}/stat`, 'latin1');
    if (/^\d+ \(.*\) [ZX]/s.test(stat)) return undefined;
    return (await readFile(`/proc/${pid}/cmdline`, 'utf8')).split('\0').join(' ').trim();
  } catch {
    return undefined;
  }
}

function end(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It has already exited.
  }
}
