import { describe, expect, it } from 'vitest';
import { after, parallel, sequence, stageSequence } from '../../source/engine/schedule';
import type { Step } from '../../source/engine/step';
import { markedStep, stage } from './run-fixture';

const [a, b, c, d, e] = ['a', 'b', 'c', 'd', 'e'].map(id => markedStep(id, [])) as [
  Step,
  Step,
  Step,
  Step,
  Step,
];

function drawn(steps: readonly Step[]): readonly string[] {
  return steps.map(({ id, after: ids }) => `${id} <- ${ids.join(', ')}`);
}

describe('the order of steps', () => {
  it('in a sequence, the first steps of a part depend only on the last steps of the previous part', () => {
    expect(drawn(sequence(a, parallel(b, sequence(c, d)), e))).toEqual([
      ...['a <- ', 'b <- a', 'c <- a', 'd <- c', 'e <- b, d'],
    ]);
  });

  it('is kept across an empty part of a sequence', () => {
    expect(drawn(sequence(a, [], parallel(), b))).toEqual(['a <- ', 'b <- a']);
  });

  it('after() adds dependencies to the first steps of a part, keeps existing ones, and repeats none', () => {
    expect(drawn(after([a, [b], a], sequence(c, d)))).toEqual(['c <- a, b', 'd <- c']);
    expect(after([a, b], after([b], c)).after).toEqual(['b', 'a']);
    expect(drawn(sequence(a, after([b], c), d))).toEqual(['a <- ', 'c <- b, a', 'd <- c']);
  });

  it('continues from one stage to the next, and empty stages are omitted', () => {
    const stages = stageSequence(stage(...parallel(a, b)), stage(), stage(...sequence(c, d)));
    expect(stages.map(({ steps }) => drawn(steps))).toEqual([
      ['a <- ', 'b <- '],
      ['c <- a, b', 'd <- c'],
    ]);
  });
});
