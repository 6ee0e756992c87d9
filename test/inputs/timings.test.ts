import { describe, expect, it } from 'vitest';
import { etcdTimingFlags, leaderElectionArgs } from '../../source/kubernetes/kubeadm/timings';
import { OWN_TIMINGS } from '../../source/inputs/timings';
import { problems, settings } from './load-settings';

const REGISTRY = 'DOCKER_REGISTRY=10.0.0.5:5000\n';
const NAMES = [
  ...['ETCD_HEARTBEAT_INTERVAL', 'ETCD_ELECTION_TIMEOUT'],
  ...['LEADER_ELECTION_LEASE', 'CONTROL_PLANE_TIMEOUT'],
];

const settingsWith = (...lines: readonly string[]) => settings({ text: `${REGISTRY}${lines.join('\n')}\n` });
const wrong = (...lines: readonly string[]) => problems({ text: `${REGISTRY}${lines.join('\n')}\n` });

describe('the timings', () => {
  it('default to those of the programs, and are then not listed', async () => {
    const made = await settingsWith();
    expect(made.timings).toEqual(OWN_TIMINGS);
    expect(made.values.filter(({ name }) => NAMES.includes(name))).toEqual([]);
  });

  it('take the given values, and are listed with their source', async () => {
    const made = await settingsWith(
      ...['ETCD_HEARTBEAT_INTERVAL=500', 'ETCD_ELECTION_TIMEOUT=2500'],
      ...['LEADER_ELECTION_LEASE=60', 'CONTROL_PLANE_TIMEOUT=600'],
    );
    expect(made.timings).toEqual({
      etcd: { heartbeatMs: 500, electionMs: 2500 },
      ...{ leaseSeconds: 60, controlPlaneSeconds: 600 },
    });
    expect(made.values).toContainEqual({
      ...{ name: 'ETCD_HEARTBEAT_INTERVAL', value: '500', source: 'variables:2' },
    });
  });

  it.each([
    ...['ETCD_HEARTBEAT_INTERVAL=0', 'ETCD_HEARTBEAT_INTERVAL=9', 'ETCD_HEARTBEAT_INTERVAL=0.5ms'],
    ...['ETCD_HEARTBEAT_INTERVAL=10001', 'ETCD_ELECTION_TIMEOUT=50001', 'ETCD_ELECTION_TIMEOUT=-1'],
    ...['ETCD_ELECTION_TIMEOUT=2.5', 'ETCD_ELECTION_TIMEOUT=2,500', 'LEADER_ELECTION_LEASE=14'],
    ...['LEADER_ELECTION_LEASE=6m', 'LEADER_ELECTION_LEASE=301', 'CONTROL_PLANE_TIMEOUT=4m0'],
    ...['CONTROL_PLANE_TIMEOUT=239', 'CONTROL_PLANE_TIMEOUT=1801', 'CONTROL_PLANE_TIMEOUT=1e3'],
  ])('cannot be %s', async line => {
    const [name = '', value = ''] = line.split('=');
    const found = await wrong(line);
    expect(found).toEqual([
      {
        ...{ field: name, value, where: 'variables:2' },
        wrong: expect.stringMatching(
          /^is not a whole number of (milli)?seconds in the supported range/,
        ) as unknown,
        right: expect.stringMatching(/^a number from \d+ to \d+, or such a time with a unit$/) as unknown,
      },
    ]);
  });

  it.each([
    [['ETCD_ELECTION_TIMEOUT=499'], 'ETCD_ELECTION_TIMEOUT', /less than five times .* which is 100;/],
    [['ETCD_HEARTBEAT_INTERVAL=201'], 'ETCD_HEARTBEAT_INTERVAL', /a fifth of .* which is 1000;/],
    [
      ['ETCD_HEARTBEAT_INTERVAL=500', 'ETCD_ELECTION_TIMEOUT=2499'],
      ...(['ETCD_ELECTION_TIMEOUT', /less than five times .* which is 500;/] as const),
    ],
  ] as const)('of etcd must agree with each other: %j', async (lines, field, text) => {
    const found = await wrong(...lines);
    expect(found).toHaveLength(1);
    expect(found[0]).toMatchObject({ field });
    expect(found[0]?.wrong).toMatch(text);
  });

  it.each([
    ['ETCD_HEARTBEAT_INTERVAL=201', 'ETCD_ELECTION_TIMEOUT=2010 as well, ten times as long'],
    ['ETCD_HEARTBEAT_INTERVAL=9000', 'ETCD_ELECTION_TIMEOUT=50000 as well, ten times as long'],
    ['ETCD_ELECTION_TIMEOUT=300', 'at least 500, better 1000'],
  ])('are refused with a suggested value: %s', async (line, right) => {
    expect((await wrong(line))[0]?.right).toBe(right);
  });

  it.each([
    ['ETCD_HEARTBEAT_INTERVAL=200'],
    ['ETCD_HEARTBEAT_INTERVAL=10000', 'ETCD_ELECTION_TIMEOUT=50000'],
    ['ETCD_ELECTION_TIMEOUT=500'],
  ])('may be at the limit that etcd accepts: %s %s', async (...lines) => {
    const { heartbeatMs, electionMs } = (await settingsWith(...lines)).timings.etcd;
    expect(electionMs).toBe(5 * heartbeatMs);
    expect(etcdTimingFlags({ heartbeatMs, electionMs })).toHaveLength(2);
  });

  it('leave time to renew the lease, for every lease duration', () => {
    for (let leaseSeconds = 16; leaseSeconds <= 300; leaseSeconds += 1) {
      const args = leaderElectionArgs({ ...OWN_TIMINGS, leaseSeconds });
      const [lease = 0, renew = 0, retry = 0] = Object.values(args).map(text => Number.parseInt(text, 10));
      // client-go refuses others (tools/leaderelection/leaderelection.go, NewLeaderElector).
      expect(lease).toBeGreaterThan(renew);
      expect(renew).toBeGreaterThan(1.2 * retry);
      expect(retry).toBeGreaterThanOrEqual(2);
    }
  });
});
