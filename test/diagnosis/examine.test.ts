import { beforeAll, describe, expect, it } from 'vitest';
import type { Arguments } from '../../source/installer';
import { examine } from '../../source/diagnosis/examine';
import { installed, type Installed } from '../commands/readd/installed';
import { ReaddHost } from '../commands/readd/readd-host';
import { FakeHost } from '../support/fake-host';
import { verdictCheck, recoveryWork } from '../commands/readd/recovery';

const RECORDED = '/var/lib/kube-el7-install/etcd-cluster-id';

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

const given = (more: Partial<Arguments> = {}): Arguments =>
  ({ command: 'readd-member', ...more }) as Arguments;
const date = (ahead: number) => ({ date: new Date(Date.now() + ahead).toUTCString() });
const BODY = { status: 200, headers: {}, roundTripMs: 1 };

function heads(...all: readonly Readonly<Record<string, string>>[]): ReaddHost {
  const host = new ReaddHost(made);
  for (const [at, head] of all.entries()) host.heads.set(`master${at + 1}`, head);
  return host;
}

describe('the diagnosis of three masters', () => {
  const ID = { 'x-etcd-cluster-id': 'c1' };

  it.each<readonly [string, () => ReaddHost, string, string]>([
    ['all well', () => heads({ ...ID, ...date(0) }, { ...ID, ...date(0) }, ID), 'whole', 'healthy'],
    ['one silent', () => lostOne(), 'wait', 'unreachable'],
    ['one of another cluster', () => heads(ID, ID, { 'x-etcd-cluster-id': 'ff' }), 'readd', 'other-cluster'],
    [
      'one whose clock is an hour ahead',
      () => heads(ID, ID, { ...ID, ...date(3_600_000) }),
      'wait',
      'clock-off',
    ],
    ['one with an empty disk', () => new ReaddHost(made).empty('master3'), 'readd', 'wiped'],
    [
      'one at another address',
      () => new ReaddHost(made).replace('master3', '10.0.0.13'),
      'readd',
      'address-changed',
    ],
    [
      'one whose etcd says that its data is damaged',
      () => lostOne().answer(/^kubectl .* logs /, 'ok\n{"level":"fatal","error":"walpb: crc mismatch"}\n'),
      'readd',
      'corrupt',
    ],
    ['a learner left behind', () => learner(), 'readd', 'learner'],
    [
      'one that is about to be swapped',
      () => swapping(host => host.pods.set('master3', 'etcd-init')),
      'readd',
      'learner',
    ],
    [
      'one whose Job was not removed',
      () => swapping(host => host.jobs.set('master3', 'Complete')),
      'readd',
      'learner',
    ],
  ])('%s', async (_, begin, verdict, condition) => {
    const host = begin();
    const found = await examine(host);
    expect([found?.verdict, found?.members[2]?.condition]).toEqual([verdict, condition]);
    expect(host.changes).toEqual([]);
  });

  it('is not made on a host that is not a master, and the repair is refused', async () => {
    expect(await examine(new FakeHost())).toBeUndefined();
    expect(await verdictCheck(given()).run(new FakeHost())).toEqual([]);
    expect(await recoveryWork(new FakeHost(), given())).toMatchObject({
      stages: [],
      refused: { code: 'recovery-refused' },
    });
  });

  it.each<readonly [string, readonly number[], RegExp]>([
    [
      'accepts writes alone',
      [1],
      /^etcd on master2 and master3 belongs to another cluster than etcd on master1/,
    ],
    ['has no quorum', [1, 2, 3], /^etcd on master2 and master3 belongs to another cluster/],
  ])('keeps a majority that is in another cluster if the local etcd %s', async (_, listed, summary) => {
    const other = { 'x-etcd-cluster-id': 'ff' };
    const members = listed.map(at => ({
      id: 160 + at,
      peerURLs: [`https://10.0.0.${at}:2380`],
      name: `m${at}`,
    }));
    const host = heads(other, ID, ID)
      .respond(/10\.0\.0\.1:2380\/members/, { ...BODY, headers: other, body: JSON.stringify(members) })
      .respond(/10\.0\.0\.1:2381\/health/, {
        ...BODY,
        body: `{"health":"${String(listed.length === 1)}"}`,
      });
    const found = await examine(host);
    expect([found?.verdict, found?.readd, found?.sources]).toEqual(['wait', [], undefined]);
    expect(found?.summary).toMatch(summary);
    expect(found?.hint).toContain('run `kube-el7-install readd-member` on master2');
  });

  it.each([
    [
      'of another cluster than the recorded one',
      { [RECORDED]: 'c2' },
      /^etcd on master1 has the data of another cluster/,
    ],
    ['empty', {}, /^etcd on master1 is empty/],
  ])('does not trust a local etcd that is %s', async (_, files, summary) => {
    const host = heads(ID, {}, {})
      .empty('master3')
      .respond(/\/kv\/range$/, { ...BODY, body: '{"header":{}}' });
    for (const [path, text] of Object.entries(files)) host.put(path, text);
    const found = await examine(host);
    expect([found?.verdict, found?.readd]).toEqual(['wait', []]);
    expect(found?.summary).toMatch(summary);
  });

  it('accepts a new cluster ID if another master has it too, as after a restore there', async () => {
    const host = heads(ID, ID, ID)
      .empty('master3')
      .put('/var/lib/kube-el7-install/etcd-cluster-id', 'earlier\n');
    expect((await examine(host))?.verdict).toBe('readd');
  });

  it("blames this host's clock if the other clocks agree", async () => {
    const found = await examine(heads(date(0), date(-3_600_000), date(-3_600_000)));
    expect(found?.members.map(({ condition }) => condition)).toEqual(['clock-off', 'healthy', 'healthy']);
    expect(found?.summary).toMatch(
      /^This host itself is unhealthy: its clock is 3\d{3} s ahead of that of the other masters/,
    );
    expect(found?.hint).toMatch(/^Set its clock/);
  });

  it.each([
    ['wait', 'cluster'],
    ['readd', 'out'],
  ])('has the verdict %s if a master outside the member list has the etcd turn %s', async (verdict, turn) => {
    const other = { 'x-etcd-cluster-id': 'ff' };
    const host = heads(ID);
    host.broken.add('master3');
    host.members = host.members.slice(0, 1);
    host.turns.set('master2', turn);
    host.respond(({ url, certFile }) => certFile !== undefined && /10\.0\.0\.2:238[01]/.test(url), {
      ...{ ...BODY, status: 503, headers: other },
      body: '{"health":"false"}',
    });
    expect((await examine(host))?.verdict).toBe(verdict);
  });

  it('does not count a member of another cluster for the quorum', async () => {
    const host = heads(ID, ID, { 'x-etcd-cluster-id': 'ff' });
    expect((await examine(host))?.quorum[0]).toBe('now 2 of 3 voters, quorum 2');
  });

  function lostOne(): ReaddHost {
    const host = new ReaddHost(made);
    host.broken.add('master3');
    return host;
  }

  function swapping(begin: (host: ReaddHost) => void): ReaddHost {
    const host = new ReaddHost(made);
    host.turns.set('master3', 'cluster');
    begin(host);
    return host;
  }

  function learner(): ReaddHost {
    const host = new ReaddHost(made);
    host.members = host.members.map((one, at) => (at === 2 ? { ...one, learner: true } : one));
    return host;
  }
});

