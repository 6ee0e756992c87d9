import { expect, it, onTestFinished, vi } from 'vitest';
import { Session } from '../../source/screens/session/session';
import { stream } from './support/fake-installer';

it('an idle run is redrawn every 5 s after 30 s, and every second again after a key or a step', () => {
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
  /** In how many of the next seconds the clock on the screen is updated. */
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
