import { describe, expect, it } from 'vitest';
import { diagnosisOf } from '../../source/diagnosis/diagnose';
import type { ExaminedCluster } from '../../source/diagnosis/members';
import { ALIVE, OLD, cluster, plain } from './examined-cluster';

describe('the verdict is to wait for the operator', () => {
  it.each<readonly [string, ExaminedCluster, RegExp, RegExp]>([
    [
      'where a host is gone',
      cluster(['healthy', 'healthy', ['unreachable', { detail: 'no route to host' }]]),
      /^master3 is unavailable: no route to host\. The other masters keep running\.$/,
      /set up a new one with the same name/,
    ],
    [
      'where two hosts are gone',
      cluster([
        'healthy',
        'healthy',
        ['unreachable', { detail: 'a' }],
        'healthy',
        ['unreachable', { detail: 'b' }],
      ]),
      /^master3 and master5 are unavailable: master3: a; master5: b\. The other masters keep running\.$/,
      /set up a new one/,
    ],
    [
      'where a new host has joined and is not Ready',
      cluster(
        ['healthy', 'healthy', ['address-changed', { ...OLD, detail: 'its node now has another address' }]],
        {
          ready: ['master1', 'master2'],
        },
      ),
      /^The host of master3 seems to be up, but its etcd is not ready: its node now has another address\. The other masters keep running\.$/,
      /has just joined takes a minute or two/,
    ],
    [
      'where a host that is heard of runs no etcd yet',
      cluster(['healthy', 'healthy', ['unreachable', { detail: 'refused' }]], { reporting: ['master3'] }),
      /^The host of master3 seems to be up, but its etcd is not ready: refused\./,
      /journalctl -u kubelet/,
    ],
    [
      "where etcd's log says why it does not work",
      cluster(['healthy', 'healthy', ['unreachable', { detail: 'no certificate', advice: 'Restart it.' }]], {
        reporting: ['master3'],
      }),
      /^master3 is unavailable: no certificate\./,
      /^Restart it\.$/,
    ],
    [
      'where only a clock is off',
      cluster(['healthy', 'healthy', ['clock-off', { healthy: true }]]),
      /^The clock of master3 is wrong; etcd is healthy otherwise\.$/,
      /^Set it/,
    ],
    [
      'where an alarm is raised that nobody here knows',
      cluster(['healthy', 'healthy', ['wiped', OLD]], { alarms: [{ member: 'a1', kind: 'number 7' }] }),
      /an alarm that this program does not know: number 7/,
      /bin\/etcdctl --endpoints=https:\S+ --cacert=.* alarm list/,
    ],
    [
      'where nobody leads yet',
      cluster(['healthy', 'healthy', 'healthy'], { healthy: 0, alive: 2 }),
      /^2 of 3 voters answer, which is enough/,
      /Check again in a few seconds/,
    ],
    [
      'where it is this host itself',
      cluster([['wiped', { ...OLD, detail: "etcd's data is not there" }], 'healthy', 'healthy']),
      /^This host itself is unhealthy: etcd's data is not there\.$/,
      /^Run this on a healthy master: master2 and master3\.$/,
    ],
    [
      'where voters that answer have no leader',
      cluster(['healthy', 'healthy', 'healthy'], { healthy: 1 }),
      /^3 of 3 voters answer, which is enough, but they have not elected a leader yet\.$/,
      /that the masters reach each other/,
    ],
    [
      'where a single one has no leader, which no other master is asked about',
      cluster(['healthy'], { healthy: 0 }),
      /^The only etcd member answers, but is not healthy yet: it has no leader\.$/,
      /^(?!.*masters).*check the disk with \/var\/lib\/etcd/,
    ],
  ])('%s', (_, examined, summary, hint) => {
    const found = diagnosisOf(examined);
    expect(found).toMatchObject({ verdict: 'wait', readd: [], willDo: [] });
    expect(found.summary).toMatch(summary);
    expect(found.hint).toMatch(hint);
  });

  it('if another voter does not answer, because etcd then adds no member', () => {
    const found = diagnosisOf(
      cluster(['healthy', 'healthy', ['wiped', OLD], 'healthy', ['unreachable', { detail: 'no route' }]]),
    );
    expect(found).toMatchObject({ verdict: 'wait', readd: [], willDo: [] });
    expect(found.summary).toMatch(/^master3 cannot be replaced yet: .*: master5 \(no route\)\.$/);
    expect(found.hint).toMatch(/^This is possible as soon as master5 is healthy again/);
  });

  it('if only one of two failed masters is named', () => {
    const examined = cluster(['healthy', 'healthy', ['wiped', OLD], 'healthy', ['wiped', OLD]]);
    expect(diagnosisOf(examined, ['master3'])).toMatchObject({ verdict: 'wait', readd: [] });
    expect(diagnosisOf(examined, ['master3', 'master5']).verdict).toBe('readd');
  });

  it('if there would be a second learner', () => {
    const learner = ['learner', { role: 'learner' }] as const;
    const found = diagnosisOf(
      cluster(['healthy', 'healthy', ['absent', { role: 'none' }], learner], { ready: ['master3'] }),
    );
    expect(found.verdict).toBe('wait');
    expect(found.summary).toContain('master4');
  });
});

