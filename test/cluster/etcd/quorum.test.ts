import { describe, expect, it } from 'vitest';
import { afterRemoval, afterStop, countVoters, missingQuorum } from '../../../source/cluster/etcd/quorum';

const OUTGOING = {
  'healthy voter': { healthy: true },
  'unhealthy voter': { healthy: false },
  learner: { healthy: true, learner: true },
};

describe('the quorum guard', () => {
  it.each([
    ['healthy voter', 1, 1, 'after', 'after'],
    ['healthy voter', 2, 2, undefined, 'after'],
    ['healthy voter', 3, 3, undefined, undefined],
    ['healthy voter', 2, 3, 'after', 'after'],
    ['healthy voter', 3, 4, undefined, 'after'],
    ['healthy voter', 4, 5, undefined, undefined],
    ['healthy voter', 3, 5, 'after', 'after'],
    ['unhealthy voter', 1, 2, 'before', 'before'],
    ['unhealthy voter', 2, 3, undefined, undefined],
    ['unhealthy voter', 1, 3, 'before', 'before'],
    ['unhealthy voter', 2, 4, 'before', 'before'],
    ['unhealthy voter', 3, 5, undefined, undefined],
    ['learner', 1, 1, undefined, undefined],
    ['learner', 2, 3, undefined, undefined],
    ['learner', 1, 2, 'before', 'before'],
  ] as const)('%s, %i of %i healthy: removal %s, stop %s', (kind, healthy, voters, removal, stop) => {
    const before = { voters, healthy };
    expect(missingQuorum({ before, after: afterRemoval(before, OUTGOING[kind]) })).toBe(removal);
    expect(missingQuorum({ before, after: afterStop(before, OUTGOING[kind]) })).toBe(stop);
  });

  it.each([
    [2, 3, undefined],
    [1, 2, 'after'],
    [0, 0, 'after'],
  ])('judges %i of %i remaining voters without the count before: %s', (healthy, voters, missing) => {
    expect(missingQuorum({ after: { voters, healthy } })).toBe(missing);
  });
});

describe('the count of voters', () => {
  const masters = [1, 2, 3].map(at => ({ hostname: `master${at}`, address: `127.0.0.${at}` }));
  const member = (at: number, learner = false) => ({
    id: `${at}`,
    name: `master${at}`,
    peerUrls: [`https://127.0.0.${at}:2380`],
    learner,
  });

  it.each([
    ['all are healthy', [member(1), member(2), member(3)], [1, 2, 3], 3, 3],
    ['one was not asked', [member(1), member(2), member(3)], [1, 2], 2, 3],
    ['a learner is healthy', [member(1), member(2), member(3, true)], [1, 3], 1, 2],
    ['a healthy master is no member', [member(1), member(2)], [1, 3], 1, 2],
    ['a voter is no master', [member(1), member(2), member(4)], [1, 2, 4], 2, 3],
    ['there is no list', undefined, [1, 2], 2, 0],
  ])('if %s', (_, members, answering, healthy, voters) => {
    const answers = new Map(answering.map(at => [`127.0.0.${at}`, { healthy: true }]));
    expect(countVoters({ started: true, members, answers, alarms: [] }, masters)).toEqual({
      voters,
      healthy,
    });
  });
});
