import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { interfaceOf } from './facts';

/** One fact a line, with an empty line between two kinds. */
function textOf(facts) {
  const kindOf = fact => fact?.split(' ')[0];
  return facts
    .map((fact, at) => `${at > 0 && kindOf(fact) !== kindOf(facts[at - 1]) ? '\n' : ''}${fact}\n`)
    .join('');
}

describe('the public interface', () => {
  let facts;
  beforeAll(async () => {
    facts = await interfaceOf(process.cwd());
  });

  // `vitest -u` writes it.
  it('is the approved one', async () => {
    await expect(textOf(facts)).toMatchFileSnapshot('interface.approved.txt');
  });

  // If a fact is only written in a new way in the source, teach facts.ts or formats.ts that way.
  it('has the stored formats of each release, and all that its user docs show', () => {
    const released = readFileSync('test/interface/released.txt', 'utf8').split('\n').filter(Boolean);
    expect(released.length).toBeGreaterThan(500);
    expect(released.filter(fact => !facts.includes(fact))).toEqual([]);
  });
});
