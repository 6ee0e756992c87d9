import { spawnSync } from 'node:child_process';
import { beforeAll, describe, expect, it } from 'vitest';
import type { Change } from '../../../source/engine/change';
import { examine } from '../../../source/diagnosis/examine';
import { apply } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import { AlarmedHost } from './alarmed-host';
import { QUOTA } from '../../fakes/etcd-storage';
import { installed, type Installed } from './installed';
import { verdictCheck, recoveryWork } from './recovery';

const GIVEN = { command: 'readd-member' } as never;

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

async function mend(
  host: AlarmedHost,
  before: (change: Change) => void = () => undefined,
): Promise<readonly string[]> {
  const { stages } = await recoveryWork(host, GIVEN);
  const steps = stages.flatMap(stage => stage.steps);
  return apply(
    steps.filter(({ id }) => id !== 'etcdctl' && id !== 'verify-cluster'),
    host,
    before,
  );
}

const full = (release?: AlarmedHost['release']) =>
  new AlarmedHost(made, MASTERS[0], release).fill('master1').raise('NOSPACE', 'master1');
/** master3's data differs, and etcd's alarm names the member `blamed`. */
const corrupt = (blamed: string | null = 'master3', release?: AlarmedHost['release']) => {
  const host = new AlarmedHost(made, MASTERS[0], release).raise('CORRUPT', blamed ?? undefined);
  host.hashes.set('master3', 78);
  return host;
};

describe('an alarm is not mistaken for a lost quorum or a missing leader', () => {
  it.each(['3.3.15', '3.4.13', '3.4.23', '3.5.6'] as const)('with etcd %s', async release => {
    const found = await examine(full(release));
    expect(found).toMatchObject({ verdict: 'readd', readd: [], quorum: ['now 3 of 3 voters, quorum 2'] });
    expect(found?.summary).toMatch(
      /^etcd is full and refuses writes \(alarm NOSPACE\): master1: its database has 2\.0 GiB of a quota of 2\.0 GiB/,
    );
    expect(found?.members.map(({ condition }) => condition)).toEqual(['full', 'healthy', 'healthy']);
    expect(found?.members.map(({ healthy }) => healthy)).toEqual([true, true, true]);
    expect(found?.willDo).toEqual([
      'save a snapshot of etcd on master1, and verify it',
      'compact etcd to its latest revision',
      'defragment its members one at a time, the leader last',
      'verify that each is smaller than its quota, and clear the alarm NOSPACE',
    ]);
    expect(found?.hint).toMatch(/--quota-backend-bytes/);
    const findings = await verdictCheck(GIVEN).run(full(release));
    expect(findings.map(({ level }) => level)).toEqual(['warning', 'ok', 'ok', 'ok']);
  });

  it.each(['3.4.13', '3.4.23', '3.5.6'] as const)(
    'if one member has missed the alarm, with etcd %s',
    async release => {
      const well = { status: 200, headers: {}, roundTripMs: 1, body: '{"health":"true"}' };
      const host = full(release).respond('https://10.0.0.3:2381/health', well);
      expect((await examine(host))?.members.map(({ condition }) => condition)).toEqual([
        'full',
        'healthy',
        'healthy',
      ]);
    },
  );

  it.each(['3.4.13', '3.4.23'] as const)('if alarms cannot be listed, with etcd %s', async release => {
    const host = full(release).respond(/maintenance\/alarm$/, { error: 'no answer within 5 s' });
    const found = await examine(host);
    expect(found).toMatchObject({ verdict: 'wait', readd: [] });
    expect(found?.summary).toMatch(
      /^3 of 3 voters answer and have a leader, but report that they are unhealthy/,
    );
  });

  it('unless the quorum is really lost too', async () => {
    const host = full();
    for (const name of ['master2', 'master3']) host.broken.add(name);
    expect((await examine(host))?.verdict).toBe('quorum-lost');
  });
});