describe('the preflight check of readd-member', () => {
  const admitting = () => new ReaddHost(made).respond(/dryRun=All$/, { ...BODY, status: 201, body: '{}' });

  it('passes if a master can be re-added, and shows the quorum calculation', async () => {
    const findings = await verdictCheck(given()).run(admitting().empty('master3'));
    expect(findings.map(({ level }) => level)).toEqual(['ok', 'ok', 'warning', 'ok']);
    expect(findings[3]?.message).toMatch(/Quorum: now 2 of 3 voters, quorum 2; after remove 2 of 2/);
  });

  it('retries while the voters answer but have not elected a leader yet', async () => {
    let unled = 6;
    const denied = { ...BODY, status: 503, body: '{"health":"false"}' };
    const host = admitting()
      .empty('master3')
      .respond(({ url }) => url.includes(':2381/health') && (unled -= 1) >= 0, denied)
      .respond(({ url }) => url.endsWith(':2381/metrics') && unled >= 0, { ...BODY, body: '' });
    expect((await examine(host))?.summary).toMatch(/have not elected a leader yet/);
    unled = 3;
    const findings = await verdictCheck(given(), 10).run(host);
    expect(findings.at(-1)).toMatchObject({ level: 'ok' });
    expect(unled).toBeLessThan(0);
  });

  it('offers no restore if a firewall blocks the traffic between all members', async () => {
    const host = new ReaddHost(made).respond(/:2380\//, { error: 'no answer in 3 s' });
    expect((await examine(host))?.summary).toMatch(
      /^etcd answers on 3 of 3 masters, but master1 cannot read/,
    );
    host.respond(/:2381\/health/, { ...BODY, status: 503, body: '{"health":"false"}' });
    const { verdict, summary } = (await examine(host)) ?? {};
    expect([verdict, summary]).toEqual(['wait', expect.stringMatching(/^3 of 3 voters answer/)]);
  });

  it('is fatal if the operator has to fix something first', async () => {
    const host = heads({}, {}, date(3_600_000));
    const findings = await verdictCheck(given()).run(host);
    expect(findings.at(-1)).toMatchObject({
      level: 'fatal',
      fix: expect.stringMatching(/^Set it/) as string,
    });
    // If the problem appears after the checks have passed, the run must not report success.
    const { stages, refused } = await recoveryWork(host, given());
    expect(stages).toEqual([]);
    expect(refused?.message).toMatch(/has changed since the checks: The clock of master3 is wrong/);
    expect(refused?.hint).toMatch(/^Set it .* Nothing was changed\. Run the same command again\.$/);
  });

  it('considers only the masters that were named', async () => {
    const host = new ReaddHost(made).empty('master3');
    expect((await verdictCheck(given({ words: ['master2'] })).run(host)).at(-1)?.message).toMatch(
      /^master2 needs no repair/,
    );
    expect(await recoveryWork(host, given({ words: ['master2'] }))).toEqual({
      stages: [],
      notes: ['master2 needs no repair.'],
    });
    expect((await recoveryWork(host, given({ words: ['MASTER3'] }))).stages.map(({ id }) => id)).toEqual([
      'save',
      'out',
      'add',
      'tell',
      'swap',
      'verify',
    ]);
  });
});
