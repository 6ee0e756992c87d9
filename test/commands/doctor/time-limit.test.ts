import { expect, it, onTestFinished, vi } from 'vitest';
import { TimeLimitedHost } from '../../../source/hosts/time-limited';
import { FakeHost } from '../../support/fake-host';

const HOUR_MS = 3_600_000;

it.each([2 * HOUR_MS, -2 * HOUR_MS])("doctor's time limit ignores a step of the clock by %i ms", stepMs => {
  onTestFinished(() => void vi.useRealTimers());
  const host = new TimeLimitedHost(new FakeHost(), HOUR_MS);
  vi.setSystemTime(Date.now() + stepMs);
  expect(Math.round(host.leftMs / HOUR_MS)).toBe(1);
});
