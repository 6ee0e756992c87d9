import { describe, expect, test } from 'vitest';
import { until } from '../../lab';
import { three } from '../masters';
import { installedCluster } from '../replaced';
import { complaint, install, kubectl } from '../support';

describe('a master that runs, but not all of it', () => {
  const cluster = installedCluster({ names: three });

  test("is not taken for the last of a lost cluster if etcd's keys on it are damaged, and renews them", async () => {
    const since = Date.now();
    const host = cluster().lab.host('master2');
    for (const name of ['healthcheck-client', 'server', 'peer'])
      await host.write(`/etc/kubernetes/pki/etcd/${name}.key`, '\0'.repeat(1679), 0o600);
    await host.succeed('pkill -x etcd');

    const refused = await install(host, 'readd-member --yes --accept-data-loss --output json');
    expect(refused.code).toBe(2);
    expect(refused.stdout).toContain('This host cannot tell whether etcd works');
    expect((await install(host, 'certs')).code).toBe(1);

    expect(complaint(await install(host, 'certs renew --yes --output json'))).toBe('');
    expect((await install(host, 'certs')).code).toBe(0);
    // The apiserver that lost its etcd may have had the VIP.
    await cluster().expectWhole('keys renewed', since, { withoutRedundancy: true });
  });

  test('is removed although its kubelet is dead while its etcd runs', async () => {
    const [first, last] = [cluster().lab.host('master1'), cluster().lab.host('master3')];
    await last.succeed('systemctl stop kubelet');
    const ready = `get node ${last.name} --output 'jsonpath={.status.conditions[?(@.type=="Ready")].status}'`;
    await until('its node to be silent', 180_000, async () => {
      expect(await kubectl(first, ready)).toBe('Unknown');
    });

    expect(complaint(await install(first, `masters remove ${last.name} --yes --output json`))).toBe('');
    expect(await kubectl(first, 'get nodes --output name')).not.toContain(last.name);
    await cluster().writer.writesAfter(Date.now());
    expect(await cluster().writer.lost({ address: first.address })).toEqual([]);
  });
});
