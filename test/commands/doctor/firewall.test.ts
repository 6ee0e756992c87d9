import { expect, it } from 'vitest';
import { examineCluster } from '../../../source/commands/doctor';
import type { ClusterView } from '../../../source/commands/doctor/cluster';
import { firewall } from '../../../source/commands/doctor/examinations/firewall';
import { firewalld } from '../../../source/steps/node/firewalld';
import { El7, apply, settingsWith } from '../../steps/node/el7';
import { certified } from '../certs/certified';
import { DoctorHost } from './doctor-host';

const settings = await settingsWith();
const examine = (host: El7) => firewall.run(host, { record: { settings } } as ClusterView);
const running = () => new El7().unit('firewalld.service', 'active', 'enabled');

it('reports a firewalld that was started after the installation, until its ports are opened', async () => {
  const host = running();
  const [found] = (await examine(host)) ?? [];
  expect(found).toMatchObject({ code: 'host-changed', fix: '`kube-el7-install prepare`' });
  expect(found?.message).toContain('2379-2380/tcp');
  await apply(firewalld(settings), host);
  expect(await examine(host)).toMatchObject([{ code: 'ok' }]);
});

it.each([
  ['a rich rule', { rules: ['rule family="ipv4" source address="10.0.0.0/24" accept'] }],
  ['the sources of a zone', { sources: ['10.0.0.0/24'] }],
])("accepts that a site has limited etcd's ports to its own hosts with %s", async (_, own) => {
  const host = running();
  const limit = () => {
    for (const [key, zone] of host.firewall)
      if (key.endsWith(' public')) host.firewall.set(key, { ...zone, ports: ['6443/tcp'], ...own });
  };
  await examine(host);
  limit();
  expect(await examine(host)).toMatchObject([{ code: 'host-changed' }]);
  await apply(firewalld(settings), host);
  limit();
  expect(await examine(host)).toMatchObject([{ code: 'ok' }]);
});

it.each(['firewalld.service', 'iptables.service'])(
  'doctor reports that %s starts at the next boot',
  async name => {
    const host = new DoctorHost(await certified({ age: 0 })).answer(
      new RegExp(`^systemctl show .* ${name}$`),
      'LoadState=loaded\nActiveState=inactive\nUnitFileState=enabled\n',
    );
    const found = (await examineCluster(host)).findings.filter(({ level }) => level !== 'ok');
    expect(found.map(({ fix }) => fix)).toEqual([expect.stringContaining(`systemctl disable ${name}`)]);
  },
  120_000,
);

it("accepts a stopped firewalld that has the installer's rules, and the site's running rules", async () => {
  const host = new El7()
    .unit('firewalld.service', 'inactive', 'enabled')
    .unit('iptables.service', 'active', 'enabled')
    .put('/etc/firewalld/direct.xml', '<rule chain="FORWARD">-s 10.244.0.0/16 -j ACCEPT</rule>');
  expect(await examine(host)).toEqual([]);
});

it('does not take a firewall-cmd that fails or times out for closed ports', async () => {
  const slow = running().answer(/--list-all$/, { code: 124 });
  await expect(examine(slow)).rejects.toMatchObject({ report: { code: 'program-silent' } });
  const broken = running().answer(/^firewall-cmd /, { code: 1 });
  await expect(examine(broken)).rejects.toThrow('firewall-cmd fails');
});
