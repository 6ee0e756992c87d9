import { join } from 'node:path';
import type { Event, Question } from '../engine/event';
import { Failure, messageOf } from '../engine/failure';
import { CURRENT_JOURNAL, earlierJournals, readJournal } from '../engine/journal';
import { applyEvent } from '../engine/view/run';
import { EMPTY_RUN, type RunState } from '../engine/view/run-types';
import { EngineConnection, stillOpen } from './connection';
import type { Hello } from './messages';
import { engineSocket } from './protocol';

/** A run as described by its events. */
export interface RecordedRun {
  readonly run: RunState;
  readonly id: string;
  readonly command: string;
  /** ISO 8601. */
  readonly since: string;
  /** The time of the last event. */
  readonly until: string;
  /** The number of its unreadable or unknown events. */
  readonly lost: number;
}

/** The run in a list of events; undefined if none has started. Invalid events are skipped and counted. */
export function recordedRun(events: readonly Event[], skipped = 0): RecordedRun | undefined {
  const start = events.find(event => event.type === 'run-started');
  if (start?.type !== 'run-started') return undefined;
  let run = EMPTY_RUN;
  let lost = skipped;
  for (const event of events.filter(one => one.run === start.run)) {
    try {
      run = applyEvent(run, event);
    } catch {
      lost += 1;
    }
  }
  const until = events[events.length - 1]?.time ?? start.time;
  return { run, id: start.run, command: start.command, since: start.time, until, lost };
}

/** None on a host where the installer has never run. */
async function earlier(stateDirectory: string): Promise<readonly string[]> {
  const names = await earlierJournals(stateDirectory).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  });
  return names.map(name => join(stateDirectory, name));
}

/** The latest run in the journal, with the journal's path; without a run, the number of invalid lines. */
export async function lastRun(
  stateDirectory: string,
): Promise<{ readonly path: string; readonly inputs?: RecordedRun; readonly lost: number }> {
  const path = join(stateDirectory, CURRENT_JOURNAL);
  try {
    let lost = 0;
    for (const each of [path, ...(await earlier(stateDirectory))]) {
      const { events, skipped, version } = await readJournal(each);
      if (events.length === 0 && version !== undefined)
        (await import('../engine/stored-formats')).refuseLater('journal', each, version);
      lost += skipped;
      const inputs = recordedRun(events, skipped);
      // A run that was interrupted before its first event leaves an empty journal, so use the previous one.
      if (inputs !== undefined) return { path: each, lost, inputs };
    }
    return { path, lost };
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw new Failure({
      code: 'journal-unreadable',
      message: `The journal ${path} cannot be read: ${messageOf(error)}.`,
      hint: 'Run this as root, on the host that the installer runs on.',
    });
  }
}

/** The events of a running engine, and its open question. */
export interface Peeked {
  readonly hello: Hello;
  readonly events: readonly Event[];
  readonly question?: Question;
}

/** Reads the state of the running engine without taking part; undefined if there is none of this version. */
export async function peek(directory: string): Promise<Peeked | undefined> {
  const connection = await EngineConnection.to(engineSocket(directory));
  if (connection?.isOurs !== true) {
    connection?.close();
    return undefined;
  }
  const { hello } = connection;
  const events: Event[] = [];
  let heard = 0;
  const complete = new Promise<void>(resolve => {
    if (hello.past === 0) resolve();
    connection.listen(event => {
      heard += 1;
      if (heard <= hello.past && event !== undefined) events.push(event);
      if (heard === hello.past) resolve();
    });
  });
  await Promise.race([complete, connection.final]);
  connection.close();
  const question = hello.asks ? events.reduce(stillOpen, undefined) : undefined;
  return { hello, events, ...(question === undefined ? {} : { question }) };
}
