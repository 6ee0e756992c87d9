import { expect, it, onTestFinished, vi } from 'vitest';
import { Session } from '../../source/screens/session/session';
import { stream } from './support/fake-installer';

it('a run that only waits is drawn every five seconds after thirty, and every second again after a key or a step', () => {
  vi.useFakeTimers({ now: 0 });
  const session = new Session({
    follow: () => new Promise(() => undefined),
    product: 'kube-el7-install 0.1.0',
    size: { columns: 80, rows: 24 },
    clock: () => Date.now(),
  });
  onTestFinished(() => {
    session.close();
    vi.useRealTimers();
  });
  /** How many of the next seconds change the clock on the screen. */
  const drawnIn = (seconds: number): number =>
    Array.from({ length: seconds }).filter(() => {
      vi.advanceTimersByTime(1000);
      return session.state.now === Date.now();
    }).length;
  session.open();
  expect([drawnIn(30), drawnIn(20)]).toEqual([30, 4]);
  session.dispatch({ type: 'key', key: 'down' });
  expect([drawnIn(30), drawnIn(20)]).toEqual([30, 4]);
  stream('succeeded').slice(0, 3).forEach(session.listen);
  expect(drawnIn(30)).toBe(30);
});
