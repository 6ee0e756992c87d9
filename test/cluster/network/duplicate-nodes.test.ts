import { describe, expect, it } from 'vitest';
import { duplicateNodes } from '../../../source/cluster/network/duplicate-nodes';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';

const NOW = new Date('2027-01-03T12:00:00Z');
const ago = (minutes: number): string => new Date(NOW.getTime() - minutes * 60_000).toISOString();
const node = { metadata: { name: 'master3' }, status: { nodeInfo: { bootID: 'a' } } };

const boot = (id: string, from: number, to: number, count = 9, name = 'master3') => ({
  involvedObject: { name },
  message: `Node ${name} has been rebooted, boot id: ${id}`,
  ...{ count, firstTimestamp: ago(from), lastTimestamp: ago(to) },
});

/** The event with the time at which the apiserver has stored it. */
const stored = (minutes: number, event: object) => ({
  ...event,
  metadata: { creationTimestamp: ago(minutes) },
});

function found(reboots: readonly object[]) {
  const host = new FakeHost()
    .respond(/default\/events/, answer({ items: reboots }))
    .respond(/nodes\/master3$/, answer(node));
  const here = { hostname: 'master1', address: '10.0.0.1' };
  return duplicateNodes(host, { here, masters: [here, { hostname: 'master3', address: '10.0.0.33' }] }, NOW);
}

describe('several hosts as one node', () => {
  it.each([
    ['two boots are reported in turns', [boot('a', 2, 0), boot('b', 2.1, 0.1)]],
    ['one clock is behind', [boot('a', 2, 0), stored(2, boot('b', 32, 30))]],
    ['one clock is ahead', [boot('a', 2, 0), stored(2, boot('b', -5, -7))]],
    ['the kubelets have been throttled', [boot('a', 900, 4), boot('b', 900, 9)]],
  ])('are found if %s', async (_, reboots) => {
    expect((await found(reboots))?.map(({ fix }) => fix)).toEqual([expect.stringContaining('10.0.0.33')]);
  });

  it.each([
    ['a host booted twice, and could not update its node', [boot('b', 9, 6), boot('a', 4, 1)]],
    ['the first of two boots was stored late', [stored(6, boot('b', 16, 6)), boot('a', 4, 1)]],
    ['its clock was also set back', [boot('a', 9, 6), boot('b', 4, 1)]],
    ['another boot was reported once', [boot('a', 4, 1), boot('b', 2, 2, 1)]],
    ['two nodes booted together', [boot('a', 2, 0), boot('b', 2, 0, 9, 'worker1')]],
    ['the remaining host was rebooted', [boot('b', 9, 3), boot('c', 9, 3), boot('a', 1, 1, 1)]],
    ['it is long over', [boot('a', 40, 20), boot('b', 40, 20)]],
  ])('are not found if %s', async (_, reboots) => {
    expect(await found(reboots)).toEqual([]);
  });
});
