import { beforeAll, expect, it } from 'vitest';
import { examineCluster } from '../../source/commands/doctor';
import { members } from '../../source/commands/doctor/examinations/members';
import { examine } from '../../source/diagnosis/examine';
import { ETCD_CLUSTER_MANIFEST, ETCD_HEALTH_CHECK, ETCD_MEMBER, RESTORE } from '../../source/hosts/paths';
import { certified } from '../commands/certs/certified';
import type { Installed } from '../commands/readd/installed';
import { ReaddHost } from '../commands/readd/readd-host';
import { settled } from '../../source/commands/readd/examine';

const DROPPED = { error: 'no answer within 5 s' };
const NO_ROUTE = { error: 'connect EHOSTUNREACH 10.0.0.2:2381' };
const ANSWER = { headers: {}, roundTripMs: 1 };

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

/** etcd here has no quorum, and every request to the other masters ends like that. */
function cutOff(outcome = DROPPED): ReaddHost {
  const host = new ReaddHost(made);
  for (const name of ['master2', 'master3']) host.broken.add(name);
  return host
    .respond(/:6443\//, { error: 'connect ECONNREFUSED' })
    .respond(/v3\/maintenance\/status$/, { error: 'connect ECONNREFUSED' })
    .respond(/\/\/10\.0\.0\.[23]:/, outcome);
}

const arp = (entry: string) => cutOff(NO_ROUTE).answer('ip -4 neigh show', `10.0.0.2 dev eth0 ${entry}\n`);

it.each<readonly [string, () => ReaddHost]>([
  ['its host answers on port 22', () => cutOff(NO_ROUTE).respond(/\.2:22\//, { error: 'write EPROTO' })],
  [
    'its host answers on port 10250',
    () => cutOff().respond(/\.2:10250\//, { error: 'self signed certificate in certificate chain' }),
  ],
  [
    'its host answers on port 6443',
    () => cutOff().respond(/\.2:6443\//, { ...ANSWER, status: 500, body: '[-]etcd failed' }),
  ],
  ['its host rejects connections', () => cutOff({ error: 'connect ECONNREFUSED' })],
  ['its host rejects connections', () => arp('lladdr 52:54:00:00:00:02 REACHABLE')],
])("the diagnosis names etcd's ports before it offers a restore, if %s", async (sign, begin) => {
  const found = await examine(begin());
  expect(found?.verdict).toBe('quorum-lost');
  expect(found?.members[1]?.detail).toContain(sign);
  expect(found?.summary).toMatch(/^master2 .*to be up: a firewall may block .*TCP 2379-2381/);
  expect(found?.hint).toContain('Allow TCP 2379-2381');
});

it.each<readonly [string, () => ReaddHost]>([
  ['nothing answers', cutOff],
  ['nobody answers ARP', () => arp(' FAILED')],
  [
    'only a cloud answers ARP',
    () => cutOff().answer('ip -4 neigh show', '10.0.0.2 dev eth0 lladdr 12:34:56:78:9a:bc REACHABLE\n'),
  ],
])('no master is said to be up if %s', async (_, begin) => {
  expect((await examine(begin()))?.summary).toMatch(/^1 of etcd's 3 voters is left/);
});

it("no restore is offered if another master's apiserver reads from etcd", async () => {
  const found = await examine(cutOff().respond(/\.3:6443\//, { ...ANSWER, status: 200, body: '{}' }));
  expect([found?.verdict, found?.sources]).toEqual(['wait', undefined]);
  expect(found?.summary).toMatch(/^etcd has its quorum: the apiserver on master3 reads from it/);
  expect(found?.hint).toContain('Allow TCP 2379-2381');
});

const served = () => cutOff().respond(/\.3:6443\//, { ...ANSWER, status: 200, body: '{}' });

it("a restore that has replaced nothing is aborted if another master's apiserver reads from etcd", async () => {
  const attempt = { id: '20261125T181553Z', source: '/a.db', revision: 1, known: 1, own: ETCD_MEMBER };
  const found = await examine(served().put(RESTORE, JSON.stringify(attempt)));
  expect([found?.verdict, found?.sources]).toEqual(['give-up', undefined]);
  expect(found?.summary).toContain('the apiserver on master3 reads from etcd');
});

it('the apiservers are also asked by a host without data that cannot ask etcd', async () => {
  const host = served().respond(/:23(?:79|80|81)\//, { error: 'an error of OpenSSL' });
  const found = await examine(host.answer(/^docker ps /, '').drop(ETCD_HEALTH_CHECK.certPath));
  expect([found?.verdict, found?.members[2]?.condition]).toEqual(['wait', 'unasked']);
  expect(found?.hint).toBe('A restore would create a second cluster. Run this on master3.');
});

it('offers no restore, and blames no firewall, until three minutes after a boot', async () => {
  const host = cutOff({ error: 'connect ECONNREFUSED' })
    .put(`${ETCD_MEMBER}/wal/0000000000000000-0000000000000000.wal`, '')
    .put('/proc/1/stat', `1 (systemd) S${' 0'.repeat(18)} 500 0`)
    .put('/proc/uptime', '184.90 300.00\n');
  const early = await examine(host);
  expect(early).toMatchObject({ verdict: 'wait', justBooted: true });
  expect(early?.summary).toContain('booted only 179 s ago');
  const { findings } = await examineCluster(host, { examinations: [members] });
  expect(findings).toMatchObject([{ code: 'etcd-quorum-lost', fix: early?.hint }]);
  const waiting = settled(host, {}, 1);
  const looks = () => host.calls.filter(({ what }) => what === '/proc/uptime').length;
  await expect.poll(looks, { timeout: 60_000 }).toBeGreaterThan(3);
  host.put('/proc/uptime', '185.00 300.00\n');
  expect((await waiting)?.verdict).toBe('quorum-lost');
});

it("offers no restore if etcd's manifest has lost the address for its health", async () => {
  const host = cutOff().put(
    ETCD_CLUSTER_MANIFEST,
    'spec:\n  containers:\n  - command:\n    - --listen-metrics-urls=http://0.0.0.0:2381\n',
  );
  expect(await examine(host)).toMatchObject({ verdict: 'wait' });
  const { findings } = await examineCluster(host, { examinations: [members] });
  expect(findings.map(({ code }) => code)).toContain('etcd-unchecked');
});