describe('removing a running member', () => {
  it('is refused for one of two, because etcd would lose its quorum', () => {
    const found = diagnosisOf(cluster(['healthy', ['corrupt', ALIVE]]));
    expect(found).toMatchObject({
      verdict: 'refused',
      readd: [],
      summary:
        'Removing master2 would leave 1 healthy of 2 voters, and the quorum is 2: etcd would accept no more writes.',
      hint: expect.stringMatching(
        /snapshot save.*remove it while it still answers .*--key=\S+ member remove a1b2`/,
      ) as string,
    });
  });

  it('is refused if another member is down, and the hint names that member', () => {
    const found = diagnosisOf(
      cluster(['healthy', ['corrupt', ALIVE], 'healthy', ['unreachable', { role: 'none' }]], { voters: 4 }),
    );
    expect(found).toMatchObject({
      verdict: 'refused',
      summary: expect.stringMatching(/2 healthy of 4/) as string,
    });
    expect(found.hint).toBe('This is possible as soon as master4 is healthy again. Then check again.');
  });

  it('is allowed for only one of several at a time', () => {
    const found = diagnosisOf(cluster(['healthy', ['corrupt', ALIVE], ['corrupt', ALIVE]]));
    expect(plain(found)).toEqual([
      'readd',
      'master2',
      'now 3 of 3 voters, quorum 2; after remove 2 of 2, quorum 2; after add 3 of 3, quorum 2, may lose 1',
    ]);
    expect(found.hint).toMatch(/^master3 is left unchanged/);
  });
});

describe('the quorum is lost', () => {
  const gone = ['unreachable', {}] as const;

  it.each<readonly [string, ExaminedCluster, string]>([
    [
      'with two of three',
      cluster(['healthy', gone, gone], { healthy: 0 }),
      "1 of etcd's 3 voters is left, and the quorum is 2: etcd accepts no writes until more are back.",
    ],
    [
      'with one of two',
      cluster(['healthy', gone], { healthy: 0 }),
      "1 of etcd's 2 voters is left, and the quorum is 2: etcd accepts no writes until more are back.",
    ],
    [
      'with three of five',
      cluster(['healthy', gone, gone, gone, 'healthy'], { healthy: 0 }),
      "2 of etcd's 5 voters are left, and the quorum is 3: etcd accepts no writes until more are back.",
    ],
    [
      'where nobody answers at all',
      cluster([gone], { voters: 0 }),
      'No etcd member answers: nothing can be read or written.',
    ],
  ])('%s', (_, examined, summary) => {
    const found = diagnosisOf(examined);
    expect(found).toMatchObject({ verdict: 'quorum-lost', summary, readd: [] });
    expect(found.hint).toMatch(/nothing is lost\. Only if/);
  });

  it('and the hint names the masters that must come back', () => {
    expect(diagnosisOf(cluster(['healthy', gone, gone], { healthy: 0 })).hint).toMatch(
      /^If master2 and master3 can/,
    );
    expect(diagnosisOf(cluster([gone], { voters: 0 })).hint).toMatch(/^See etcd's log: .* nothing is lost/);
  });
});
