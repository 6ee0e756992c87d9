import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { awaitEngine, exitCodeOf } from '../../source/commands/attach/index';
import { EngineServer } from '../../source/daemon/server';
import { statusOf, statusLines } from '../../source/daemon/status';
import type { Event } from '../../source/engine/event';
import { takeLock } from '../../source/engine/lock';
import { folder, QUESTION } from './places';
import { until } from '../support/until';

function recorded(name: string): readonly Event[] {
  return readFileSync(new URL(`../fixtures/runs/${name}.jsonl`, import.meta.url), 'utf8')
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as Event);
}

/** A host's state, with a journal of these events. */
function stateWith(events: readonly Event[] = []): { readonly directory: string; readonly state: string } {
  const state = join(folder(), 'state');
  mkdirSync(state);
  if (events.length > 0) {
    writeFileSync(join(state, 'journal.jsonl'), events.map(event => `${JSON.stringify(event)}\n`).join(''));
  }
  return { directory: folder(), state };
}

async function lines({ directory, state }: ReturnType<typeof stateWith>): Promise<string> {
  return statusLines(await statusOf(directory, state)).join('\n');
}

/** An engine that has sent these events. */
async function engineAfter(events: readonly Event[], directory: string): Promise<EngineServer> {
  const server = await EngineServer.open({
    directory,
    run: events[0]?.run ?? '',
    asks: true,
    onStop: () => undefined,
    onStopNow: () => undefined,
  });
  onTestFinished(() => server.end({ kind: 'ended', outcome: 'failed' }, 0));
  for (const event of events) server.listener(event);
  await until(() => existsSync(join(directory, 'engine.sock')));
  return server;
}

describe('the status with no run in progress', () => {
  it('says so if there is no earlier run either', async () => {
    expect(await lines(stateWith())).toBe(
      'No run is in progress, and this host has no record of an earlier one.',
    );
    expect(await statusOf('/nowhere', '/nowhere')).toMatchObject({ v: 1, state: 'none' });
  });

  it('shows how the last run ended', async () => {
    const output = await lines(stateWith(recorded('failed')));
    expect(output).toMatch(
      /^No run is in progress\.\nThe last one, install on master1, run failed, failed at /,
    );
    expect(output).toContain('Control plane            failed');
    expect(output).toContain("the apiserver's image cannot be pulled");
    const fine = await statusOf('/nowhere', stateWith(recorded('succeeded')).state);
    expect(fine).toMatchObject({ state: 'ended', run: { outcome: 'succeeded', host: 'master1' } });
    expect(fine.run?.stages.every(({ state }) => state === 'changed' || state === 'unchanged')).toBe(true);
    expect(fine.process).toBeUndefined();
  });

  it('shows an unfinished run as interrupted, and how to resume it', async () => {
    const output = await lines(stateWith(recorded('succeeded').slice(0, 60)));
    expect(output).toContain('was interrupted at 2026-03-02 03:00:');
    expect(output).toContain('Run the same command again: it continues from there.');
    expect(output).not.toContain('Awaited');
  });

  it('gives the exit code of the last run to a script that attaches too late', async () => {
    const after = async (events?: readonly Event[]): Promise<number> =>
      exitCodeOf(await statusOf('/nowhere', stateWith(events).state));
    expect(await after()).toBe(0);
    expect(await after(recorded('succeeded'))).toBe(0);
    expect(await after(recorded('failed'))).toBe(1);
    expect(await after(recorded('succeeded').slice(0, 60))).toBe(130);
  });

  it('counts truncated or altered lines of the journal as unreadable', async () => {
    const place = stateWith(recorded('succeeded').slice(0, 60));
    const journal = join(place.state, 'journal.jsonl');
    appendFileSync(journal, 'x\0y\n{"v":1,"seq":99,"ti');
    expect(await lines(place)).toMatch(/\n2 lines of \S+ cannot be read \(truncated, or altered\)/);
    writeFileSync(journal, '\xff\xfe\n');
    const { state, journal: said } = await statusOf(place.directory, place.state);
    expect([state, said.unreadableLines]).toEqual(['none', 1]);
  });

  it('shows the previous run if the latest journal is empty', async () => {
    const place = stateWith();
    const text = recorded('succeeded')
      .map(event => JSON.stringify(event))
      .join('\n');
    writeFileSync(join(place.state, 'journal-20260302T030000Z-0001.jsonl'), text);
    writeFileSync(join(place.state, 'journal.jsonl'), '');
    expect((await statusOf(place.directory, place.state)).run?.outcome).toBe('succeeded');
  });

  it('names a process that holds the lock, and shows only a run of that process', async () => {
    const place = stateWith(recorded('succeeded'));
    const lock = await takeLock(join(place.state, 'lock'));
    expect(await lines(place)).toContain(`Process ${process.pid} of the installer has been running since`);
    expect((await statusOf(place.directory, place.state)).run).toBeUndefined();
    const started = { ...recorded('failed')[0], time: new Date(Date.now() + 1000).toISOString() };
    writeFileSync(join(place.state, 'journal.jsonl'), `${JSON.stringify(started)}\n`);
    expect((await statusOf(place.directory, place.state)).run?.id).toBe('failed');
    await lock.release();
  });
});

describe('the status of a run in progress', () => {
  it('shows its process, stages, current wait with its last error, and how to attach', async () => {
    const { directory, state } = stateWith();
    const events = recorded('succeeded');
    const until = events.findIndex(event => event.type === 'wait-progress' && event.step === 'etcd-manifest');
    await engineAfter(events.slice(0, until + 1), directory);
    const status = await statusOf(directory, state);
    expect(status).toMatchObject({ state: 'at-work', process: { pid: process.pid, attachable: true } });
    expect(status.run?.awaited[0]?.lastError).toContain('connection refused');
    const output = statusLines(status).join('\n');
    expect(output).toContain('is in progress: process');
    expect(output).toContain('kube-el7-install attach');
    expect(output).toContain('etcd                     running: Start etcd');
    expect(output).toContain('last error: dial tcp');
  });

  it('says that it waits for an answer', async () => {
    const { directory, state } = stateWith();
    const [first] = recorded('failed');
    const events = recorded('failed').slice(0, -1);
    const asked = { ...first, type: 'question', question: QUESTION } as unknown as Event;
    await engineAfter([...events, asked], directory);
    const output = await lines({ directory, state });
    expect(output).toContain('The run waits for an answer. Run kube-el7-install attach');
    expect(output).toContain(QUESTION.text);
    expect(output).toContain('Failed\n  the apiserver');
  });
});

describe('attach, while an engine holds the lock and is still planning', () => {
  async function attaching() {
    const { directory, state } = stateWith(recorded('succeeded'));
    const lock = await takeLock(join(state, 'lock'));
    const lines: string[] = [];
    const found = awaitEngine(
      { run: directory, state },
      line => lines.push(line),
      new AbortController().signal,
    );
    await until(() => lines.length > 0);
    return { directory, lock, found };
  }

  it('waits until the engine accepts connections', async () => {
    const { directory, found } = await attaching();
    await engineAfter(recorded('succeeded').slice(0, 60), directory);
    const connection = await found;
    expect(connection).toMatchObject({ isOurs: true });
    if (typeof connection !== 'number') connection.close();
  });

  it('exits with 1 if the run is refused, even though the previous run succeeded', async () => {
    const { lock, found } = await attaching();
    await lock.release();
    expect(await found).toBe(1);
  });
});
