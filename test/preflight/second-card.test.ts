import { expect, it } from 'vitest';
import { firewall } from '../../source/preflight/firewall';
import { El7, settingsWith } from '../steps/node/el7';
import { found } from './found';

it('warns of an interface whose zone stays closed if only the default route chose the other one', async () => {
  const host = new El7()
    .unit('firewalld.service', 'active', 'enabled')
    .answer('firewall-cmd --state', 'running\n')
    .answer(
      'ip -4 -o addr show scope global',
      '2: eth0    inet 10.1.0.1/24 scope global eth0\n3: eth1    inet 10.0.0.1/24 scope global eth1\n',
    )
    .answer('getent ahostsv4 master1', '10.1.0.1 STREAM master1\n10.0.0.1 STREAM\n')
    .answer('ip -4 -o route get 192.0.2.1', '192.0.2.1 via 10.1.0.254 dev eth0 src 10.1.0.1\n');
  const settings = await settingsWith();
  const closed = async (more = {}) =>
    (await found(firewall({ ...settings, ...more }), host)).filter(({ message }) =>
      message.includes('stay closed'),
    );
  expect(await closed()).toMatchObject([
    { level: 'warning', message: expect.stringContaining('eth1') as string },
  ]);
  expect(await closed({ nodeSubnet: '10.0.0.0/24' })).toEqual([]);
});
