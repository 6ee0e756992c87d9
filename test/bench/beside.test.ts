import { expect, it } from 'vitest';
import { inTurns } from './beside';

it('two archives take turns at being measured first, and keep their own results', async () => {
  let count = 0;
  expect(await inTurns(3, ['ours', 'theirs'], side => Promise.resolve(`${side} ${(count += 1)}`))).toEqual([
    ['ours 1', 'ours 4', 'ours 5'],
    ['theirs 2', 'theirs 3', 'theirs 6'],
  ]);
});
