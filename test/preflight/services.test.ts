import { describe, expect, it } from 'vitest';
import { leftovers } from '../../source/preflight/leftovers';
import { ports } from '../../source/preflight/ports';
import { ETCD_CLUSTER_ID, KUBEADM_CONFIG, PKI } from '../../source/hosts/paths';
import { KUBEADM_FILES, ourEtcd } from '../cluster/record/kubeadm-host';
import { make } from '../support/certificates';
import { FakeHost } from '../support/fake-host';
import { El7, settingsWith } from '../steps/node/el7';
import { found, levels } from './found';

const settings = await settingsWith();

describe('ports', () => {
  const ss = (...rows: readonly string[]) =>
    new FakeHost().answer(
      'ss -ltnp',
      ['State Recv-Q Send-Q Local Address:Port Peer Address:Port', ...rows, ''].join('\n'),
    );
  const row = (address: string, program: string) =>
    `LISTEN 0 128 ${address} *:* users:(("${program}",pid=77,fd=3))`;

  it('passes if only ports that the cluster does not need are in use', async () => {
    expect(await levels(ports('install'), ss(row('*:22', 'sshd'), row('127.0.0.1:10249', 'x')))).toEqual([
      'ok',
    ]);
  });

  it.each(['*:6443', ':::6443', '[::]:6443', '0.0.0.0:6443', '127.0.0.1:6443'])(
    'finds a program on %s',
    async address => {
      const [finding, ...others] = await found(ports('install'), ss(row(address, 'nginx')));
      expect(finding?.level).toBe('fatal');
      expect(finding?.message).toBe('port 6443 is in use by nginx (process 77), but kube-apiserver needs it');
      expect(others).toEqual([]);
    },
  );

  it.each([
    ['32768\t60999', '', undefined],
    ['1024\t65535', '2379-2381,6443,10248,10250,10257,10259', undefined],
    ['9000\t65500', '', '10248,10250,10257,10259'],
    ['1024\t65535', '8080,2000-3000', '8080,2000-3000,6443,10248,10250,10257,10259'],
  ])('warns if they are in the ephemeral range: %j, reserved "%s"', async (range, reserved, all) => {
    const host = ss()
      .put('/proc/sys/net/ipv4/ip_local_port_range', `${range}\n`)
      .put('/proc/sys/net/ipv4/ip_local_reserved_ports', `${reserved}\n`);
    const [finding] = await found(ports('install'), host);
    expect(finding?.level).toBe(all === undefined ? 'ok' : 'warning');
    if (all !== undefined) expect(finding?.fix).toContain(`ip_local_reserved_ports = ${all}"`);
  });

  it('reports each port once, even if it is in use on IPv4 and IPv6', async () => {
    const host = ss(row('0.0.0.0:2379', 'etcd'), row('[::]:2379', 'etcd'), row('*:2380', 'etcd'));
    expect(await levels(ports('install'), host)).toEqual(['fatal', 'fatal']);
  });

  it.each([
    ['/usr/local/bin/etcd --config-file /opt/db/etcd.yml', ''],
    ['/usr/local/bin/etcd', 'ETCD_CONFIG_FILE="/opt/db/etcd.yml"\n'],
  ])(
    'names the systemd unit, configuration file and data directory of an unrelated etcd: %s %s',
    async (run, variables) => {
      const host = ss(row('*:2379', 'etcd'))
        .put('/etc/systemd/system/etcd-backup.service', 'ExecStart=/usr/bin/etcdctl snapshot save\n')
        .put('/etc/systemd/system/vault-etcd.service', `EnvironmentFile=-/opt/db/env\nExecStart=${run}\n`)
        .put('/opt/db/env', variables)
        .put('/opt/db/etcd.yml', 'name: db1\ndata-dir: "/data/etcd"\n')
        .put('/data/etcd/member/snap/db', 'x');
      const [finding] = await found(ports('install'), host);
      expect(finding?.message).toMatch(
        / data in \/data\/etcd \(vault-etcd\.service of systemd, configured in \/opt\/db\/etcd\.yml\)$/,
      );
      expect(finding?.fix).toContain('systemctl disable --now vault-etcd.service');
    },
  );

  it('accepts the programs of its own earlier run, but no others on their ports', async () => {
    const ours = { '/etc/kubernetes/manifests/etcd-init.yaml': ourEtcd() };
    const rows = [row('*:6443', 'kube-apiserver'), row('*:10257', 'kube-controller'), row('*:2379', 'etcd')];
    const answer = (...all: readonly string[]) =>
      new FakeHost(ours).answer('ss -ltnp', `State\n${all.join('\n')}\n`);
    expect(await levels(ports('install'), answer(...rows, row('10.0.0.1:2381', 'etcd')))).toEqual(['ok']);
    expect(await levels(ports('install'), answer(...rows, row('*:10250', 'nginx')))).toEqual(['fatal']);
    expect(await levels(ports('install'), ss(...rows))).toEqual(['fatal', 'fatal', 'fatal']);
  });

  it("checks only the kubelet's ports for prepare, and accepts a running kubelet", async () => {
    expect(await levels(ports('prepare'), ss(row('*:10250', 'kubelet'), row('*:6443', 'nginx')))).toEqual([
      'ok',
    ]);
    expect(await levels(ports('prepare'), ss(row('*:10250', 'nginx')))).toEqual(['fatal']);
    expect(await levels(ports('prepare'), ss(row('127.0.0.1:10248', 'java')))).toEqual(['fatal']);
  });

  it('retries if ss names no process for a port, as during a kubelet restart', async () => {
    const unnamed = 'LISTEN 0 128 *:10250 *:*';
    const host = new FakeHost({ '/etc/kubernetes/manifests/etcd-init.yaml': ourEtcd() });
    const answers = [unnamed, unnamed, row('*:10250', 'kubelet')];
    host.answer('ss -ltnp', () => `State\n${answers.shift() ?? ''}\n`);
    expect(await levels(ports('install', 1), host)).toEqual(['ok']);
    const [finding] = await found(ports('install', 1), host.answer('ss -ltnp', `State\n${unnamed}\n`));
    expect(finding?.message).toBe('port 10250 is in use by another program, but kubelet needs it');
    expect(host.calls.filter(call => JSON.stringify(call).includes('ss -ltnp'))).toHaveLength(3 + 5);
  });

  it('warns if ss cannot be run', async () => {
    expect(await levels(ports('install'), new FakeHost().answer('ss -ltnp', { code: 127 }))).toEqual([
      'warning',
    ]);
  });
});

