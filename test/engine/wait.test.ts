import { describe, expect, it } from 'vitest';
import type { Condition, Probe } from '../../source/engine/change';
import { Stopped, waitUntil } from '../../source/engine/wait';
import { FakeClock } from '../support/fake-clock';
import { FakeHost } from '../support/fake-host';
import { answer } from '../support/http-answer';

const up: Condition = {
  kind: 'command',
  title: 'it is up',
  command: { file: 'up', args: [] },
  matches: 'ready',
};
const answering = {
  kind: 'request',
  title: 'etcd answers',
  request: { url: 'https://127.0.0.1:2379/health' },
  status: 200,
} as const;
const healthy: Probe = { ...answering, matches: '"true"' };

function wait(
  host: FakeHost,
  condition: Condition,
  timeoutMs = 60_000,
  signal = new AbortController().signal,
) {
  const progress: [number, string][] = [];
  const clock = new FakeClock();
  const met = waitUntil(host, condition, {
    timeoutMs,
    signal,
    clock,
    onProgress: (elapsedMs, lastError) => progress.push([elapsedMs, lastError]),
  });
  return { met, progress, clock };
}

describe('a wait', () => {
  it('checks immediately, and ends without delay if the condition is met', async () => {
    const { met, progress } = wait(new FakeHost().answer('up', 'ready'), up);
    expect(await met).toBe(0);
    expect(progress).toEqual([]);
  });

  it("reports the condition's own reason if its command fails without a message", async () => {
    const answers = [{ code: 1 }, { code: 1, stderr: 'denied' }];
    const host = new FakeHost().answer('up', () => answers.shift() ?? 'ready');
    const { met, progress } = wait(host, { ...up, unmet: 'it is down' });
    await met;
    expect(progress.map(([, error]) => error)).toEqual(['it is down', 'denied']);
  });

  it('for several conditions lasts until all hold together, and reports the first unmet one', async () => {
    const answers = ['booting', 'ready', 'ready', 'ready'];
    const healths = [503, 200];
    const host = new FakeHost()
      .answer('up', () => answers.shift() ?? 'booting')
      .respond(/health/, () => ({
        ...{ status: healths.shift() ?? 500, headers: {}, roundTripMs: 1 },
        body: '{"health":"true"}',
      }));
    const all: Condition = { kind: 'all', title: 'all is well', of: [up, healthy] };
    const { met, progress } = wait(host, all);
    await met;
    expect(progress.map(([, error]) => error)).toEqual([
      'not yet true: it is up (booting)',
      'not yet true: etcd answers (HTTP 503: health: true)',
    ]);
    expect([answers.length, healths.length]).toEqual([1, 0]);
    const late = wait(new FakeHost().answer('up', 'booting'), all, 5000);
    await expect(late.met).rejects.toThrow('Timed out after 5 s, waiting until all is well.');
  });

  it('reports the "unmet" text, and fails early if the response matches "never"', async () => {
    const bodies = ['not yet', 'not yet', 'lost'];
    const host = new FakeHost().respond(/health/, () => ({
      ...{ status: 404, headers: {}, roundTripMs: 1 },
      body: bodies.shift() ?? '',
    }));
    const { met, progress, clock } = wait(host, { ...healthy, unmet: 'not joined yet', never: '^lost' });
    await expect(met).rejects.toThrow(/Stopped waiting until etcd answers/);
    expect(progress.map(([, error]) => error)).toEqual(['not joined yet']);
    expect(clock.elapsed()).toBeLessThan(5000);
  });

  it('reports each new error immediately, and repeats the same one every five seconds', async () => {
    let asked = 0;
    const host = new FakeHost().respond(/health/, () => {
      asked += 1;
      if (asked === 1) return { error: 'connect ECONNREFUSED 127.0.0.1:2379' };
      if (asked < 20) return { status: 503, headers: {}, body: 'no leader\n', roundTripMs: 1 };
      return { status: 200, headers: {}, body: '{"health":"true"}', roundTripMs: 1 };
    });
    const { met, progress } = wait(host, healthy);
    const ms = await met;
    expect(ms).toBeGreaterThan(11_000);
    expect(ms).toBeLessThan(24_000);
    expect(progress[0]).toEqual([0, 'connect ECONNREFUSED 127.0.0.1:2379']);
    expect(progress.slice(1).every(([, error]) => error === 'HTTP 503: no leader')).toBe(true);
    const times = progress.map(([at]) => at);
    times.slice(1).forEach((at, index) => {
      expect(at - (times[index] ?? 0)).toBeLessThanOrEqual(7000);
    });
  });

  it('that times out reports what it waited for, and how often each error occurred', async () => {
    const host = new FakeHost().answer('up', { code: 1, stderr: 'x509: unknown authority\n' });
    const { met, clock } = wait(host, up, 20_000);
    await expect(met).rejects.toMatchObject({
      report: {
        code: 'timed-out',
        message: 'Timed out after 20 s, waiting until it is up.',
        seen: [expect.stringMatching(/^x509: unknown authority \(1\d times\)$/)],
      },
    });
    expect(clock.elapsed()).toBe(20_000);
  });

  it('requires the output to match the pattern, not only exit code 0', async () => {
    const host = new FakeHost().answer('up', 'starting\n');
    await expect(wait(host, up, 3000).met).rejects.toMatchObject({
      report: { seen: [expect.stringContaining('starting')] },
    });
  });

  it('stops immediately on abort, even while a check is pending', async () => {
    const stop = new AbortController();
    const host = new FakeHost().answer('up', () => {
      stop.abort();
      return new Promise(() => undefined);
    });
    await expect(wait(host, up, 60_000, stop.signal).met).rejects.toBeInstanceOf(Stopped);
  });

  it('keeps reporting progress while a check does not return', async () => {
    const stop = new AbortController();
    const host = new FakeHost().answer('up', () => new Promise(() => undefined));
    const { met, progress, clock } = wait(host, up, 60_000, stop.signal);
    const ended = expect(met).rejects.toBeInstanceOf(Stopped);
    while (progress.length < 3) await clock.sleep(100);
    stop.abort();
    await ended;
    expect(progress.map(([, error]) => error)).toEqual(['no answer yet', 'no answer yet', 'no answer yet']);
  });

  it('reports what a JSON response lacks, and rejects a response that is not JSON', async () => {
    const bodies = ['<html>', '{"items":[]}', '{"items":[1]}'];
    const host = new FakeHost().respond(/health/, () => ({
      ...{ status: 200, headers: {}, roundTripMs: 1 },
      body: bodies.shift() ?? '',
    }));
    const lacks = (body: unknown) =>
      (body as { items: unknown[] }).items.length === 0 ? 'none yet' : undefined;
    const { met, progress } = wait(host, { ...answering, lacks });
    await met;
    expect(progress.map(([, error]) => error)).toEqual([
      'the answer is something other than JSON',
      'none yet',
    ]);
    expect(bodies).toEqual([]);
  });
});

