import { describe, expect, it } from 'vitest';
import type { ExaminedMember, MemberCondition } from '../../source/cluster/diagnosis';
import { diagnosisOf } from '../../source/diagnosis/diagnose';
import { ALIVE, OLD, cluster, plain } from './examined-cluster';

describe('the proposed action', () => {
  it.each([
    [1, 'The only etcd member is healthy.'],
    [2, 'All 2 etcd members are healthy: quorum 2 of 2, may lose 0.'],
    [3, 'All 3 etcd members are healthy: quorum 2 of 3, may lose 1.'],
    [5, 'All 5 etcd members are healthy: quorum 3 of 5, may lose 2.'],
  ])('is nothing if all %d members are healthy', (count, summary) => {
    const found = diagnosisOf(cluster(Array.from({ length: count }, () => 'healthy')));
    expect(found).toMatchObject({ verdict: 'whole', summary, readd: [], willDo: [] });
  });

  it('is to remove a member that belongs to no master before a master is replaced', () => {
    const left = { id: 'c3', name: '', peerUrls: ['https://10.0.0.9:2380'], learner: true };
    const ill = cluster(['healthy', 'healthy', ['wiped', OLD]], { unknownMembers: [left] });
    const found = diagnosisOf(ill);
    expect([found.verdict, found.readd]).toEqual(['wait', []]);
    expect(found.summary).toContain('a member that has never run at https://10.0.0.9:2380');
    expect(found.hint).toMatch(/etcdctl --endpoints=https:\/\/\S+:2379 .*member remove c3`/);
  });

  it('is not a restore if a member that is not a master keeps the quorum', () => {
    const fourth = { id: 'c4', name: 'spare', peerUrls: ['https://10.0.0.9:2380'], learner: false };
    const two = cluster(['healthy', 'healthy', 'unreachable'], { voters: 4, unknownMembers: [fourth] });
    expect(diagnosisOf(two).verdict).toBe('wait');
    expect(diagnosisOf({ ...two, healthy: 0 }).verdict).toBe('quorum-lost');
  });

  it('is not a restore if this member is healthy and a firewall hides the others', () => {
    const found = diagnosisOf(cluster(['healthy', 'unreachable', 'unreachable']));
    expect([found.verdict, found.readd]).toEqual(['wait', []]);
    expect(found.hint).toContain('TCP 2379-2381');
  });

  it.each<readonly [string, MemberCondition, Partial<ExaminedMember>, string]>([
    [
      'was replaced',
      'address-changed',
      { ...OLD, newAddress: '10.0.0.13' },
      'master3 was replaced: same name, new address 10.0.0.13.',
    ],
    [
      'was about to be taken out',
      'ended',
      OLD,
      'The replacement of master3 was interrupted after its etcd had been stopped.',
    ],
    ['lost its data', 'wiped', OLD, "master3 has an empty disk: etcd's data is gone."],
    ['belongs to another cluster', 'other-cluster', OLD, 'etcd on master3 belongs to another cluster.'],
    ['has damaged data', 'corrupt', OLD, 'The data of etcd on master3 is damaged.'],
    ['differs from the others, as etcd says', 'corrupt', ALIVE, 'The data of etcd on master3 is damaged.'],
  ])('is to re-add a master that %s', (_, condition, more, summary) => {
    const found = diagnosisOf(cluster(['healthy', 'healthy', [condition, more]]));
    const now = more.healthy === true ? 3 : 2;
    expect(plain(found)).toEqual([
      'readd',
      'master3',
      `now ${now} of 3 voters, quorum 2; after remove 2 of 2, quorum 2; after add 3 of 3, quorum 2, may lose 1`,
    ]);
    expect(found.summary).toBe(summary);
    expect(found.willDo.slice(0, 5)).toEqual([
      'save a snapshot of etcd on master1 and master2, and verify it',
      'remove master3 (a1b2) from etcd',
      'move old data on master3 aside',
      'add master3 as a learner',
      'start it, and promote it to a voter once it has caught up',
    ]);
    expect(found.willDo.length).toBe(condition === 'address-changed' ? 6 : 5);
    expect(found.hint === undefined).toBe(condition !== 'wiped');
  });

  it.each<readonly [string, MemberCondition, Partial<ExaminedMember>, string]>([
    [
      'is not a member',
      'absent',
      { role: 'none' },
      'now 2 of 2 voters, quorum 2; after add 3 of 3, quorum 2, may lose 1',
    ],
    [
      'is a learner left behind',
      'learner',
      { role: 'learner' },
      'now 2 of 2 voters, quorum 2; after add 3 of 3, quorum 2, may lose 1',
    ],
    [
      'never ran, with a vote',
      'never-started',
      {},
      'now 2 of 3 voters, quorum 2; after add 3 of 3, quorum 2, may lose 1',
    ],
    [
      'has its vote, and takes no clients',
      'learner',
      { healthy: true },
      'now 3 of 3 voters, quorum 2; after add 3 of 3, quorum 2, may lose 1',
    ],
  ])('is to finish the interrupted addition of a master that %s', (_, condition, more, quorum) => {
    const found = diagnosisOf(cluster(['healthy', 'healthy', [condition, more]]));
    expect(plain(found)).toEqual(['readd', 'master3', quorum]);
    expect(found.willDo.join('\n')).not.toContain('from etcd');
  });

  it('is to re-add several masters in one run, in the order of the record', () => {
    const found = diagnosisOf(
      cluster(['healthy', 'healthy', ['wiped', OLD], 'healthy', ['wiped', { outgoing: 'c3' }]]),
    );
    expect(plain(found)).toEqual([
      'readd',
      'master3 master5',
      'now 3 of 5 voters, quorum 3; after remove 3 of 3, quorum 2; after add 5 of 5, quorum 3, may lose 2',
    ]);
    expect(found.willDo).toContain('remove master3 (a1b2), master5 (c3) from etcd');
  });

  it.each([
    [
      'one of three',
      cluster(['healthy', 'healthy', ['wiped', OLD]], { learners: false }),
      'now 2 of 3 voters, quorum 2; after remove 2 of 2, quorum 2; while it starts 2 of 3, quorum 2; after add 3 of 3, quorum 2, may lose 1',
    ],
    [
      'the second of two',
      cluster(['healthy', ['absent', { role: 'none' }]], { learners: false }),
      'now 1 of 1 voters, quorum 1; while it starts 1 of 2, quorum 2, no writes until it runs; after add 2 of 2, quorum 2, may lose 0',
    ],
  ])(
    'counts an added member as a voter immediately if etcd does not support learners: %s',
    (_, examined, sums) => {
      const found = diagnosisOf(examined);
      expect(found.quorum.join('; ')).toBe(sums);
      expect(found.willDo.join('; ')).toMatch(
        /; add master\d, which counts as a voter at once: .*; start it$/,
      );
    },
  );

  it('has no snapshot copy if the only other master is the one being re-added', () => {
    const { willDo } = diagnosisOf(cluster(['healthy', ['absent', { role: 'none' }]]));
    expect(willDo[0]).toBe('save a snapshot of etcd on master1, and verify it');
  });

  it('waits for the node of an unfinished member that runs, before it replaces another one', () => {
    const examined = cluster(['healthy', ['learner', { role: 'voter', healthy: true }], ['wiped', OLD]]);
    expect(diagnosisOf(examined).retryForS).toBeUndefined();
    const early = diagnosisOf({ ...examined, ready: ['master1', 'master3'] });
    expect(early).toMatchObject({ verdict: 'readd', readd: ['master3'], retryForS: 180 });
  });

  it('leaves masters that were not named unchanged, and mentions them', () => {
    const examined = cluster(['healthy', ['corrupt', ALIVE], ['wiped', OLD], 'healthy', 'healthy']);
    const found = diagnosisOf(examined, ['master3']);
    expect(plain(found).slice(0, 2)).toEqual(['readd', 'master3']);
    expect(found.hint).toMatch(/^master2 is left unchanged/);
    expect(diagnosisOf(examined, ['master5', 'master4'])).toMatchObject({
      verdict: 'whole',
      summary: 'master5, master4 need no repair.',
      readd: [],
    });
  });
});
