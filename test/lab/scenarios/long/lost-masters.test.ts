import { copyFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { until, type LabHost } from '../../lab';
import { expire, expireStored } from '../expired';
import { expectReportedLoss } from '../lost-quorum';
import { installedCluster, type InstalledCluster } from '../replaced';
import { complaint, install } from '../support';

const snapshots = '/var/lib/kube-el7-install/snapshots';
const restore = 'snapshot restore /root/etcd.db --yes --output json';

/**
 * Saves a snapshot, destroys all masters, and copies the snapshot and these directories to a new first
 * master. Returns the latest time at which a write may have been acknowledged.
 */
async function loseAll(cluster: InstalledCluster, ...kept: readonly string[]): Promise<number> {
  const { masters, writer } = cluster;
  const [first, saver = first] = masters;
  if (first === undefined || saver === undefined) throw new Error('there is a master');
  await writer.writesAfter(Date.now());
  expect(complaint(await install(saver, 'snapshot save --yes --output json'))).toBe('');
  await writer.writesAfter(Date.now());
  await saver.succeed(
    `cp $(ls -t ${snapshots}/*.db | head -n 1) /root/etcd.db && tar -czf /root/kept.tgz /root/etcd.db ${kept.join(' ')}`,
  );
  const backup = mkdtempSync(join(tmpdir(), 'kube-el7-lab-'));
  copyFileSync(join(saver.rootPath, 'root/kept.tgz'), join(backup, 'kept.tgz'));
  await Promise.all(masters.map(host => host.powerCut()));
  const lostAt = Date.now();
  await cluster.lose(Object.fromEntries(masters.map(({ role }) => [role, 'wiped'] as const)));
  // The lab mounts this directory; a real new host does not have it.
  await first.succeed('umount /var/lib/etcd && rmdir /var/lib/etcd');
  await first.copyIn(join(backup, 'kept.tgz'), '/root/');
  rmSync(backup, { recursive: true });
  await first.succeed('tar -xzf /root/kept.tgz -C /');
  return lostAt;
}

/** The timer for certificates runs, and the program that it starts is there. */
async function expectRenewal(host: LabHost): Promise<void> {
  expect((await host.run('systemctl is-active kube-el7-install-renewal.timer')).stdout).toBe('active\n');
  expect((await host.run('/usr/bin/kube-el7-install certs')).code).toBe(0);
}

describe('a cluster that has lost all masters', () => {
  const cluster = installedCluster();

  test('is restored on new hosts, from nothing but a snapshot whose certificates have expired', async () => {
    const first = cluster().lab.host('master1');
    await expireStored(first, cluster().lab.host('master2'));
    const lostAt = await loseAll(cluster());
    expect((await install(first, restore)).stdout).toContain('--accept-data-loss');
    expect(complaint(await install(first, `${restore} --accept-data-loss`))).toBe('');
    expect(await expectReportedLoss(cluster(), first, lostAt)).toBeGreaterThan(0);

    const since = Date.now();
    await cluster().writeAnew();
    for (const role of ['master2', 'master3']) {
      await cluster().join(role, first);
      const { name } = cluster().lab.host(role);
      expect(complaint(await install(first, `readd-member --yes --output json ${name}`))).toBe('');
    }
    await cluster().expectWhole('restored on new hosts', since, { withoutRedundancy: true });
    await expectRenewal(first);
  });
});

describe('a single hardened master with containerd that was lost', () => {
  const cluster = installedCluster({
    names: ['master1'],
    variables: { HARDENING: 'yes', CONTAINER_RUNTIME: 'containerd' },
  });

  test('is restored from a snapshot and copies of its files, whose certificates have expired', async () => {
    const lostAt = await loseAll(cluster(), '/etc/kubernetes', '/var/lib/kube-el7-install');
    const first = cluster().lab.host('master1');
    await expire(first);
    expect(complaint(await install(first, `${restore} --accept-data-loss`))).toBe('');
    await expectReportedLoss(cluster(), first, lostAt);
    await expectRenewal(first);
    // The restore does not wait for CoreDNS, whose image the new host pulls when its pods start.
    await until('all images to be pulled', 180_000, () => cluster().expectKnownImages());
  });
});
