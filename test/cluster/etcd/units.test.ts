import { expect, it } from 'vitest';
import { readEtcdData } from '../../../source/cluster/etcd/data';
import { FakeHost } from '../../support/fake-host';

const UNIT = '/usr/lib/systemd/system/etcd.service';
const DROP_IN = '/etc/systemd/system/etcd.service.d/override.conf';

it.each([
  [UNIT, 'Environment=ETCD_DATA_DIR=/data/etcd\nExecStart=/usr/bin/etcd\n'],
  [DROP_IN, 'Environment="ETCD_NAME=a" "ETCD_DATA_DIR=/data/etcd"\n'],
  [DROP_IN, 'Environment=ETCD_CONFIG_FILE=/data/etcd.yaml\n'],
  [DROP_IN, 'ExecStart=\nExecStart=/usr/bin/etcd --data-dir=/data/etcd\n'],
])("finds the data of systemd's etcd if %s has %j", async (path, text) => {
  const host = new FakeHost()
    .put(UNIT, 'ExecStart=/usr/bin/etcd\n')
    .put('/data/etcd.yaml', 'data-dir: /data/etcd\n')
    .put('/data/etcd/member/snap/db', 'data');
  expect(await readEtcdData(host)).toEqual([]);
  host.put(path, text);
  expect(await readEtcdData(host)).toMatchObject([{ directory: '/data/etcd', unit: 'etcd.service' }]);
});
