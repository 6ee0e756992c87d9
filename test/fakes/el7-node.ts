import type { Answer, FakeHost } from '../support/fake-host';
import { FakeDocker } from './docker';
import { FakeFirewalld } from './firewalld';
import { FakeSystemd } from './systemd';
import { FakeYum } from './yum';

export type El7Node = FakeSystemd & FakeYum & FakeDocker & FakeFirewalld;

/** The files of a new EL7 host. */
export const EL7_FILES = {
  '/etc/os-release':
    'NAME="CentOS Linux"\nVERSION_ID="7"\nID="centos"\nID_LIKE="rhel fedora"\nPRETTY_NAME="CentOS Linux 7 (Core)"\n',
  '/proc/swaps': 'Filename\t\t\t\tType\t\tSize\tUsed\tPriority\n',
  '/proc/filesystems': 'nodev\tsysfs\n\txfs\n',
  '/proc/sys/net/ipv4/ip_forward': '0\n',
  '/etc/fstab': '/dev/sda1 / xfs defaults 0 0\n',
  '/etc/selinux/config': '# This file\nSELINUX=enforcing\nSELINUXTYPE=targeted\n',
  '/usr/bin/openssl': '',
  '/usr/sbin/conntrack': '',
  '/usr/bin/socat': '',
  '/usr/sbin/ebtables': '',
  '/usr/sbin/ethtool': '',
};

/** Gives a host the programs of EL7. They keep what commands change, so that a step can be applied and probed again. */
export function el7Node(host: FakeHost): void {
  const systemd = host.use(new FakeSystemd(host, 'enable', 'start', 'restart'));
  const yum = host.use(
    new FakeYum({ kernel: '3.10.0', iptables: '1.4.21' }, name => {
      if (name === 'docker' || name === 'kubelet') systemd.unit(`${name}.service`, 'inactive', 'disabled');
      if (name === 'kubelet') host.put('/etc/sysconfig/kubelet', 'KUBELET_EXTRA_ARGS=\n');
      if (name === 'kubernetes-cni') host.put('/opt/cni/bin/flannel', '');
    }),
  );
  yum.answerYumAndRpm(host);
  host.use(new FakeDocker(host, systemd, yum));
  host.use(new FakeFirewalld(host));
  kernel(host);
  kubelet(host, systemd, yum);
  host
    .answer('systemctl daemon-reload', () => systemd.loadUnits())
    .answer(/^lsattr /, '-------------e-- /etc/group\n')
    .answer(/^find (?:-H )?\S+ -newer /, '')
    .answer(/^sh -c [^]*primary\\\.xml/, '')
    .answer('hostname', 'master1\n')
    .answer('ip -o link show', '1: lo: <LOOPBACK,UP>\n2: eth0: <BROADCAST,UP>\n3: docker0: <BROADCAST>\n')
    .answer('ip -4 -o addr show', '2: eth0    inet 10.0.0.1/24 brd 10.0.0.255 scope global eth0\n')
    .answer('iptables-save', '*filter\n:INPUT ACCEPT [0:0]\n-A INPUT -i lo -j ACCEPT\nCOMMIT\n')
    .answer('getent ahostsv4 master1', '10.0.0.1 STREAM master1\n')
    .answer(
      'ip -4 -o addr show scope global',
      '2: eth0    inet 10.0.0.1/24 brd 10.0.0.255 scope global eth0\n',
    );
}

/** SELinux, modules, sysctls and swap. */
function kernel(host: FakeHost): void {
  let selinux = 'Enforcing\n';
  host
    .answer('getenforce', () => selinux)
    .answer('grubby --info=DEFAULT', { code: 127 })
    .answer('setenforce 0', () => ((selinux = 'Permissive\n'), {}))
    .answer(/^modprobe --dry-run /, {})
    .answer(/^modprobe \w+$/, ({ args }) => loadModule(host, args[0] ?? ''))
    .answer(/^sysctl -p /, ({ args }) => applySysctls(host, args[1] ?? ''))
    .answer('swapoff -a', () => (host.put('/proc/swaps', 'Filename\tType\tSize\tUsed\tPriority\n'), {}))
    .answer(/^systemctl show --property=Id,.* \*\.swap$/, '');
}

function loadModule(host: FakeHost, name: string): Answer {
  if (name === 'overlay') host.put('/proc/filesystems', 'nodev\tsysfs\nnodev\toverlay\n');
  else {
    host.put('/proc/sys/net/bridge/bridge-nf-call-iptables', '0\n');
    host.put('/proc/sys/net/bridge/bridge-nf-call-ip6tables', '0\n');
  }
  return {};
}

function applySysctls(host: FakeHost, path: string): Answer {
  for (const [, name = '', value = ''] of (host.text(path) ?? '').matchAll(/^([\w.-]+) = (\d+)$/gm)) {
    host.put(`/proc/sys/${name.replaceAll('.', '/')}`, `${value}\n`);
  }
  return {};
}

/** A kubelet that reads its arguments when it starts. */
function kubelet(host: FakeHost, systemd: FakeSystemd, yum: FakeYum): void {
  systemd.onStart.set('kubelet.service', () => {
    const [, extra = ''] =
      /^KUBELET_EXTRA_ARGS="(.*)"$/m.exec(host.text('/etc/sysconfig/kubelet') ?? '') ?? [];
    host.put(
      '/proc/4711/cmdline',
      ['kubelet', '--config=/var/lib/kubelet/config.yaml', ...extra.split(' '), ''].join('\0'),
    );
  });
  host.answer('systemctl cat kubelet.service', { code: 1 }).answer(/^kubelet --version/, () => {
    const version = yum.packages.get('kubelet');
    return version === undefined ? { code: 127 } : `Kubernetes v${version}\n`;
  });
}
