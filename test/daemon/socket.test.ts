import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { createConnection, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { attachLines, engineAtWork } from '../../source/commands/attach/index';
import type { ProcessContext } from '../../source/run/process-context';
import { EngineConnection, follow } from '../../source/daemon/connection';
import { peek } from '../../source/daemon/last-run';
import { readToClient } from '../../source/daemon/messages';
import { EngineServer } from '../../source/daemon/server';
import type { Event, EventBody } from '../../source/engine/event';
import type { RunOptions } from '../../source/installer';
import { connected, eventsOf, folder, QUESTION } from './places';
import { until } from '../support/until';

const output = (line: string): EventBody => ({ type: 'output', step: 'one', stream: 'stdout', line });

async function engine(asks = true) {
  const directory = folder();
  const onStop = vi.fn();
  const onStopNow = vi.fn();
  const server = await EngineServer.open({ directory, run: 'a-run', asks, onStop, onStopNow });
  onTestFinished(() => server.end({ kind: 'ended', outcome: 'failed' }, 0));
  return { server, directory, own: join(directory, 'a-run.sock'), onStop, onStopNow };
}

/** Follows the run as the screens do, and records the events and questions. */
function taking(connection: EngineConnection, more: Partial<RunOptions> = {}) {
  const heard: Event[] = [];
  const ask = vi.fn((): Promise<string> => new Promise(() => undefined));
  const end = follow(connection, {
    listener: event => heard.push(event),
    ask,
    signal: new AbortController().signal,
    ...more,
  });
  end.catch(() => undefined);
  return { heard, ask, end };
}

describe('the socket of an engine', () => {
  it('is private, and is published as engine.sock only after the first event', async () => {
    const { server, directory, own } = await engine();
    expect(statSync(own).mode & 0o777).toBe(0o600);
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    expect(await peek(directory)).toBeUndefined();
    for (const event of eventsOf([output('1')])) server.listener(event);
    await until(() => existsSync(join(directory, 'engine.sock')));
    expect((await peek(directory))?.events).toHaveLength(1);
    await server.end({ kind: 'ended', outcome: 'succeeded' });
    expect(readdirSync(directory)).toEqual([]);
  });

  it('sends all events and the outcome to every client, even one that connects late', async () => {
    const { server, own } = await engine();
    const events = eventsOf(['1', '2', '3', '4'].map(output));
    const first = taking(await connected(own));
    for (const event of events.slice(0, 3)) server.listener(event);
    await until(() => first.heard.length === 3);
    const late = taking(await connected(own));
    for (const event of events.slice(3)) server.listener(event);
    await server.end({ kind: 'ended', outcome: 'succeeded' });
    expect(await Promise.all([first.end, late.end])).toEqual(['succeeded', 'succeeded']);
    expect(first.heard).toEqual(events);
    expect(late.heard).toEqual(events);
  });

  it('is not blocked by a slow or disconnected client', async () => {
    const { server, own } = await engine();
    const stalled = createConnection(own);
    stalled.pause();
    const gone = createConnection(own);
    await Promise.all([stalled, gone].map(socket => new Promise(resolve => socket.once('connect', resolve))));
    gone.destroy();
    const quick = taking(await connected(own));
    const events = eventsOf(
      Array.from({ length: 4000 }, (_, index) => output(`${index} ${'x'.repeat(1000)}`)),
    );
    for (const event of events) server.listener(event);
    await until(() => quick.heard.length === 4000);
    stalled.destroy();
  });

  it('accepts the first valid answer, and only to the open question', async () => {
    const { server, own } = await engine();
    const [one, other] = [await connected(own), await connected(own)];
    const asked = server.ask(QUESTION);
    one.send({ kind: 'answer', id: 'another', choice: 'quit' });
    one.send({ kind: 'answer', id: QUESTION.id, choice: 'no such choice' });
    one.send({ kind: 'answer', id: QUESTION.id, choice: 'retry' });
    expect(await asked).toBe('retry');
    const again = server.ask({ ...QUESTION, id: 'failed-one-2' });
    other.send({ kind: 'answer', id: QUESTION.id, choice: 'retry' });
    other.send({ kind: 'answer', id: 'failed-one-2', choice: 'quit' });
    expect(await again).toBe('quit');
  });

  it('ignores malformed messages', async () => {
    const { own, onStop, onStopNow } = await engine();
    const rude = createConnection(own);
    rude.write(`\0\n[]\nnull\n{"kind":7}\n{"kind":"answer"}\n${'x'.repeat(200_000)}\n`);
    const connection = await connected(own);
    connection.send({ kind: 'stop' });
    await until(() => onStop.mock.calls.length === 1);
    expect(onStopNow).not.toHaveBeenCalled();
    rude.destroy();
  });

  it('asks a new client the open question, but not those already answered', async () => {
    const { server, own } = await engine();
    const before = { ...QUESTION, id: 'failed-zero-1' };
    const past = eventsOf([
      { type: 'question', question: before },
      { type: 'answer', id: before.id, choice: 'retry' },
      { type: 'question', question: QUESTION },
    ]);
    const early = taking(await connected(own), { ask: () => new Promise(() => undefined) });
    const asked = server.ask(QUESTION);
    for (const event of past) server.listener(event);
    await until(() => early.heard.length === 3);
    const ask = vi.fn(() => Promise.resolve('retry'));
    taking(await connected(own), { ask });
    expect(await asked).toBe('retry');
    expect(ask.mock.calls).toEqual([[QUESTION]]);
  });

  it('asks no client if the run is not interactive', async () => {
    const { server, own } = await engine(false);
    const one = taking(await connected(own));
    for (const event of eventsOf([{ type: 'question', question: QUESTION }])) server.listener(event);
    await until(() => one.heard.length === 1);
    expect(one.ask).not.toHaveBeenCalled();
  });

  it('forwards stop requests, and a client can detach without stopping the run', async () => {
    const { own, onStop, onStopNow } = await engine();
    const [stop, now, leave] = [new AbortController(), new AbortController(), new AbortController()];
    const leaving = taking(await connected(own), { leave: leave.signal });
    taking(await connected(own), { signal: stop.signal, now: now.signal });
    leave.abort();
    expect(await leaving.end).toBe('left');
    expect(onStop).not.toHaveBeenCalled();
    stop.abort();
    await until(() => onStop.mock.calls.length === 1);
    now.abort();
    await until(() => onStopNow.mock.calls.length === 1);
  });

  it("that closes unexpectedly is reported as engine-gone, with the engine's last output", async () => {
    const { own } = await engine();
    const connection = await connected(own);
    const end = follow(
      connection,
      {
        listener: () => undefined,
        ask: () => Promise.reject(new Error()),
        signal: new AbortController().signal,
      },
      () => Promise.resolve(['FATAL ERROR: out of memory']),
    );
    connection.close();
    await expect(end).rejects.toMatchObject({
      report: { code: 'engine-gone', seen: ['FATAL ERROR: out of memory'] },
    });
  });

  it('that does not exist gives no connection', async () => {
    const directory = folder();
    expect(await EngineConnection.to(join(directory, 'none.sock'))).toBeUndefined();
  });
});

describe('an engine of another version', () => {
  it('is reported as engine-other-version, not as absent', async () => {
    const directory = folder();
    const other = createServer(socket => socket.end('{"kind":"hello","v":99,"past":0}\n'));
    await new Promise<void>(resolve => other.listen(join(directory, 'engine.sock'), resolve));
    onTestFinished(() => {
      other.close();
    });
    await expect(engineAtWork(directory)).rejects.toMatchObject({
      report: { code: 'engine-other-version' },
    });
    expect(await peek(directory)).toBeUndefined();
    expect(await engineAtWork(folder())).toBeUndefined();
  });

  it('that was killed leaves a socket that the next engine removes', async () => {
    const directory = folder();
    // A socket without a listener: it was bound, and then its program was killed.
    const killed = join(directory, 'killed.sock');
    const program = `require('net').createServer().listen('${killed}', () => process.kill(process.pid, 'SIGKILL'))`;
    spawnSync(process.execPath, ['-e', program]);
    expect(existsSync(killed)).toBe(true);
    const server = await EngineServer.open({
      ...{ directory, run: 'next', asks: false },
      ...{ onStop: () => undefined, onStopNow: () => undefined },
    });
    for (const event of eventsOf([output('1')])) server.listener(event);
    await until(() => !existsSync(killed));
    await server.end({ kind: 'ended', outcome: 'succeeded' }, 0);
    expect(readdirSync(directory)).toEqual([]);
  });
});

describe('a message from the socket', () => {
  const hello = { kind: 'hello', v: 1, run: 'a-run', pid: 1, since: 'now', asks: true, past: 1 };

  it.each([
    { ...hello, past: -1 },
    { ...hello, pid: undefined },
    { kind: 'ended', outcome: 'done' },
    { kind: 'refused', report: { code: 'locked' } },
    { kind: 'refused', report: { code: 'x', message: 'x', seen: 'line' } },
    { kind: 'fault' },
    { kind: 'news' },
    null,
    [],
  ])('is rejected if it is invalid: %j', value => {
    expect(readToClient(JSON.stringify(value))).toBeUndefined();
  });

  it('may have unknown fields or a newer version', () => {
    for (const more of [
      { ...hello, load: 1 },
      { kind: 'hello', v: 2 },
    ])
      expect(readToClient(JSON.stringify(more))).toEqual(more);
  });

  it.each([{ v: 2 }, { line: 5 }, { stream: 'stdlog' }])(
    'that is an unknown event is skipped, but counts as a past event: %j',
    async odd => {
      const { server, own, directory } = await engine();
      const [first, second] = eventsOf([output('1'), output('2')]) as [Event, Event];
      server.listener({ ...first, ...odd } as Event);
      server.listener(second);
      const { heard } = taking(await connected(own));
      await until(() => heard.length === 1);
      expect(heard).toEqual([second]);
      await until(() => existsSync(join(directory, 'engine.sock')));
      expect((await peek(directory))?.events).toEqual([second]);
    },
  );
});

it.each([
  ['hangUp', 129],
  ['signal', 130],
])('attach without screens leaves the run alone after %s, and exits with %i', async (cause, code) => {
  const { own, onStop } = await engine();
  const never = new AbortController().signal;
  const quiet: Partial<ProcessContext> = { print: vi.fn(), complain: vi.fn(), signal: never, hangUp: never };
  const context = { ...quiet, [cause]: AbortSignal.abort() } as ProcessContext;
  expect(await attachLines(await connected(own), 'plain', context)).toBe(code);
  expect(onStop).not.toHaveBeenCalled();
});
