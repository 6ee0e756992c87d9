import { beforeAll, describe, expect, test } from 'vitest';
import { etcdctlCommand } from '../../../../source/cluster/access';
import type { LabHost } from '../../lab';
import { FILLER, fillEtcd } from '../../watch/etcd-filler';
import { alarms } from '../alarms';
import { expectReportedLoss, loseOthers } from '../lost-quorum';
import { installedCluster } from '../replaced';
import { complaint, eventsOfType, install } from '../support';

const KEYS = 100_000;

function etcdctl(host: LabHost, words: string): Promise<string> {
  const { file, args } = etcdctlCommand({ hostname: host.name, address: host.address }, words);
  return host.succeed(`${file} ${args.join(' ')} --command-timeout=100s`, { timeoutMs: 120_000 });
}

/** The number of the filler's keys that a member has, and its revision. */
async function filled(host: LabHost): Promise<{ count: number; header: { revision: number } }> {
  const text = await etcdctl(host, `get --prefix ${FILLER} --limit=1 --keys-only --write-out=json`);
  return JSON.parse(text) as Awaited<ReturnType<typeof filled>>;
}

describe('three masters with 1 GB in etcd', () => {
  const cluster = installedCluster({});

  beforeAll(async () => {
    const master = cluster().survivor();
    await fillEtcd(master, KEYS);
    // A watch that starts before these writes would have to read all of them. A cluster that grew over months has none.
    await etcdctl(master, `compact --physical ${String((await filled(master)).header.revision)}`);
  });

  test('replace a master only once its disk is large enough', async () => {
    await cluster().lose({ master2: 'wiped' });
    const host = cluster().lab.host('master2');
    await host.succeed('mkdir -p /var/lib/etcd && mount -t tmpfs -o size=1100m,mode=700 small /var/lib/etcd');
    await cluster().join('master2');
    const since = Date.now();
    const { code, stdout } = await cluster().putBack('master2');
    expect([code, stdout]).toEqual([2, expect.stringContaining('does not fit on master2')]);

    await host.succeed('mount -o remount,size=1500m /var/lib/etcd');
    expect(complaint(await cluster().putBack('master2'))).toBe('');
    await cluster().expectWhole('master2 with a large database', since);
  });

  test('are warned by doctor where a restore would not fit', async () => {
    const warned = async (name: string) =>
      (await alarms(cluster().lab.host(name))).some(line => line.includes('copies would not fit'));
    expect([await warned('master1'), await warned('master2')]).toEqual([false, true]);
  });

  test('are restored from the one that is left', async () => {
    const survivor = cluster().survivor();
    const lostAt = await loseOthers(cluster(), survivor);
    const run = await install(survivor, 'readd-member --yes --accept-data-loss --output json');
    expect(complaint(run)).toBe('');
    await expectReportedLoss(cluster(), survivor, lostAt);
    expect((await filled(survivor)).count).toBe(KEYS);
    const [end] = eventsOfType(run.events, 'run-finished');
    expect(end?.summary?.nodes.slice(1).map(({ status }) => status)).toEqual(['Unknown', 'Unknown']);
  });
});
