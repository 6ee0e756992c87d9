import { expect, it } from 'vitest';
import { EtcdHost } from '../commands/install/etcd-host';
import { El7 } from '../steps/node/el7';
import { FakeSystemd } from './systemd';

it('a host and its part share their members', () => {
  const host = new EtcdHost();
  host.members = [];
  expect(host.who).toEqual([]);
});

it('a part cannot hide a member of its host', () => {
  const host = new El7();
  expect(() => host.use(new FakeSystemd(host))).toThrow(/units/);
});

it('a copy has the files and the state of a host, and changes alone', async () => {
  const host = new El7().put('/a', 'a').drop('/etc/fstab');
  host.unit('a.service', 'inactive', 'disabled');
  const copy = new El7().take(host);
  await copy.query({ file: 'systemctl', args: ['start', 'a.service'] });
  expect([copy.text('/a'), copy.text('/etc/fstab')]).toEqual(['a', undefined]);
  expect([host.isActive('a.service'), copy.isActive('a.service')]).toEqual([false, true]);
});
