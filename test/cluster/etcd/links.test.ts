import { beforeAll, describe, expect, it } from 'vitest';
import { readMembership } from '../../../source/cluster/etcd/membership';
import { networkFaults } from '../../../source/cluster/network/network-faults';
import { recordOf } from '../../../source/cluster/record/record';
import { examineCluster } from '../../../source/commands/doctor';
import { latency, members } from '../../../source/commands/doctor/examinations/members';
import { etcdLinks } from '../../../source/preflight/etcd';
import { additionOf, removalOf } from '../../../source/steps/masters/removal';
import { examineMembers } from '../../../source/diagnosis/members';
import { diagnosisOf } from '../../../source/diagnosis/diagnose';
import { stillNeeded } from '../../../source/commands/reset/check';
import { unmet } from '../../../source/engine/condition';
import { DoctorHost, metricsOf } from '../../commands/doctor/doctor-host';
import type { Installed } from '../../commands/readd/installed';
import { certified } from '../../commands/certs/certified';
import { verdictCheck } from '../../commands/readd/recovery';

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

/** For each of three members, the numbers of those that it is connected to; "-" if it does not answer. */
function connected(peers: string): DoctorHost {
  const host = new DoctorHost(made);
  const ids = host.members.map(({ id }) => BigInt(id).toString(16));
  peers.split(' ').forEach((own, at) => {
    const lines = ids.map(
      (id, other) =>
        `etcd_network_active_peers{Local="${ids[at] ?? ''}",Remote="${id}"} ${Number(own.includes(`${other + 1}`))}\n`,
    );
    host.metrics.set(`master${at + 1}`, `${metricsOf('3.4')}\n${lines.join('')}`);
    if (own === '-') host.respond(new RegExp(`0\\.${at + 1}:23\\d\\d/`), { error: 'no answer within 5 s' });
  });
  return host;
}

async function fatalCodes(host: DoctorHost): Promise<readonly string[]> {
  const { findings } = await examineCluster(host, { examinations: [members, latency(0)] });
  return findings.filter(({ level }) => level === 'fatal').map(({ code }) => code);
}

describe("the connections between etcd's members", () => {
  it.each([
    ['all work', '23 13 12', [], 'ok', 'whole'],
    ['one works in one direction only', '23 13 1', [], 'ok', 'whole'],
    ['that between the followers is broken', '23 1 1', ['etcd-link'], 'fatal', 'whole'],
    ['only this host does not reach a member', '2 13 -', ['etcd-link'], 'ok', 'wait'],
    ['a member is down', '2 1 -', ['etcd-member'], 'ok', 'wait'],
  ])('are judged by doctor, the checks and readd-member if %s', async (_, peers, codes, level, verdict) => {
    const host = connected(peers);
    expect(await fatalCodes(host)).toEqual(codes);
    expect([await etcdLinks.run(host)].flat()).toMatchObject([{ level }]);
    expect(diagnosisOf(await examineMembers(host, await recordOf(host))).verdict).toBe(verdict);
  });

  it.each([
    ['23 13 -', true],
    ['2 1 -', false],
  ])('tell whether a silent member may be behind a firewall: %s', async (peers, isBehind) => {
    const host = connected(peers);
    expect(diagnosisOf(await examineMembers(host, await recordOf(host))).summary.includes('firewall')).toBe(
      isBehind,
    );
  });

  it('do not point to a firewall if only a member without a leader reports them', async () => {
    const host = connected('23 - -');
    host.metrics.set('master1', host.metrics.get('master1').replace('has_leader 1', 'has_leader 0'));
    const examined = await examineMembers(host, await recordOf(host));
    expect(JSON.stringify(examined.members)).not.toContain('a firewall may block');
  });

  it('do not point to a firewall if a member cannot load its certificate', async () => {
    const host = connected('23 13 12');
    host.respond(/0\.3:23\d\d\//, {
      error: 'write EPROTO SSL routines:ssl3_read_bytes:tlsv1 alert internal error',
    });
    const { verdict, summary, hint } = diagnosisOf(await examineMembers(host, await recordOf(host)));
    expect([verdict, summary.includes('firewall')]).toEqual(['wait', false]);
    expect(hint).toContain('reboot master3');
  });

  it('allow only the masters at the ends of a broken one to leave, and none to be added', async () => {
    const host = connected('3 3 12');
    const record = await recordOf(host);
    const examined = await examineMembers(host, record);
    const refused = { refusal: { code: 'etcd-link' } };
    expect(removalOf(record, ['master3'], examined)).toMatchObject(refused);
    expect(removalOf(record, ['master2'], examined)).not.toHaveProperty('refusal');
    expect(additionOf(record, [{ hostname: 'master4', address: '10.0.0.4' }], examined)).toMatchObject(
      refused,
    );
    expect(additionOf(record, [], examined)).not.toHaveProperty('refusal');
    expect(stillNeeded(await readMembership(host))).toBeUndefined();
    expect(stillNeeded(await readMembership(connected('23 1 1')))?.code).toBe('etcd-link');
  });

  it('are named in the same order, however etcd lists its members', async () => {
    const host = connected('23 1 1');
    host.members.reverse();
    expect(stillNeeded(await readMembership(host))?.message).toContain('between master2 and master3');
  });

  it('are a warning with advice in the checks of readd-member', async () => {
    const findings = await verdictCheck({ words: [] }).run(connected('23 1 1'));
    expect(findings.find(({ level }) => level === 'warning')?.fix).toContain('between 10.0.0.2 and 10.0.0.3');
  });

  it('are waited for at the end of an installation', async () => {
    const host = connected('23 1 1');
    const { settings, here } = await recordOf(host);
    const [fault] = await networkFaults(host, settings, here);
    expect(fault?.fix).toContain('between 10.0.0.2 and 10.0.0.3');
    const lacking = async (peers: string) => (await unmet(connected(peers), fault?.conditions ?? [])).length;
    expect(await Promise.all(['23 1 1', '23 13 1', '23 1 12'].map(lacking))).toEqual([1, 0, 0]);
  });

  it.each([
    ['23 13 12', ['etcd-stalled']],
    ['2 1 0', []],
  ])('tell whether a member that writes nothing is waiting for its disk: %s', async (peers, codes) => {
    const host = connected(peers);
    host.metrics.set(
      'master3',
      host.metrics.get('master3')?.replace('committed_total 156', 'committed_total 150') ?? '',
    );
    expect(await fatalCodes(host)).toEqual(codes);
  });

  it.each([
    ['master3', '10.0.0.3', 'network'],
    ['master3', '10.0.0.2', 'disk'],
    ['master1', '10.0.0.2', 'network'],
  ])(
    'if %s writes nothing, and pings to %s are lost, the suspect is the %s',
    async (name, address, cause) => {
      const answers = Array.from(
        { length: 99 },
        (_, at) => `64 bytes from x: icmp_seq=${Math.round(1.2 * at)}`,
      );
      const host = connected('23 13 12').answer(new RegExp(`^ping .* ${address}$`), answers.join('\n'));
      host.metrics.set(
        name,
        host.metrics.get(name)?.replace('committed_total 156', 'committed_total 150') ?? '',
      );
      const { findings } = await examineCluster(host, { examinations: [latency(0)] });
      expect(findings.slice(0, 2).map(({ code }) => code)).toEqual(['etcd-stalled', 'packet-loss']);
      expect(findings[0]?.message).toContain(cause);
    },
  );
});
