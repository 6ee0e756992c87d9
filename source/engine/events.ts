import { randomBytes } from 'node:crypto';
import { systemClock, type Clock } from './watch';
import type { Event, EventBody, Listener } from './event';
import type { Redactor } from './redact';
import { stamp } from './format';

/** Sorts by time, and differs for two runs in the same second: 20261123T052415Z-1a2b. */
export function newRunId(date: Date): string {
  return `${stamp(date)}-${randomBytes(2).toString('hex')}`;
}

/** The position in a run's events: the next one gets the next number. */
export interface RunPosition {
  readonly run: string;
  readonly seq: number;
}

/** Creates events: numbered, with a time, masked, plain JSON, and the same frozen copy for every listener. */
export class EventStream {
  readonly run: string;
  readonly #redactor: Redactor;
  readonly #clock: Clock;
  #listeners: readonly Listener[] = [];
  #seq: number;

  /** `seq` is the number of the run's last event, if its first ones came from another process. */
  constructor(options: { readonly redactor: Redactor; readonly clock?: Clock } & Partial<RunPosition>) {
    this.#redactor = options.redactor;
    this.#seq = options.seq ?? 0;
    this.#clock = options.clock ?? systemClock;
    this.run = options.run ?? newRunId(this.#clock.date());
  }

  /** Calls the listener for every event from now on, after the given past ones. Returns a function that removes it. */
  add(listener: Listener, order: 'first' | 'last' = 'last'): () => void {
    this.#listeners = order === 'first' ? [listener, ...this.#listeners] : [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter(other => other !== listener);
    };
  }

  /** A listener that throws is removed, and the error is reported as a process warning: a broken screen does not stop an installation. */
  emit(body: EventBody): Event {
    this.#seq += 1;
    const event: Event = frozen({
      v: 1,
      seq: this.#seq,
      time: this.#clock.date().toISOString(),
      run: this.run,
      ...this.#redactor.copy(body),
    });
    for (const listener of this.#listeners) {
      try {
        listener(event);
      } catch (error) {
        this.#listeners = this.#listeners.filter(other => other !== listener);
        process.emitWarning(error instanceof Error ? error : String(error));
      }
    }
    return event;
  }
}

function frozen<Value>(value: Value): Value {
  if (typeof value === 'object' && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value);
    for (const part of Object.values(value)) frozen(part);
  }
  return value;
}
