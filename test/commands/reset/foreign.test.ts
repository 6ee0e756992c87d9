import { describe, expect, it } from 'vitest';
import { kubeadmEtcd, kubeadmMaster, MANIFESTS } from '../../cluster/record/kubeadm-host';
import { KEPT, reset, type ResetHost } from './reset-host';

const left = (host: ResetHost) =>
  host
    .modes()
    .map(([path]) => path)
    .filter(path => /^\/(etc\/kubernetes|var\/lib\/(etcd|kubelet)|data)\//.test(path));

describe('the reset of a master that kubeadm created', () => {
  it.each([
    ['in the usual place', '/var/lib/etcd'],
    ['elsewhere', '/data/etcd'],
  ])("saves etcd with kubeadm's certificates before it deletes the data %s", async (_, data) => {
    const files = { [`${MANIFESTS}/etcd.yaml`]: kubeadmEtcd({ data }), [`${data}/member/snap/db`]: 'data' };
    const host = kubeadmMaster(1, files);
    if (data !== '/var/lib/etcd') host.drop('/var/lib/etcd/member/snap/db');
    await reset(host);
    const saved = host.executed.findIndex(command => command.includes('snapshot save'));
    const verified = host.executed.findIndex(command => command.includes('snapshot status'));
    const gone = host.executed.findIndex(command => command.includes(`-- ${data}/member`));
    const taken = host.executed.findIndex(command => command.includes('| xargs --no-run-if-empty docker rm'));
    expect(saved).toBeGreaterThan(-1);
    expect([saved, verified, taken, gone]).toEqual([saved, verified, taken, gone].sort((a, b) => a - b));
    expect(host.executed[saved]).toContain('--cert=/etc/kubernetes/pki/etcd/healthcheck-client.crt');
    expect(host.text(`${KEPT}/etcd.db`)).toBe('etcd');
    expect(host.text(`${KEPT}/kubernetes/manifests/etcd.yaml`)).toContain('k8s.gcr.io/etcd');
    expect(left(host)).toEqual([]);
  });

  it('moves the data directory aside if etcd does not answer', async () => {
    const host = kubeadmMaster();
    host.broken.add('master1');
    await reset(host);
    expect(host.text(`${KEPT}/etcd/member/snap/db`)).toBe('data');
    expect(left(host)).toEqual([]);
  });

  it('loses no data if it is interrupted at any point, and a second run finishes it', async () => {
    let count = 0;
    await reset(kubeadmMaster(), () => (count += 1));
    expect(count).toBeGreaterThan(20);
    for (let cut = 1; cut < count; cut += 1) {
      const host = kubeadmMaster();
      let made = 0;
      const killed = reset(host, () => {
        if (made >= cut) throw new Error('killed');
        made += 1;
      });
      await expect(killed).rejects.toThrow('killed');
      const kept = host.text(`${KEPT}/etcd.db`) ?? host.text('/var/lib/etcd/member/snap/db');
      expect(kept, `cut off after ${cut} changes`).toBeDefined();
      await reset(host);
      expect(left(host), `cut off after ${cut} changes`).toEqual([]);
      expect(host.text(`${KEPT}/etcd.db`)).toBe('etcd');
    }
  });

  it('removes its member from an etcd of three through a remaining member', async () => {
    const host = kubeadmMaster(3);
    await reset(host);
    expect(host.members.map(({ name }) => name)).toEqual(['master2', 'master3']);
    expect(host.executed.find(command => command.includes('member remove'))).toContain(
      'https://10.0.0.2:2379',
    );
  });
});

describe('a reset next to data that the installer does not own', () => {
  it('keeps the data of another etcd, on a worker and on a master', async () => {
    const worker = kubeadmMaster(1, { '/var/lib/etcd/default.etcd/member/snap/db': 'theirs' });
    for (const [path] of worker.modes()) if (!/kubelet|\/var\/lib\/etcd/.test(path)) worker.drop(path);
    await reset(worker);
    expect(worker.text('/var/lib/etcd/member/snap/db')).toBe('data');
    expect(worker.text('/var/lib/etcd/default.etcd/member/snap/db')).toBe('theirs');
    const master = kubeadmMaster(1, {
      [`${MANIFESTS}/etcd.yaml`]: undefined,
      '/var/lib/kube-el7-install/join-worker': 'kubeadm join',
      '/var/lib/etcd/default.etcd/member/snap/db': 'theirs',
      '/var/lib/etcd/lost+found/1': 'x',
    });
    await reset(master);
    expect(master.text('/var/lib/etcd/member/snap/db')).toBeUndefined();
    expect(left(master)).toEqual(['/var/lib/etcd/default.etcd/member/snap/db', '/var/lib/etcd/lost+found/1']);
  });

  it("keeps etcd's data if the installer had only written its configuration", async () => {
    const host = kubeadmMaster();
    for (const [path] of host.modes()) if (!/\/var\/lib\/etcd/.test(path)) host.drop(path);
    host.put('/var/lib/kube-el7-install/kubeadm-init.yaml', 'kind: ClusterConfiguration\n');
    await reset(host);
    expect(left(host)).toEqual(['/var/lib/etcd/member/snap/db']);
  });

  it("keeps the host's routes if the pod network is unknown", async () => {
    const host = kubeadmMaster(1, { [`${MANIFESTS}/kube-controller-manager.yaml`]: undefined });
    await reset(host);
    expect(host.routes).toContain('10.244.1.0/24 via 10.0.0.2 dev eth0');
  });
});
