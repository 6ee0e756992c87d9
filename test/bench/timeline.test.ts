import { expect, it } from 'vitest';
import { confirmedAt, timeline } from './timeline';

it('shows when each step ran, and omits steps that took almost no time', () => {
  const line = (second: number, type: string, step?: string): string =>
    JSON.stringify({ time: new Date(second * 1000).toISOString(), type, step });
  const output = [
    line(100, 'run-started'),
    line(101, 'step-started', 'etcd'),
    line(101, 'step-started', 'sysctls'),
    line(101.1, 'step-finished', 'sysctls'),
    line(104.5, 'step-finished', 'etcd'),
    '',
  ].join('\n');
  expect(timeline(output)).toBe('   1.0 –   4.5    3.5 s  etcd');
});

it('uses the end of the checks as the confirmation time, not the start of the run', () => {
  const output = ['check-started', 'preflight-finished', 'run-started']
    .map((type, second) => JSON.stringify({ time: new Date(second * 1000).toISOString(), type }))
    .join('\n');
  expect(confirmedAt(output)).toBe(1000);
  expect(() => confirmedAt('')).toThrow('the checks have not finished');
});
