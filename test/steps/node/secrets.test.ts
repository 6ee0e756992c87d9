import { describe, expect, it } from 'vitest';
import { describe as wording } from '../../../source/changes';
import { kubelet } from '../../../source/steps/node/kubelet';
import { runtimeConfiguration } from '../../../source/steps/node/runtime';
import { swap } from '../../../source/steps/node/swap';
import { El7, apply, planOf, settingsWith } from './el7';

const settings = await settingsWith({ registry: { address: '10.0.0.5:5000', plainHttp: true } });

/** Files as a site has them, with logins of its own in them. */
function site(): El7 {
  return new El7({
    '/etc/docker/daemon.json': JSON.stringify({
      'log-driver': 'splunk',
      'log-opts': { 'splunk-token': 'Canary-1', odd: 'Canary-2' },
    }),
    '/etc/sysconfig/kubelet':
      'KUBELET_EXTRA_ARGS=--vault-token=Canary-3 --odd=Canary-4 --v=2\nODD=Canary-5\n',
    '/etc/fstab': '/dev/sdb2 swap swap sw 0 0\n//nas/a /mnt cifs password=Canary-6,_netdev 0 0\n# Canary-7\n',
    '/proc/swaps': 'Filename Type Size Used Priority\n/dev/sdb2 partition 1024 0 -1\n',
  })
    .unit('docker.service', 'active', 'enabled')
    .unit('kubelet.service', 'inactive', 'disabled');
}

describe('a file of the site that the installer edits', () => {
  it.each([
    ['docker', runtimeConfiguration(settings), '/etc/docker/daemon.json', '"10.0.0.5:5000"'],
    ['the kubelet', kubelet(settings), '/etc/sysconfig/kubelet', '--pod-infra-container-image='],
    ['swap', swap(), '/etc/fstab', '# switched off by kube-el7-install: /dev/sdb2 swap swap sw 0 0'],
  ])(
    "appears in the plan with the new lines, but without the site's secrets: %s",
    async (_, step, path, ours) => {
      const host = site();
      const plan = (await planOf(step, host)).map(change => wording(change));
      const serialized = JSON.stringify(plan);
      expect(serialized).toContain(path);
      expect(plan.flatMap(({ detail }) => detail).join('\n')).toContain(ours);
      expect(serialized).not.toContain('Canary');
      await apply(step, host);
      expect(host.text(path)).toContain('Canary');
    },
  );
});

it("the kubelet's variables stay readable only by root", async () => {
  const host = site();
  await host.write('/etc/sysconfig/kubelet', Buffer.from('HTTPS_PROXY=http://bob:pw@proxy\n'), 0o600);
  await apply(kubelet(settings), host);
  expect((await host.stat('/etc/sysconfig/kubelet'))?.mode).toBe(0o600);
});

it('an fstab that is not UTF-8 keeps its bytes', async () => {
  const host = site();
  const gbk = Buffer.concat([
    Buffer.from('/dev/sdc /'),
    Buffer.of(0xca, 0xfd, 0xbe, 0xdd),
    Buffer.from(' xfs defaults 0 0\n'),
  ]);
  await host.write('/etc/fstab', Buffer.concat([gbk, Buffer.from('/dev/sdb2 swap swap sw 0 0\n')]), 0o644);
  await apply(swap(), host);
  expect((await host.read('/etc/fstab'))?.subarray(0, gbk.length + 1)).toEqual(
    Buffer.concat([gbk, Buffer.from('#')]),
  );
});