describe('a full etcd', () => {
  it.each([
    [3e9, 2 ** 31, false],
    [1e9, 2 ** 31, true],
    [3e9, -1, true],
    [0, 0, false],
  ])('of %d bytes fits a quota of %d: %s', async (size, quota, hasRoom) => {
    const scripts: string[] = [];
    await mend(full(), change => {
      if (change.kind === 'run' && change.command.args[1]?.includes('awk') === true)
        scripts.push(change.command.args[1]);
    });
    const metrics = `etcd_mvcc_db_total_size_in_bytes ${size}\\netcd_server_quota_backend_bytes ${quota}\\n`;
    const { status } = spawnSync('sh', ['-c', `curl() { printf '${metrics}'; }\n${scripts[0] ?? 'exit 9'}`]);
    expect(status).toBe(hasRoom ? 0 : 1);
  });

  it('is saved, compacted and defragmented (the leader last), and also loses an alarm raised meanwhile', async () => {
    const host = full().fill('master2');
    await mend(host, change => {
      if (change.kind === 'run' && change.title.startsWith('Compact')) host.raise('NOSPACE', 'master2');
    });
    expect(host.deeds).toEqual([
      'compact',
      'defrag master2',
      'defrag master3',
      'defrag master1',
      'clear NOSPACE',
      'clear NOSPACE',
    ]);
    expect(await examine(host)).toMatchObject({ verdict: 'whole' });
    expect(await host.list('/var/lib/kube-el7-install/snapshots')).toContainEqual(
      expect.stringMatching(/before-clearing-NOSPACE\.json$/),
    );
    expect([...host.copies]).toEqual([]);
    expect(await mend(host)).toEqual([]);
  });

  it.each([
    ['all of it', QUOTA + 1],
    ['nearly all of it', Math.round(0.97 * QUOTA)],
  ])('keeps its alarm if %s is in use, and the hint is to raise the quota', async (_, live) => {
    const host = full().fill('master1', { live });
    const { stages } = await recoveryWork(host, GIVEN);
    const step = stages.flatMap(stage => stage.steps).find(({ id }) => id === 'etcd-make-room');
    await expect(mend(host)).rejects.toThrow();
    expect(host.alarms).toHaveLength(1);
    const report = await step?.diagnose?.(host, { code: 'command-failed', message: 'exit code 1' });
    expect(report).toMatchObject({ code: 'etcd-full' });
    expect(report?.message).toMatch(/master1: its database has (?:2\.0|1\.9) GiB of a quota of 2\.0 GiB/);
    expect(report?.hint).toMatch(/--quota-backend-bytes=8589934592/);
  });

  it('is reported with the original error if the defragmentation fails', async () => {
    const host = full();
    const { stages } = await recoveryWork(host, GIVEN);
    const step = stages.flatMap(stage => stage.steps).find(({ id }) => id === 'etcd-make-room');
    host.databases.set('master1', { size: QUOTA + 4096, used: 20_480, live: 20_480 });
    const failure = { code: 'command-failed', message: 'no space left on device' };
    expect((await step?.diagnose?.(host, failure))?.message).toContain(failure.message);
  });

  it('has its alarm cleared before a master is replaced', async () => {
    const host = full();
    host.empty('master3');
    const found = await examine(host);
    expect(found).toMatchObject({ verdict: 'readd', readd: ['master3'] });
    expect((await mend(host)).slice(0, 3)).toEqual(['masters-save', 'etcd-make-room', 'masters-copy']);
    expect(host.deeds.slice(0, 2)).toEqual(['compact', 'defrag master2']);
    expect(host.deeds.indexOf('clear NOSPACE')).toBeLessThan(host.deeds.indexOf('remove master3'));
    expect(await examine(host)).toMatchObject({ verdict: 'whole' });
  });

  it('is repaired by a second run if the first one is killed', () => killedAnywhere(full));
});

