import { closeSync, openSync, writeSync } from 'node:fs';
import { chmod, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Event } from './event';
import type { EventStream } from './events';
import { openJournal, type Journal } from './journal';
import { takeLock } from './lock';

/** The files of a run, open while it runs. */
export interface RunFiles {
  /** The directory of the run's logs. */
  readonly log: string;
  readonly journal: Pick<Journal, 'resumed' | 'unfinished' | 'sync'>;
  /** Writes a masked line to a step's log. */
  note(step: string, line: string): void;
  close(): Promise<void>;
}

/**
 * Takes the lock, then opens the journal and the logs, which from then on receive every event before any screen.
 * Throws the Failure "locked" if another run is in progress.
 */
export async function openRun(
  stream: EventStream,
  directories: { readonly stateDirectory: string; readonly logDirectory: string },
): Promise<RunFiles> {
  const lock = await takeLock(join(directories.stateDirectory, 'lock'));
  try {
    const journal = await openJournal(directories.stateDirectory);
    const logs = await openLogs(directories.logDirectory, stream.run);
    const silence = [
      stream.add(event => logs.listen(event), 'first'),
      stream.add(event => journal.append(event), 'first'),
    ];
    return {
      log: logs.path,
      journal,
      note: (step, line) => logs.note(step, line),
      async close() {
        for (const end of silence) end();
        logs.close();
        await journal.close();
        await lock.release();
      },
    };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** The logs of a run, for people: one file per step, and everything in all.log. */
interface RunLogs {
  /** The run's directory. */
  readonly path: string;
  /** Writes the relevant events to the log. */
  listen(event: Event): void;
  /** A line that is not an event, already masked: a command line, or an exit code. */
  note(step: string, line: string): void;
  close(): void;
}

/** Creates the run's directory, which only root can read. Errors are ignored: a run depends only on its journal. */
async function openLogs(directory: string, run: string): Promise<RunLogs> {
  const path = join(directory, run);
  await mkdir(path, { recursive: true, mode: 0o700 })
    .then(() => chmod(directory, 0o700))
    .catch(() => undefined);
  return new LogFiles(path);
}

class LogFiles implements RunLogs {
  readonly #descriptors = new Map<string, number>();

  constructor(readonly path: string) {}

  listen(event: Event): void {
    const line = logLine(event);
    if (line !== undefined) this.#write('step' in event ? event.step : undefined, event.time, line);
    // 200 new hosts have 4000 steps, and EL7 allows a unit 4096 open files.
    if (event.type === 'step-finished') this.#release(event.step);
  }

  note(step: string, line: string): void {
    this.#write(step, new Date().toISOString(), line);
  }

  close(): void {
    for (const name of this.#descriptors.keys()) this.#release(name);
  }

  #release(name: string): void {
    const descriptor = this.#descriptors.get(name);
    this.#descriptors.delete(name);
    if (descriptor !== undefined) closeSync(descriptor);
  }

  #write(step: string | undefined, time: string, line: string): void {
    this.#append('all', `${time} ${step === undefined ? '' : `[${step}] `}${line}\n`);
    if (step !== undefined) this.#append(step, `${time} ${line}\n`);
  }

  #append(name: string, text: string): void {
    try {
      let descriptor = this.#descriptors.get(name);
      if (descriptor === undefined) {
        descriptor = openSync(join(this.path, `${name.replace(/[^A-Za-z0-9._-]/g, '_')}.log`), 'a', 0o600);
        this.#descriptors.set(name, descriptor);
      }
      writeSync(descriptor, text);
    } catch {
      // Ignored, see openLogs.
    }
  }
}

function logLine(event: Event): string | undefined {
  switch (event.type) {
    case 'run-started':
      return `run ${event.run} of ${event.product} ${event.command} on ${event.host}`;
    case 'step-started':
      return 'begins';
    case 'change-started':
      return `change ${event.index + 1}: ${event.change.title}`;
    case 'change-finished':
      return `change ${event.index + 1} done after ${seconds(event.ms)}`;
    case 'step-withdrawn':
      return ['reverts:', ...event.changes.map(change => change.title)].join('\n    ');
    case 'output':
      return `${event.stream === 'stderr' ? '! ' : '| '}${event.line}`;
    case 'wait-started':
      return `waits until ${event.title}, at most ${seconds(event.timeoutMs)}`;
    case 'wait-finished':
      return `waited ${seconds(event.ms)} until ${event.title}`;
    case 'step-finished':
      return `${event.outcome} after ${seconds(event.ms)}`;
    case 'step-failed':
      return ['failed:', event.failure.message, ...(event.failure.seen ?? [])].join('\n    ');
    case 'answer':
      return `answered: ${event.choice}`;
    case 'run-finished':
      return `run ${event.outcome} after ${seconds(event.ms)}`;
    default:
      return undefined;
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
