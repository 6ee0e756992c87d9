import { describe, expect, it } from 'vitest';
import type { Change } from '../../source/engine/change';
import { markedStep, RunFixture, stage } from './run-fixture';

const promote: Change = {
  kind: 'run',
  title: 'Promote',
  command: { file: 'promote', args: [] },
  timeoutMs: 1000,
  retry: { while: 'in sync with leader', withinMs: 30_000 },
};

/** A run of one step whose command fails `times` times with this stderr. */
function refusedRun(times: number, stderr: string) {
  const fixture = new RunFixture();
  let tries = 0;
  fixture.host.answer('promote', (_, host) => {
    tries += 1;
    if (tries <= times) return { code: 1, stderr };
    host.put('/done/promote', '');
    return {};
  });
  return fixture;
}

describe('a command with retries', () => {
  it('is retried every second until it succeeds, and its error is shown once', async () => {
    const fixture = refusedRun(7, 'Error: can only promote a learner in sync with leader\n');
    expect(await fixture.run([stage(markedStep('promote', [promote]))])).toBe('succeeded');
    expect(fixture.host.executed).toHaveLength(8);
    expect(fixture.clock.elapsed()).toBe(7000);
    expect(fixture.of('output').map(event => event.line)).toEqual([
      'Error: can only promote a learner in sync with leader',
      'still refused after 5 s, with retries for 30 s',
    ]);
    expect(fixture.of('change-started')).toHaveLength(1);
    expect(fixture.notes.filter(note => note.includes('in sync with leader'))).toHaveLength(6);
  });

  it('fails with the last error when the retry time runs out', async () => {
    const fixture = refusedRun(1000, 'not in sync with leader\n');
    expect(await fixture.run([stage(markedStep('promote', [promote]))])).toBe('failed');
    expect(fixture.host.executed).toHaveLength(31);
    expect(fixture.of('step-failed')[0]?.failure).toMatchObject({
      code: 'command-failed',
      seen: ['not in sync with leader'],
    });
  });

  it('is not retried after a different error', async () => {
    const fixture = refusedRun(1, 'member not found\n');
    expect(await fixture.run([stage(markedStep('promote', [promote]))])).toBe('failed');
    expect(fixture.host.executed).toHaveLength(1);
  });

  it('is not retried after the run is interrupted', async () => {
    const fixture = refusedRun(1000, 'not in sync with leader\n');
    fixture.stream.add(event => {
      if (event.type === 'output') fixture.abort.abort();
    });
    expect(await fixture.run([stage(markedStep('promote', [promote]))])).toBe('interrupted');
    expect(fixture.host.executed).toHaveLength(1);
  });
});