describe('leftovers', () => {
  const check = leftovers(settings, 'install');
  const MANIFESTS = '/etc/kubernetes/manifests';

  it('passes on a fresh host, and with files that this installer left', async () => {
    const host = new El7({
      [KUBEADM_CONFIG]: '',
      [`${MANIFESTS}/etcd-init.yaml`]: '',
      [`${MANIFESTS}/kube-apiserver.yaml`]: '',
      '/var/lib/etcd/member/wal/0.wal': '',
      '/etc/kubernetes/kubelet.conf': '',
      '/etc/cni/net.d/10-flannel.conflist': '',
    });
    host.packages.set('kubelet', '1.20.2');
    expect(await levels(check, host)).toEqual(['ok']);
    expect(await levels(check, new El7())).toEqual(['ok']);
  });

  it('accepts the static pods of a multi-master cluster, and ignores hidden manifests', async () => {
    const host = new El7({
      [KUBEADM_CONFIG]: '',
      [`${MANIFESTS}/etcd-cluster.yaml`]: '',
      [`${MANIFESTS}/keepalived.yaml`]: '',
      [`${MANIFESTS}/.etcd-init.yaml`]: '',
      '/etc/kubernetes/kubelet.conf': '',
      '/var/lib/etcd/member/wal/0.wal': '',
      '/var/lib/etcd/copy-of-monday/member/wal/0.wal': '',
    });
    host.packages.set('kubelet', '1.20.2');
    expect(await levels(check, host)).toEqual(['ok']);
  });

  it("accepts the site's own network and static pods on a finished master, but no copy of a manifest", async () => {
    const pod = (name: string): string => `kind: Pod\nmetadata:\n  name: ${name}\n`;
    const host = new El7({
      [ETCD_CLUSTER_ID]: 'c1\n',
      [`${MANIFESTS}/etcd-init.yaml`]: '',
      [`${MANIFESTS}/kube-scheduler.yaml`]: pod('kube-scheduler'),
      [`${MANIFESTS}/haproxy.yaml`]: pod('haproxy'),
      '/etc/cni/net.d/10-calico.conflist': '',
    });
    expect(await levels(check, host)).toEqual(['ok']);
    host.put(`${MANIFESTS}/kube-scheduler.yaml.bak`, pod('kube-scheduler'));
    expect(await found(check, host)).toMatchObject([
      { level: 'fatal', fix: `Move it away: \`mv ${MANIFESTS}/kube-scheduler.yaml.bak /root/\`` },
    ]);
  });

  it('ignores an unrelated etcd whose directory only starts with /var/lib/etcd', async () => {
    const files = { '/etc/etcd/etcd.conf': 'ETCD_DATA_DIR=/var/lib/etcd-patroni\n' };
    const host = new El7({ ...files, '/var/lib/etcd-patroni/member/wal/0.wal': '' });
    expect(await levels(check, host)).toEqual(['ok']);
  });

  it.each([
    [
      'pods of another installation',
      { [KUBEADM_CONFIG]: '', [`${MANIFESTS}/etcd-init.yaml`]: '', [`${MANIFESTS}/lb.manifest`]: '' },
    ],
    ['a master that kubeadm made', KUBEADM_FILES],
    ['a node of k3s', { '/var/lib/rancher/k3s/agent/x': '' }],
    ["the data of EL7's own etcd", { '/var/lib/etcd/default.etcd/member/wal/0.wal': '' }],
    ['a control plane that is not ours', { [`${MANIFESTS}/kube-apiserver.yaml`]: '' }],
    ['a node of another cluster', { '/etc/kubernetes/kubelet.conf': '' }],
    ["another etcd's data", { '/var/lib/etcd/member/wal/0.wal': '' }],
    ['a network that comes first', { '/etc/cni/net.d/05-other.conf': '' }],
    [
      "a disk for etcd's log that the next boot mounts",
      { '/etc/fstab': 'LABEL=wal\t/var/lib/etcd/member/wal xfs defaults 0 0\n' },
    ],
    ["a disk for etcd's log", { '/proc/mounts': '/dev/sdb /var/lib/etcd/member/wal xfs rw 0 0\n' }],
  ])('%s', async (_, files) => {
    expect(await levels(check, new El7(files))).toEqual(['fatal']);
  });

  it("refuses install and prepare on another tool's cluster, and suggests reset", async () => {
    for (const purpose of ['install', 'prepare'] as const) {
      const [finding] = await found(leftovers(settings, purpose), new El7(KUBEADM_FILES));
      expect(finding).toMatchObject({
        level: 'fatal',
        message: expect.stringMatching(
          /a master of a cluster that was created by kubeadm, not by this installer \(.*etcd\.yaml\)$/,
        ) as string,
        fix: expect.stringContaining('kube-el7-install reset') as string,
      });
    }
  });

  it('refuses a kubelet certificate from an earlier cluster, but not from this one', async () => {
    const pem = { '/var/lib/kubelet/pki/kubelet-client-current.pem': '' };
    const [finding] = await found(check, new El7(pem));
    expect(finding).toMatchObject({ level: 'fatal', fix: 'Remove it: `rm -r /var/lib/kubelet/pki`' });
    expect(await levels(check, new El7({ ...pem, [KUBEADM_CONFIG]: '' }))).toEqual(['ok']);
    expect(await levels(leftovers(settings, 'prepare'), new El7(pem))).toEqual(['ok']);
  });

  it.each([
    ['without its key', { ca: true }, false, 'ca.key is missing'],
    ['that has expired', { ca: true, from: '2020-01-01', until: '2021-01-01' }, true, 'expired 2021-01-01'],
    ['that is none', {}, true, 'is not the certificate of a CA'],
    ['as it should be', { ca: true }, true, undefined],
  ])('accepts a CA of the site only if it is usable: one %s', async (_, form, isWhole, wrong) => {
    const { pem, key } = make({ name: 'site', signs: true, ...form });
    const files = { [`${PKI}/ca.crt`]: pem, ...(isWhole ? { [`${PKI}/ca.key`]: key.pem } : {}) };
    const [finding] = await found(check, new El7(files));
    expect(finding?.level).toBe(wrong === undefined ? 'ok' : 'fatal');
    expect(finding?.message).toContain(wrong ?? '');
  });

  it('ignores files in /etc/cni/net.d that are not network configurations', async () => {
    const host = new El7({ '/etc/cni/net.d/00-README': '', '/etc/cni/net.d/87-podman.conflist.rpmsave': '' });
    expect(await levels(check, host)).toEqual(['ok']);
  });

  it('does not upgrade a node by accident', async () => {
    const host = new El7({ '/etc/kubernetes/kubelet.conf': '' });
    host.packages.set('kubelet', '1.19.16');
    expect(await found(leftovers(settings, 'prepare'), host)).toMatchObject([
      { level: 'fatal', fix: expect.stringContaining('upgrade 1.20.2`') as string },
    ]);
    host.packages.set('kubelet', '1.20.2');
    expect(await levels(leftovers(settings, 'prepare'), host)).toEqual(['ok']);
  });
});
