import { getEventListeners } from 'node:events';
import { closeSync, fstatSync } from 'node:fs';
import { isatty } from 'node:tty';
import { EXIT } from '../engine/exit-codes';

/** How long an immediate stop may take to be reported. */
const AT_ONCE_MS = 1000;
/** timeout(1) sends SIGTERM to its child, and then to the process group (coreutils src/timeout.c, cleanup): that is one request. */
const SAME_SIGTERM_MS = 1000;

/** How this process is interrupted from outside. */
export interface Interruptions {
  /** Aborted by the first SIGINT or SIGTERM: a run stops after its current change. */
  readonly signal: AbortSignal;
  /** Aborted by the second: everything stops immediately, including this process. */
  readonly now: AbortSignal;
  /** Aborted by SIGHUP: the terminal is closed. A run in another process continues. */
  readonly hangUp: AbortSignal;
}

/**
 * Starts to handle signals. The third signal exits immediately.
 * So does the first if the command has no listener, and so has nothing to finish.
 */
export function interruptions(exitNow: (code: number) => void): Interruptions {
  const [stop, now, hangUp] = [new AbortController(), new AbortController(), new AbortController()];
  let lastAt = -Infinity;
  for (const name of ['SIGINT', 'SIGTERM'] as const) {
    process.on(name, () => {
      if (name === 'SIGTERM' && performance.now() - lastAt < SAME_SIGTERM_MS) return;
      lastAt = performance.now();
      const isHeard = getEventListeners(stop.signal, 'abort').length > 0;
      if (now.signal.aborted || !isHeard) exitNow(EXIT.interrupted);
      if (stop.signal.aborted) {
        now.abort();
        setTimeout(() => exitNow(EXIT.interrupted), AT_ONCE_MS).unref();
      }
      stop.abort();
    });
  }
  process.on('SIGHUP', () => {
    // As under nohup. Node resets the signal that nohup ignores (PlatformInit in src/node.cc), so only the streams tell.
    const output = fstatSync(1);
    if (TERMINALS.length > 0 || output.isFIFO() || output.isSocket()) hangUp.abort();
  });
  return { signal: stop.signal, now: now.signal, hangUp: hangUp.signal };
}

/** Aborted as soon as one of them is. */
export function either(...signals: readonly AbortSignal[]): AbortSignal {
  const controller = new AbortController();
  const abort = () => controller.abort();
  for (const signal of signals) {
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
  }
  return controller.signal;
}

/** Resolves as soon as one of them is aborted. */
export function interrupted(...signals: readonly AbortSignal[]): Promise<'interrupted'> {
  const signal = either(...signals);
  return new Promise(resolve => {
    const stop = () => resolve('interrupted');
    if (signal.aborted) stop();
    signal.addEventListener('abort', stop);
  });
}

/** The streams that were terminals at the start: after a hangup, they are not recognized any more. */
const TERMINALS = [0, 1, 2].filter(isatty);

/**
 * Closes the file descriptors of a closed terminal. Node restores terminals at its very end, and aborts
 * if that fails (nodejs/node#51519), but ignores closed ones. Call this at the program's exit.
 */
export function closeLostTerminal(): void {
  for (const number of TERMINALS.filter(each => !isatty(each))) {
    try {
      closeSync(number);
    } catch {
      // It was already closed.
    }
  }
}