describe('etcd members whose data differs', () => {
  it.each([
    ['as etcd says', 'master3'],
    ['though etcd blames another one', 'master1'],
    ['though etcd blames nobody', null],
  ])('are found by their hashes, %s', async (_, blamed) => {
    const found = await examine(corrupt(blamed));
    expect(found?.members.map(({ condition }) => condition)).toEqual(['healthy', 'healthy', 'corrupt']);
    expect(found).toMatchObject({ verdict: 'readd', readd: ['master3'] });
    expect(found?.summary).toMatch(
      /^etcd refuses writes \(alarm CORRUPT\): the data of master3 differs from that of master1 and master2\./,
    );
    expect(found?.willDo.slice(0, 3)).toEqual([
      'save a snapshot of etcd on master1 and master2, and verify it',
      'remove master3 (a3) from etcd',
      'verify that the remaining members have the same data, and clear the alarm CORRUPT',
    ]);
  });

  it.each(['3.3.15', '3.4.13', '3.4.23', '3.5.6'] as const)(
    'are repaired with etcd %s: the differing member is removed, the alarm is cleared, and the member rejoins empty',
    async release => {
      const host = corrupt('master3', release);
      await mend(host);
      expect(host.deeds.slice(0, 2)).toEqual(['remove master3', 'clear CORRUPT']);
      // Its host drops the old state first, and does not restart with the cluster pod's manifest.
      const turns = host.givenTurns.map(turn => turn.split(' ')[0]);
      expect(turns).toEqual(['out', 'start', 'vote', 'cluster']);
      expect([...host.who].sort()).toEqual(['master1', 'master2', 'master3']);
      expect(host.members.find(({ name }) => name === 'master3')?.id).not.toBe('163');
      expect([...host.turns.values()]).toEqual(['cluster', 'cluster', 'cluster']);
    },
  );

  it.each([
    [3000, 2900],
    [4600, 3900],
    [9000, 8000],
  ])('are found if one has drifted to revision %i, compacted at %i', async (revision, compacted) => {
    const host = corrupt();
    host.revisions.set('master3', () => [revision, compacted]);
    expect(await examine(host)).toMatchObject({ verdict: 'readd', readd: ['master3'] });
    // A member that is catching up is not replaced.
    let reached = revision;
    host.revisions.set('master3', () => [(reached += 1), compacted]);
    expect((await examine(host))?.readd).toEqual([]);
  });

  it('are repaired by a second run if the first one is killed', () => killedAnywhere(corrupt));

  it('are left unchanged if no majority agrees, and each data set is named', async () => {
    const host = corrupt();
    host.hashes.set('master2', 79);
    const found = await examine(host);
    expect(found).toMatchObject({ verdict: 'wait', readd: [], willDo: [] });
    expect(found?.summary).toMatch(
      /no majority of the 3 voters agrees: master1 has one set of data; master2 has one set of data; master3 has one set of data/,
    );
    expect(await recoveryWork(host, GIVEN)).toMatchObject({
      stages: [],
      refused: { code: 'recovery-refused' },
    });
  });

  it('are not repaired from the master whose data differs', async () => {
    const host = new AlarmedHost(made, MASTERS[2]).raise('CORRUPT', 'master3');
    host.hashes.set('master3', 78);
    expect(await examine(host)).toMatchObject({
      verdict: 'wait',
      hint: 'Run this on a master with the correct data: master1 and master2.',
    });
  });

  it('only have the alarm cleared if their hashes turn out to match', async () => {
    const host = new AlarmedHost(made).raise('CORRUPT', 'master2');
    expect((await examine(host))?.summary).toBe(
      'etcd refuses writes (alarm CORRUPT): master1, master2 and master3 have the same data at revision 4711.',
    );
    await mend(host);
    expect(host.deeds).toEqual(['clear CORRUPT']);
  });

  it('keep the alarm if their hashes differ again just before it is cleared', async () => {
    const host = new AlarmedHost(made).raise('CORRUPT', 'master2');
    const { stages } = await recoveryWork(host, GIVEN);
    const steps = stages.flatMap(stage => stage.steps).filter(({ id }) => id === 'etcd-clear-corrupt');
    host.hashes.set('master2', 80);
    await expect(apply(steps, host)).rejects.toThrow(/The alarm CORRUPT is not cleared/);
    expect(host.alarms).toHaveLength(1);
  });

  it('are identified by a startup error only if the running members agree', async () => {
    const host = new AlarmedHost(made);
    host.broken.add('master3');
    host.answer(/^kubectl .* logs /, 'etcdmain: 3 found data inconsistency with peers\n');
    expect((await examine(host))?.members[2]?.condition).toBe('corrupt');
    // Its data may be the correct one, because the running members disagree too.
    host.hashes.set('master2', 79);
    const found = await examine(host);
    expect(found?.members[2]?.condition).toBe('unreachable');
    expect(found).toMatchObject({ verdict: 'wait', readd: [] });
  });

  it('are repaired before space is freed, if etcd is also full', async () => {
    const host = corrupt().fill('master1').raise('NOSPACE', 'master1');
    await mend(host);
    expect(host.deeds.filter(deed => !deed.startsWith('defrag'))).toEqual([
      ...['remove master3', 'clear CORRUPT', 'compact', 'clear NOSPACE'],
    ]);
    expect(host.who).toHaveLength(3);
  });
});

async function killedAnywhere(begin: () => AlarmedHost): Promise<void> {
  const whole = begin();
  const moments: AlarmedHost[] = [];
  await mend(whole, () => moments.push(whole.copy()));
  expect(moments.length).toBeGreaterThan(8);
  for (const host of moments) {
    await mend(host);
    // The re-added member has the same data as the member that it copied from.
    host.hashes.set('master3', 77);
    expect(await examine(host)).toMatchObject({ verdict: 'whole' });
    expect([...host.who].sort()).toEqual([...whole.who].sort());
  }
}

it('does not wait for a lost master after it has cleared an alarm', async () => {
  const host = full();
  host.broken.add('master3');
  const ids = (await recoveryWork(host, GIVEN)).stages.at(-1)?.steps.map(({ id }) => id);
  expect(ids?.filter(id => /master\d$/.test(id))).toEqual([expect.stringMatching(/master2$/)]);
});