describe('a wait that watches for changes', () => {
  /** The revision increases with each change; `news` answers the watch request for a revision. */
  function watchedHost(news: (revision: string, clock: FakeClock) => Promise<string | { error: string }>) {
    const state = { revision: 1, asked: [] as number[], news: [] as number[], padding: 0, reports: 0 };
    const clock = new FakeClock();
    const host = new FakeHost()
      .respond(/health$/, () => {
        state.asked.push(clock.elapsed());
        return answer(`{"revision":${state.revision}}`.padEnd(state.padding));
      })
      .respond(/news/, async ({ url }) => {
        state.news.push(clock.elapsed());
        const reply = await news(url.replace(/^.*=/, ''), clock);
        return typeof reply === 'string' ? answer(reply) : reply;
      });
    const condition: Condition = {
      ...answering,
      lacks: body => ((body as { revision: number }).revision < 3 ? 'too old' : undefined),
      changed: body => ({
        request: { url: `https://10.0.0.1/news?since=${(body as { revision: number }).revision}` },
        matches: '^changed',
      }),
    };
    const waited = (timeoutMs = 60_000, signal = new AbortController().signal) =>
      waitUntil(host, condition, { timeoutMs, signal, clock, onProgress: () => (state.reports += 1) });
    return { state, clock, waited };
  }

  it('checks again only after a change', async () => {
    const { state, waited } = watchedHost(async (since, clock) => {
      await clock.sleep(20_000);
      state.revision = Number(since) + 1;
      return 'changed';
    });
    expect(await waited()).toBeGreaterThanOrEqual(40_000);
    expect(state.asked).toHaveLength(3);
    expect(state.news).toHaveLength(2);
  });

  it('checks again after the usual pause if the watch fails or reports no change', async () => {
    for (const reply of [{ error: 'connect ECONNREFUSED' }, '', 'expired']) {
      const { state, clock, waited } = watchedHost(() => {
        if (clock.elapsed() > 10_000) state.revision = 3;
        return Promise.resolve(reply);
      });
      await waited();
      expect(state.asked.length).toBeGreaterThan(8);
      expect(state.asked.length).toBeLessThan(20);
    }
  });

  it('limits its request rate if the server reports changes continuously', async () => {
    const { state, clock, waited } = watchedHost(() => {
      if (clock.elapsed() > 10_000) state.revision = 3;
      return Promise.resolve('changed');
    });
    await waited();
    expect(state.asked.length).toBeLessThan(50);
  });

  it.each([
    [2e6, 'changed', [0, 10_000, 20_000, 30_000]],
    [2e6, 'expired', [0, 10_000, 20_000, 30_000]],
    [9e6, 'changed', [0, 20_000, 30_000]],
  ])('reads a list of %i bytes less often, and keeps reporting: %s', async (padding, reply, asked) => {
    const { state, waited } = watchedHost(() => Promise.resolve(reply));
    state.padding = padding;
    await expect(waited(30_000)).rejects.toThrow('Timed out');
    expect(state.asked).toEqual(asked);
    expect(state.reports).toBeGreaterThanOrEqual(6);
  });

  it('stops immediately on abort, and times out even if changes keep arriving', async () => {
    const stop = new AbortController();
    const never = watchedHost(() => {
      stop.abort();
      return new Promise(() => undefined);
    });
    await expect(never.waited(60_000, stop.signal)).rejects.toBeInstanceOf(Stopped);
    const late = watchedHost(async (_, clock) => {
      await clock.sleep(4000);
      return 'changed';
    });
    await expect(late.waited(10_000)).rejects.toThrow('Timed out after 10 s');
  });
});
