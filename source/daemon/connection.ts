import { createConnection, type Socket } from 'node:net';
import type { Event, Question } from '../engine/event';
import { Failure } from '../engine/failure';
import type { Outcome, RunOptions } from '../installer';
import type { Final, Hello, readToClient, ToEngine } from './messages';
import { encode, Lines } from './protocol';

/** How long an engine may take to identify itself, because a busy host is slow when it starts. */
const PATIENCE_MS = 30_000;

/** The client's side of the socket, after the engine has identified itself. */
export class EngineConnection {
  #hello: Hello | undefined;
  readonly #socket: Socket;
  readonly #kept: (Event | undefined)[] = [];
  #listener: ((event: Event | undefined) => void) | undefined;
  /** How it ended; undefined if the engine disappeared without a message. */
  readonly final: Promise<Final | undefined>;

  private constructor(socket: Socket, read: typeof readToClient, greeted: () => void) {
    this.#socket = socket;
    const lines = new Lines();
    let final: Final | undefined;
    socket.setEncoding('utf8');
    socket.on('data', (piece: string) => {
      for (const message of lines.take(piece).map(read)) {
        if (message?.kind === 'hello') {
          if ('run' in message) this.#hello = message;
          greeted();
        } else if (message?.kind === 'event') {
          if (this.#listener === undefined) this.#kept.push(message.event);
          else this.#listener(message.event);
        } else if (message !== undefined) {
          final = message;
        }
      }
    });
    this.final = new Promise(resolve => {
      socket.on('close', () => resolve(final));
    });
  }

  /** Undefined if no engine answers there. */
  static async to(path: string): Promise<EngineConnection | undefined> {
    const socket = createConnection(path);
    const connected = new Promise<boolean>(resolve => {
      socket.on('connect', () => resolve(true));
      socket.on('close', () => resolve(false));
    });
    socket.on('error', () => undefined);
    // Load the parser of its messages only if there is an engine, because the first screen waits for this.
    if (!(await connected)) return undefined;
    const { readToClient: read } = await import('./messages');
    if (socket.destroyed) return undefined;
    let connection: EngineConnection | undefined;
    const there = await new Promise<boolean>(resolve => {
      const timer = setTimeout(resolve, PATIENCE_MS, false);
      connection = new EngineConnection(socket, read, () => {
        clearTimeout(timer);
        resolve(true);
      });
      socket.on('close', () => {
        clearTimeout(timer);
        resolve(false);
      });
    });
    if (!there) socket.destroy();
    return there ? connection : undefined;
  }

  /** Whether its version is compatible with this program; nothing else is known about an incompatible one. */
  get isOurs(): boolean {
    return this.#hello !== undefined;
  }

  get hello(): Hello {
    if (this.#hello === undefined) throw new Error('the engine has not identified itself');
    return this.#hello;
  }

  /** Calls it with every event of the run, from the start; with undefined for unknown events. */
  listen(listener: (event: Event | undefined) => void): void {
    for (const event of this.#kept.splice(0)) listener(event);
    this.#listener = listener;
  }

  send(message: ToEngine): void {
    if (this.#socket.writable) this.#socket.write(encode(message));
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** The question that is open after an event. */
export function stillOpen(open: Question | undefined, event: Event): Question | undefined {
  if (event.type === 'question') return event.question;
  const closed = event.type === 'run-finished' || (event.type === 'answer' && event.id === open?.id);
  return closed ? undefined : open;
}

/** A bug in the engine's process, with the stack there. */
class EngineFault extends Error {
  override readonly name = 'EngineFault';

  constructor(stack: string) {
    super('the connection to the engine was lost');
    this.stack = stack;
  }
}

/** Takes part in the run of an engine: passes on its events and questions, and the signals that stop it. `lastOutput` is the end of its process's log, after its exit. */
export async function follow(
  connection: EngineConnection,
  { listener, ask, signal, now, leave }: RunOptions,
  lastOutput: () => Promise<readonly string[]> = () => Promise.resolve([]),
): Promise<Outcome | 'left'> {
  const { past, asks, pid } = connection.hello;
  let heard = 0;
  let open: Question | undefined;
  const pose = (question: Question | undefined) => {
    if (question === undefined || !asks) return;
    const answer = (choice: string) => connection.send({ kind: 'answer', id: question.id, choice });
    void ask(question).then(answer, () => undefined);
  };
  connection.listen(event => {
    heard += 1;
    if (event !== undefined) {
      listener(event);
      open = stillOpen(open, event);
    }
    // Of the past questions, only an open one is asked.
    if (heard === past || (heard > past && event?.type === 'question')) pose(open);
  });
  const silence = [
    onAbort(signal, () => connection.send({ kind: 'stop' })),
    onAbort(now, () => connection.send({ kind: 'stop-now' })),
    onAbort(leave, () => connection.close()),
  ];
  try {
    const final = await connection.final;
    if (final === undefined && leave?.aborted === true) return 'left';
    return outcomeOf(final ?? (await gone(pid, lastOutput)));
  } finally {
    for (const end of silence) end();
  }
}

function onAbort(signal: AbortSignal | undefined, call: () => void): () => void {
  if (signal?.aborted === true) call();
  signal?.addEventListener('abort', call);
  return () => signal?.removeEventListener('abort', call);
}

function outcomeOf(final: Final): Outcome {
  if (final.kind === 'ended') return final.outcome;
  throw final.kind === 'refused' ? new Failure(final.report) : new EngineFault(final.stack);
}

async function gone(pid: number, lastOutput: () => Promise<readonly string[]>): Promise<Final> {
  const seen = await lastOutput();
  return {
    kind: 'refused',
    report: {
      code: 'engine-gone',
      message: `The process of the run (${pid}) exited unexpectedly: it was killed, or the host ran out of memory. Programs that it started keep running until they finish.`,
      hint: 'Run the same command again: it continues from there.',
      ...(seen.length === 0 ? {} : { seen }),
    },
  };
}
