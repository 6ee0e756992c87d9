import { expect, it } from 'vitest';
import { simulate } from './simulation';

it.each(['nodes add', 'upgrade'] as const)(
  'each further node costs %s the same round trips',
  async task => {
    const tripsOf = async (nodes: number) => (await simulate(task, nodes, 0)).roundTrips;
    const [two, four, six] = [await tripsOf(2), await tripsOf(4), await tripsOf(6)];
    expect(four).toBeGreaterThan(two);
    expect(six - four).toBe(four - two);
  },
  120_000,
);
