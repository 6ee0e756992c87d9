import { expect, it } from 'vitest';
import { memberMounts } from '../../../source/cluster/etcd/data';
import { FakeHost } from '../../support/fake-host';

it("a disk in etcd's data is found if /var/lib/etcd is a link", async () => {
  const host = new FakeHost({
    '/proc/mounts': '/dev/sdb /data/etcd xfs rw 0 0\n/dev/sdc /data/etcd/member/wal xfs rw 0 0\n',
    '/etc/fstab': '/dev/sdc /var/lib/etcd/member/wal xfs defaults 0 0\n',
  });
  await host.link('/var/lib/etcd', '/data/etcd');
  expect(await memberMounts(host)).toEqual(['/data/etcd/member/wal']);
  expect(await memberMounts(host, '/var/lib/etcd', '/etc/fstab')).toEqual(['/var/lib/etcd/member/wal']);
});
