import { describe, expect, it } from 'vitest';
import { kernelModules } from '../../../source/steps/node/kernel-modules';
import { El7, apply, planOf } from './el7';
import { sysctls } from '../../../source/steps/node/sysctls';

describe('sysctls', () => {
  it('comments out conflicting lines in files that apply later at boot, and keeps the rest', async () => {
    const path = '/etc/sysctl.d/hardening.conf';
    const host = new El7({
      [path]:
        '# CIS\nnet.ipv4.ip_forward=0\nkernel.randomize_va_space = 2\n-net/ipv4/conf/all/forwarding = 0\nnet.ipv4.ip_forward = 1 # docker\n',
      '/etc/sysctl.d/60-before.conf': 'net.ipv4.ip_forward=0\n',
      '/usr/lib/sysctl.d/hardening.conf': 'net.ipv4.ip_forward=0\n',
      '/usr/lib/sysctl.d/k8s.conf': 'net.bridge.bridge-nf-call-iptables = 1\n',
      // tuned applies it last.
      '/etc/sysctl.conf': 'net.ipv4.tcp_tw_recycle = 1\nnet.ipv4.conf.default.forwarding = 0\n',
      '/proc/sys/net/ipv4/tcp_tw_recycle': '1\n',
    });
    await apply(kernelModules(), host);
    const changes = await apply(sysctls(), host);
    const mark = '# switched off by kube-el7-install, which needs another value: ';
    expect(host.text(path)).toBe(
      `# CIS\n${mark}net.ipv4.ip_forward=0\nkernel.randomize_va_space = 2\n${mark}-net/ipv4/conf/all/forwarding = 0\nnet.ipv4.ip_forward = 1 # docker\n`,
    );
    expect(host.text('/etc/sysctl.conf')).not.toMatch(/^net/m);
    expect(host.text('/proc/sys/net/ipv4/tcp_tw_recycle')).toBe('0\n');
    expect(changes.flatMap(change => ('path' in change ? [change.path] : []))).toEqual([
      '/etc/sysctl.d/99-zz-kube-el7-install.conf',
      path,
      '/etc/sysctl.conf',
    ]);
  });

  it.each([
    ['128', '8192', 'fs.inotify.max_user_instances = 8192\nfs.inotify.max_user_watches = 524288\n', 1],
    ['8192', '8192', 'fs.inotify.max_user_instances = 8192\nfs.inotify.max_user_watches = 524288\n', 1],
    ['128', '1048576', 'fs.inotify.max_user_instances = 8192\n', 1],
    ['8192', '524288', 'fs.inotify.max_user_instances = 8192\nfs.inotify.max_user_watches = 524288\n', 0],
    ['65536', '1048576', undefined, 0],
  ])('raises the inotify limits if needed, from %s instances and %s watches', async (...row) => {
    const [instances, watches, lines, runs] = row;
    const host = new El7({
      '/proc/sys/fs/inotify/max_user_instances': `${instances}\n`,
      '/proc/sys/fs/inotify/max_user_watches': `${watches}\n`,
    });
    await apply(sysctls(), host);
    const path = '/etc/sysctl.d/00-kube-el7-install.conf';
    expect(host.text(path)?.replace(/^#.*\n/, '')).toBe(lines);
    expect(host.executed.filter(command => command === `sysctl -p ${path}`)).toHaveLength(runs);
  });

  it('uses a file that overrides /etc/sysctl.conf, and reapplies it if a value differs', async () => {
    const host = new El7();
    const [write] = await apply(sysctls(), host);
    expect(write?.kind === 'write' && write.path > '/etc/sysctl.d/99-sysctl.conf').toBe(true);
    host.put('/proc/sys/net/ipv4/ip_forward', '0\n');
    expect((await planOf(sysctls(), host)).map(change => change.kind)).toEqual(['run']);
  });
});
