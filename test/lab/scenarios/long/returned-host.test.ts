import { describe, expect, test } from 'vitest';
import { upgradeVersions } from '../../artifacts/releases';
import { until, type LabHost } from '../../lab';
import { AddressWatch } from '../../watch/address';
import { doctorCodes } from '../doctor-faults';
import { installedCluster } from '../replaced';
import { complaint, eventsOfType, home, install, problems } from '../support';

describe('a replaced master whose old host is switched on again', () => {
  const cluster = installedCluster();
  const survivor = () => cluster().survivor('master3');
  let old: LabHost;

  test('is not reported before that', async () => {
    const since = Date.now();
    old = cluster().lab.host('master3');
    await cluster().lose({ master3: 'replaced' });
    await cluster().join('master3');
    expect(complaint(await cluster().putBack('master3'))).toBe('');
    await cluster().expectWhole('a replacement', since);
    expect(await doctorCodes(survivor())).not.toContain('node-duplicate');
  });

  test("is doctor's first problem; the old host gets neither the VIP nor the member", async () => {
    await old.boot();
    const vip = new AddressWatch(cluster().lab.vip.address, [old], 200);
    try {
      await until('the finding', 240_000, async () => {
        expect((await doctorCodes(survivor()))[0]).toBe('node-duplicate');
      });
      const etcd = () => cluster().lab.host('master3').succeed('pgrep -x etcd');
      const before = await etcd();
      // The run is refused, fails or succeeds, depending on which address the node has at the moment.
      for (let round = 0; round < 6; round += 1)
        expect(problems(await cluster().putBack('master3'), 'recovery')).toContain('several hosts run as');
      expect(await etcd()).toBe(before);
    } finally {
      vip.stop();
    }
    expect(vip.seen.flatMap(({ owners }) => owners)).toEqual([]);
  });

  test.each(['certs rotate-ca', `upgrade ${upgradeVersions().to}`])('stops %s', async command => {
    const refused = await install(survivor(), `${command} --yes --output json`);
    expect(problems(refused, 'duplicate-nodes')).toContain(
      `fatal: several hosts run as the node ${old.name}`,
    );
    expect(eventsOfType(refused.events, 'change-started')).toEqual([]);
  });

  test("is repaired by doctor's advice", async () => {
    const since = Date.now();
    const kept = cluster().lab.host('master3');
    await old.powerCut();
    await kept.shutdown();
    await kept.boot();
    await cluster().expectWhole('a reboot', since);
    await until('a report without it', 240_000, async () => {
      const { stdout } = await survivor().run(`${home}/kube-el7-install doctor`);
      expect(stdout).toContain('tested to 2 of 2 other nodes');
      expect(stdout).not.toMatch(/FATAL|node-address/);
    });
  });
});
