import { expect, it } from 'vitest';
import { withoutForks } from './process';

it('a process is not counted beside its parent, or if it is gone', () => {
  expect(withoutForks([process.pid, process.ppid])).toEqual([process.ppid]);
  expect(withoutForks([process.pid, 2 ** 30])).toEqual([process.pid]);
});
