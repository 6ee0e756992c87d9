import { describe, expect, onTestFinished, test } from 'vitest';
import { perform } from '../../hosts/command';
import { inside } from '../../hosts/inside';
import { until, type LabHost } from '../../lab';
import { AddressWatch } from '../../watch/address';
import { installedCluster } from '../replaced';
import { home } from '../support';

/** Runs a command in a host's network namespace: without its address, ssh does not reach it. */
async function inNetwork(host: LabHost, command: string): Promise<void> {
  await perform('nsenter', ['--target', String(host.leader), '--net', 'sh', '-c', command]);
}

describe('a master that loses its address while its link stays up', () => {
  const cluster = installedCluster();

  test.each([
    ['does not keep the VIP that it takes when it hears no other master', false],
    ['releases the VIP that it has', true],
  ])('%s', async (_, isOwner) => {
    const { lab, masters, writer } = cluster();
    const vip = new AddressWatch(lab.vip.address, masters);
    onTestFinished(() => {
      vip.stop();
    });
    const host = masters.find(({ name }) => vip.now.owners.includes(name) === isOwner);
    if (host === undefined) throw new Error('no master has the VIP');
    const others = masters.filter(one => one !== host).map(({ name }) => name);
    const route = (await host.succeed('ip -4 route show default')).trim();
    const since = Date.now();
    await inNetwork(host, `ip address del ${host.address}/24 dev host0`);
    // Its check runs every five seconds. Until then, it has taken the VIP if it is going to.
    await writer.writesAfter(since + 15_000);
    await until('another master to have the VIP alone', 60_000, () => {
      expect(vip.now.owners).toEqual([expect.toBeOneOf(others)]);
      expect(others).toContain(vip.now.reached);
      return Promise.resolve();
    });
    console.log(`two masters had the VIP for ${vip.sharedMs(since, [host.name, ...others]).toFixed(0)} ms`);
    const renewal = await inside(host, `cd ${home} && ./kube-el7-install certs renew --yes --output plain`);
    await inNetwork(host, `ip address add ${host.address}/24 dev host0 && ip route replace ${route}`);
    expect(renewal.stdout + renewal.stderr).toContain(`does not have its address ${host.address}`);
    expect(renewal.code).toBe(2);
    await cluster().expectWhole(`${host.name} lost its address`, since, { withoutRedundancy: true });
  });
});
