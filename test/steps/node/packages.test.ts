import { describe, expect, it } from 'vitest';
import type { Failure } from '../../../source/engine/failure';
import { packages } from '../../../source/steps/node/packages';
import { yumRepository } from '../../../source/steps/node/yum-repository';
import { settings as settingsOf } from '../../inputs/load-settings';
import { El7, apply, planOf, settingsWith } from './el7';

const settings = await settingsWith();
const step = packages(settings);
const yum = (host: El7) => host.executed.filter(call => call.startsWith('yum'));

describe('packages', () => {
  it('installs only what is missing, the Kubernetes packages at their version', async () => {
    const host = new El7();
    await apply(step, host);
    expect(yum(host)).toEqual([
      'yum -y --disableexcludes=all install bind-utils docker kubelet-1.20.2 kubeadm-1.20.2 kubectl-1.20.2 kubernetes-cni-0.*',
    ]);
  });

  it("removes the checks' cache of unverified metadata after the installation", async () => {
    const cache = '/var/cache/yum/kube-el7-install-unverified';
    const host = new El7({ [`${cache}/base/repomd.xml`]: '<repomd/>' });
    expect(await planOf(step, host)).toMatchObject([
      { kind: 'install' },
      { command: { file: 'rm', args: expect.arrayContaining([cache]) as unknown } },
    ]);
  });

  it("reports a scriptlet's error and the fix, even if yum lists many packages after it", async () => {
    const stdout = [
      'groupadd: cannot lock /etc/group; try again later.',
      'error: %pre(docker-1.13.1.x86_64) scriptlet failed, exit status 10',
      ...Array.from({ length: 30 }, (_, at) => `  Verifying  : a-${at}.x86_64 ${at}/30`),
      'Complete!',
    ].join('\n');
    const host = new El7();
    host.answer(/^yum /, { code: 1, stdout });
    const failure = await apply(step, host).then(
      () => undefined,
      (error: unknown) => (error as Failure).report,
    );
    expect(failure?.message).toContain('yum exited with code 1: groupadd: cannot lock /etc/group');
    expect(failure && (await step.diagnose?.(host, failure))?.hint).toContain('lsattr');
    const other = {
      code: 'command-failed',
      message: 'Load it: modprobe exited with code 1: No space left on device',
    };
    expect(await step.diagnose?.(host, other)).toBe(other);
  });

  it.each([
    ['1.7.16', 'kubeadm-1.8.14 kubectl-1.8.14 kubernetes-cni-0.5.1'],
    ['1.8.15', 'kubeadm-1.8.14 kubectl-1.8.15 kubernetes-cni-0.5.1'],
    ['1.9.7', 'kubeadm-1.9.7 kubectl-1.9.7 kubernetes-cni-0.6.0'],
    ['1.9.11', 'kubeadm-1.9.8 kubectl-1.9.11 kubernetes-cni-0.6.0'],
    ['1.10.13', 'kubeadm-1.11.8 kubectl-1.10.13 kubernetes-cni-0.6.0'],
  ])('installs %s with a kubeadm that suits it', async (version, others) => {
    const host = new El7();
    const text = `KUBE_VERSION=${version}\nDOCKER_REGISTRY=10.0.0.5:5000\n`;
    await apply(packages(await settingsOf({ text })), host);
    expect(yum(host).join().split(' ').slice(-4).join(' ')).toBe(`kubelet-${version} ${others}`);
  });

  it('does not install docker if docker-ce is installed, because they conflict', async () => {
    const host = new El7();
    host.packages.set('docker-ce', '20.10.24');
    await apply(step, host);
    expect(host.packages.has('docker')).toBe(false);
  });

  it.each(['/usr/bin/dockerd', '/usr/local/bin/dockerd'])(
    'keeps a docker that was not installed from a known package: %s',
    async program => {
      const unit = { '/etc/systemd/system/docker.service': `[Service]\nExecStart=${program} -H unix://\n` };
      expect(JSON.stringify(await planOf(step, new El7({ ...unit, [program]: '' })))).not.toContain('docker');
      // The unit of a removed docker does not count.
      expect(JSON.stringify(await planOf(step, new El7(unit)))).toContain('"docker"');
    },
  );

  it('replaces an older version by installing and a newer one by a downgrade', async () => {
    const host = new El7();
    host.packages
      .set('kubelet', '1.19.16')
      .set('kubeadm', '1.20.10')
      .set('kubectl', '1.20.2')
      .set('docker', '1.13.1');
    await apply(step, host);
    expect(yum(host)).toEqual([
      'yum -y --disableexcludes=all install bind-utils kubelet-1.20.2 kubernetes-cni-0.*',
      'yum -y --disableexcludes=all downgrade kubeadm-1.20.2',
    ]);
  });

  // kubelet-1.23.17 requires kubernetes-cni >= 1.1.1 (kubernetes/release, packages/rpm/kubelet.spec).
  it("leaves kubernetes-cni to the kubelet's package if flannel has its own CNI plugin", async () => {
    const host = new El7();
    const text = 'KUBE_VERSION=1.23.17\nDOCKER_REGISTRY=10.0.0.5:5000\n';
    await apply(packages(await settingsOf({ text })), host);
    expect(yum(host).join()).toMatch(/ kubelet-1\.23\.17 /);
    expect(yum(host).join()).not.toContain('kubernetes-cni');
  });

  it('downgrades kubernetes-cni 1.x unless the flannel plugin is present', async () => {
    const host = new El7();
    host.packages.set('kubernetes-cni', '1.2.0');
    expect(JSON.stringify(await planOf(step, host))).toContain('downgrade kubernetes-cni-0.*');
    host.put('/opt/cni/bin/flannel', '');
    expect(JSON.stringify(await planOf(step, host))).not.toContain('kubernetes-cni');
  });

  // kubelet 1.20.2 requires kubernetes-cni >= 0.8.7, and 1.13.4 exactly 0.6.0 (kubernetes/release, kubelet.spec).
  it.each([
    ['1.14.0', '0.7.5', '1.20.2', 'kubernetes-cni-0.*'],
    ['1.20.2', '0.8.7', '1.13.4', 'kubernetes-cni-0.6.0'],
    ['1.18.20', '0.8.7', '1.20.2', undefined],
    ['1.19.16', '1.2.0', '1.18.20', undefined],
    ['1.15.12', '0.7.5', '1.15.12', undefined],
    ['1.13.4', '0.6.0', '1.12.7', undefined],
  ])('on a host with kubelet %s and kubernetes-cni %s, asks for %s with %s', async (had, cni, to, named) => {
    const host = new El7({ '/opt/cni/bin/flannel': '' });
    host.packages.set('kubelet', had).set('kubernetes-cni', cni);
    const text = `KUBE_VERSION=${to}\nDOCKER_REGISTRY=10.0.0.5:5000\n`;
    await apply(packages(await settingsOf({ text })), host);
    expect(/kubernetes-cni[^\s,]*/.exec(yum(host).join())?.[0]).toBe(named);
    expect(yum(host).filter(call => call.includes('kubernetes-cni') && !call.includes('kubelet'))).toEqual(
      [],
    );
  });

  it('does not install kubernetes-cni if flannel has its own CNI plugin', async () => {
    const { facts } = settings;
    const own = { ...facts, flannel: { ...facts.flannel, cniPluginImage: true } };
    const plan = await planOf(packages({ ...settings, facts: own }), new El7());
    expect(JSON.stringify(plan)).not.toContain('kubernetes-cni');
  });

  it('installs the tools that kubeadm and the kubelet need but do not depend on', async () => {
    const host = new El7();
    for (const path of ['sbin/conntrack', 'bin/socat', 'sbin/ebtables', 'sbin/ethtool']) {
      host.drop(`/usr/${path}`);
    }
    await apply(step, host);
    expect(yum(host)[0]).toMatch(
      / install bind-utils conntrack-tools socat ebtables ethtool docker kubelet-/,
    );
  });

  it.each(['exclude=kube*', 'exclude: kubelet', 'exclude=httpd\n        kubelet', 'exclude=docker*', ''])(
    'uses the same yum command regardless of the excludes in yum.conf: %j',
    async line => {
      const host = new El7({ '/etc/yum.conf': `[main]\n${line}\n` });
      await apply(step, host);
      expect(yum(host)[0]).toMatch(/^yum -y --disableexcludes=all install /);
    },
  );
});

it.each([
  ['proxy=http://proxy:3128', 'http://10.0.0.5/el7', true],
  ['proxy=http://proxy:3128', 'http://mirror.site/el7', true],
  ['proxy=http://proxy:3128', 'http://vault.example/el7', false],
  ['proxy=http://proxy:3128', 'http://unknown/el7', false],
  ['proxy=http://proxy:3128', 'file:///mnt/el7', false],
  ['proxy=_none_', 'http://10.0.0.5/el7', false],
  ['', 'http://10.0.0.5/el7', false],
])("with %s, yum reaches the site's repository %s without the proxy: %s", async (line, url, directly) => {
  const host = new El7({ '/etc/yum.conf': `[main]\n${line}\n` })
    .answer(/^getent ahostsv4 /, { code: 2 })
    .answer('getent ahostsv4 mirror.site', '192.168.1.5 STREAM\n')
    .answer('getent ahostsv4 vault.example', '192.0.2.5 STREAM\n');
  await apply(yumRepository(settings, url), host);
  const text = host.text('/etc/yum.repos.d/kube-el7-install.repo') ?? '';
  expect(text.includes('\nproxy=_none_\n')).toBe(directly);
});
