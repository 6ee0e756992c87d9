import { describe, expect, it } from 'vitest';
import { routerIdOf } from '../../source/inputs/vip';
import { FakeHost } from '../support/fake-host';
import type { Shortened } from './load-settings';
import { load, lookedUpHost, problems, settings } from './load-settings';

const VIP = '10.0.0.100';
const AMAZON = { '/sys/class/dmi/id/sys_vendor': 'Amazon EC2\n' };

const shown = async (short: Shortened) =>
  Object.fromEntries(
    (await settings(short)).values.map(({ name, value, source }) => [name, [value, source]]),
  );

/** A host with the given hostname and address. */
function host(hostname: string, address: string): FakeHost {
  return lookedUpHost()
    .answer('hostname', `${hostname}\n`)
    .answer('ip -4 -o addr show scope global', `2: eth0    inet ${address}/24 brd 10.0.0.255\n`)
    .answer(/^ip -4 -o route get /, ({ args }) => `${args[4] ?? ''} dev eth0 src ${address}\n`);
}

describe('without --vip and --masters', () => {
  it('there is a single master, even on a host without an address', async () => {
    const lost = new FakeHost();
    const made = await settings({ host: lost });
    expect(made).toMatchObject({ others: [], platform: { name: 'other' } });
    expect(made).not.toHaveProperty('vip');
    expect(made).not.toHaveProperty('ssh');
    expect(lost.calls.filter(call => call.kind === 'query')).toEqual([]);
    expect(made.values.map(({ name }) => name)).not.toContain('VIP_ROUTER_ID');
  });

  it.each(['master1', '10.0.0.1'])('no other master is added by %s, which is this host', async masters => {
    expect((await settings({ masters })).others).toEqual([]);
  });
});

describe('the masters', () => {
  it('are resolved in the given order, with this host moved to the front', async () => {
    const made = await settings({ vip: VIP, masters: 'master3, 10.0.0.2,master1' });
    expect(made.others).toEqual([
      { hostname: 'master3', address: '10.0.0.3' },
      { hostname: 'master2', address: '10.0.0.2' },
    ]);
    expect(await shown({ vip: VIP, masters: 'master2,master1,master3' })).toMatchObject({
      '--masters': [
        'master1 (10.0.0.1), master2 (10.0.0.2), master3 (10.0.0.3)',
        'flag --masters; this host is first',
      ],
    });
  });

  it('match this host by its address if it is listed under another name', async () => {
    const here = host('master2.example.com', '10.0.0.2');
    const made = await settings({ vip: VIP, masters: 'master1,of-master2.lab,master3', host: here });
    expect(made.others.map(({ hostname }) => hostname)).toEqual(['master1', 'master3']);
  });

  it('match this host by a name that resolves only to loopback', async () => {
    const here = host('master1', '10.0.0.1').answer('getent ahostsv4 master1', '127.0.1.1 STREAM master1\n');
    expect(await load({ vip: VIP, masters: 'master1,master2', host: here })).toHaveProperty('settings');
  });

  it('select the address of this host, unless it is outside NODE_SUBNET', async () => {
    const two = lookedUpHost().answer(
      'ip -4 -o addr show scope global',
      '2: eth0    inet 10.0.0.1/24 brd 10.0.0.255\n3: eth1    inet 10.0.0.9/24 brd 10.0.0.255\n',
    );
    for (const entry of ['10.0.0.9', 'master9']) {
      const made = await settings({ vip: VIP, masters: `${entry},master2`, host: two });
      expect(made.own).toEqual({ hostname: 'master1', address: '10.0.0.9' });
      const text = 'DOCKER_REGISTRY=10.0.0.5:5000\nNODE_SUBNET=10.0.0.0/29\n';
      const found = await problems({ vip: VIP, masters: `${entry},master2`, host: two, text });
      expect(found.map(({ field, value }) => [field, value])).toEqual([['--masters', entry]]);
      expect(found[0]?.wrong).toContain(
        'resolves to 10.0.0.9 of this host, but the address of master1 is 10.0.0.1',
      );
    }
  });

  it('may be seven', async () => {
    const masters = 'master1,master2,master3,master4,master5,master6,master7';
    expect((await settings({ vip: VIP, masters })).others).toHaveLength(6);
  });

  it.each([
    ...[',master1,master2,master3', 'master1 master2 master3', 'master1;master2;master3'],
    ...['master[1-3]', 'master{1..3}', '“master1，master2、master3”', '[master1, master2, master3]'],
    ...['master1:6443,https://master2/,root@master3', 'master1\nmaster2\nmaster3\n'],
    'master1=10.0.0.1,master2=10.0.0.2,master3:10.0.0.3',
  ])('are read from the list %j', async masters => {
    const { others } = await settings({ vip: VIP, masters });
    expect(others.map(({ hostname }) => hostname)).toEqual(['master2', 'master3']);
  });

  it('may end in a comma', async () => {
    expect((await settings({ vip: VIP, masters: 'master1,master2,master3, ' })).others).toHaveLength(2);
  });

  it.each([
    ['10.0.0.1-3', '10.0.0.1,10.0.0.2,10.0.0.3'],
    ['10.0.0.1-10.0.0.3', '10.0.0.1,10.0.0.2,10.0.0.3'],
    ['10.0.0.1/24,10.0.0.2/24', '10.0.0.1,10.0.0.2'],
  ])('are read from the addresses %s', async (masters, addresses) => {
    const { own, others } = await settings({ vip: VIP, masters });
    expect([own, ...others].map(one => one?.address).join()).toBe(addresses);
  });

  it.each([
    ['master1,master2', '', '--vip', /is missing: several masters/],
    ['master1,10.0.0.1', VIP, '--masters', /same host as master1/],
    ['master1,master2,master2', VIP, '--masters', /is listed twice/],
    ['master1,master2,of-master2.lab', VIP, '--masters', /same host as master2/],
    ['master1,master2=10.0.0.7', VIP, '--masters', /listed with 10.0.0.7, but has the address 10.0.0.2/],
    ['master1,nowhere', VIP, '--masters', /does not resolve/],
    ['master1,master_2', VIP, '--masters', /not a host name/],
    [`master1,${'a'.repeat(40)}.${'b'.repeat(40)}`, VIP, '--masters', /more than 63/],
    ['master1,elb.lab', VIP, '--masters', /several addresses \(10\.0\.0\.201, 10\.0\.0\.202\)/],
    ['master1,10.0.0.300', VIP, '--masters', /not an IPv4 address/],
    ['master1,10.0.0.77', VIP, '--masters', /does not resolve to a host name on master1/],
    ['master1,10.0.0.66', VIP, '--masters', /resolves to the name "under_score", which is not a host name/],
    ['master1,localhost', VIP, '--masters', /resolves to 127\.0\.0\.1, which is in 127\.0\.0\.0\/8/],
    ['master2,master3', VIP, '--masters', /does not name this host \(master1, 10\.0\.0\.1\)/],
    ['master1,master2,master3,master4,master5,master6,master7,master8', VIP, '--masters', /names 8 masters/],
  ])('are refused as %s with the VIP "%s"', async (masters, vip, field, wrong) => {
    const found = await problems({ masters, vip });
    expect(found.map(problem => problem.field)).toEqual([field]);
    expect(found[0]?.wrong).toMatch(wrong);
    expect(found[0]?.right).not.toBe('');
  });

  it('need a VIP even if they do not resolve, so both problems are reported together', async () => {
    const found = await problems({ masters: 'master1,nowhere' });
    expect(found.map(({ field }) => field)).toEqual(['--masters', '--vip']);
  });

  it('are converted to lower case, as the kubelet does with the hostname', async () => {
    const { own, others } = await settings({ masters: 'MASTER1,Master2,master3', vip: '10.0.0.100' });
    expect([own, ...others].map(one => one?.hostname)).toEqual(['master1', 'master2', 'master3']);
  });

  it('take the name of an address in lower case, as the kubelet does', async () => {
    const made = await settings({ vip: VIP, masters: 'master1,10.0.0.3,10.0.0.4' });
    expect(made.others).toEqual([
      { hostname: 'master3.example.com', address: '10.0.0.3' },
      // Its name with a domain comes first, and this host has none.
      { hostname: 'master4', address: '10.0.0.4' },
    ]);
  });

  it('must be outside the pod and Service networks, as must the VIP', async () => {
    const text = 'DOCKER_REGISTRY=10.0.0.5:5000\nPOD_SUBNET=10.0.0.0/16\n';
    const found = await problems({ masters: 'master1,master2', vip: '10.99.0.1', text });
    expect(found.map(({ field, wrong }) => `${field} ${wrong}`)).toEqual([
      '--masters resolves to 10.0.0.2, which is in POD_SUBNET 10.0.0.0/16',
      '--vip is in SERVICE_SUBNET 10.96.0.0/12',
    ]);
  });

  it('have all their problems reported at once', async () => {
    const found = await problems({ masters: 'nowhere,master_2,master1,master1', vip: '127.0.0.1' });
    expect(found.map(({ field, value }) => [field, value])).toEqual([
      ['--masters', 'nowhere'],
      ['--masters', 'master_2'],
      ['--masters', 'master1'],
      ['--vip', '127.0.0.1'],
    ]);
  });

  it('are refused with the reason on a host without an address', async () => {
    const lost = lookedUpHost()
      .answer('ip -4 -o addr show scope global', '')
      .answer('ip -4 -o route get 192.0.2.1', { code: 2 });
    const found = await problems({ masters: 'master1', host: lost });
    expect(found).toMatchObject([{ field: '--masters', where: 'flag' }]);
    expect(found[0]?.wrong).toContain('This host has no IPv4 address');
  });
});

describe('the VIP', () => {
  it('may be an address, whose last two octets give the router ID', async () => {
    expect((await settings({ vip: VIP })).vip).toEqual({
      endpoint: VIP,
      addresses: [VIP],
      mode: 'keepalived',
      routerId: 100,
      vrrpVersion: 3,
    });
    expect(await shown({ vip: VIP })).toMatchObject({
      '--vip': [VIP, 'flag --vip'],
      VIP_ROUTER_ID: ['100', 'default'],
      VRRP_VERSION: ['3', 'default'],
    });
  });

  it('may be a name with one address', async () => {
    expect((await settings({ vip: 'vip.lab' })).vip).toMatchObject({
      endpoint: 'vip.lab',
      addresses: [VIP],
      routerId: 100,
    });
    expect((await shown({ vip: 'vip.lab' }))['--vip']?.[0]).toBe('vip.lab (10.0.0.100)');
  });

  it('is carried by a load balancer on AWS, whose name has several addresses', async () => {
    for (const short of [{ host: lookedUpHost(AMAZON) }, { platform: 'aws' }]) {
      const made = await settings({ vip: 'elb.lab', ...short });
      expect(made.vip).toMatchObject({
        mode: 'load-balancer',
        addresses: ['10.0.0.201', '10.0.0.202'],
      });
      expect(made.values.map(({ name }) => name)).not.toContain('VIP_ROUTER_ID');
    }
    expect((await settings({ vip: VIP, platform: 'aws' })).vip?.mode).toBe('load-balancer');
  });

  it('takes its VRRP settings from variables', async () => {
    const text = 'DOCKER_REGISTRY=10.0.0.5:5000\nVIP_ROUTER_ID=255\nVRRP_VERSION=2\n';
    expect((await settings({ vip: VIP, text })).vip).toMatchObject({ routerId: 255, vrrpVersion: 2 });
  });

  it.each([
    ['VIP_ROUTER_ID=0', /not a VRRP router id/],
    ['VIP_ROUTER_ID=256', /not a VRRP router id/],
    ['VIP_ROUTER_ID=1.5', /not a VRRP router id/],
    ['VIP_ROUTER_ID=1.5', /not a VRRP router id/],
    ['VRRP_VERSION=1', /not a VRRP version/],
    ...['1', '200', '1050', '3100'].map((ms): [string, RegExp] => [`VRRP_INTERVAL=${ms}`, /milliseconds/]),
    ['VRRP_INTERVAL=1000\nVRRP_VERSION=2', /with VRRP_VERSION=2/],
  ])('refuses %s, even if there is no VIP', async (line, wrong) => {
    const text = `DOCKER_REGISTRY=10.0.0.5:5000\n${line}\n`;
    for (const vip of ['', VIP]) {
      const found = await problems({ text, vip });
      expect(found.map(problem => problem.field)).toEqual([line.split('=')[0]]);
      expect(found[0]?.wrong).toMatch(wrong);
    }
  });

  it.each([
    ['10.0.0.400', /neither an IPv4/],
    ['vip_1.lab', /neither an IPv4/],
    ['nowhere.example', /does not resolve/],
    ['elb.lab', /several addresses \(10\.0\.0\.201, 10\.0\.0\.202\)/],
    ['10.0.0.1', /^is the address of the master master1$/],
    ['of-master2.lab', /^resolves to 10\.0\.0\.2, which is the address of the master master2$/],
    ['master2', /address of the master master2/],
    ['127.0.0.1', /127\.0\.0\.0\/8/],
    ['localhost', /127\.0\.0\.0\/8/],
    ['0.0.0.0', /0\.0\.0\.0\/8/],
    ['169.254.1.1', /link-local/],
    ['224.0.0.18', /multicast/],
    ['255.255.255.255', /multicast and reserved/],
    ['10.244.3.4', /POD_SUBNET/],
    ['10.96.0.1', /SERVICE_SUBNET/],
  ])('%s is refused', async (vip, wrong) => {
    const found = await problems({ vip, masters: 'master1,master2,master3' });
    expect(found.map(problem => problem.field)).toEqual(['--vip']);
    expect(found[0]?.wrong).toMatch(wrong);
  });

  it("must not be this host's address, even without --masters", async () => {
    const found = await problems({ vip: '10.0.0.1' });
    expect(found[0]?.wrong).toContain('address of the master master1');
  });

  it('may already be on this host, as it is on a repeated run', async () => {
    const again = lookedUpHost().answer(
      'ip -4 -o addr show scope global',
      '2: eth0    inet 10.0.0.1/24 brd 10.0.0.255\n2: eth0    inet 10.0.0.100/32 scope global eth0\n',
    );
    const made = await settings({ vip: VIP, masters: 'master1,master2,master3', host: again });
    expect(made.others).toHaveLength(2);
  });
});

describe('the router id', () => {
  it.each([
    ['10.0.0.100', 100],
    ['10.0.255.0', 255],
    ['10.0.0.255', 255],
    ['10.0.255.255', 255],
    ['10.0.1.254', 255],
    ['10.0.1.255', 1],
    ['192.168.200.100', 45],
    ['10.0.0.0', 255],
  ])('of %s is %d', (address, id) => {
    expect(routerIdOf(address)).toBe(id);
  });

  it('is between 1 and 255, and unique within a /24', () => {
    for (const third of [0, 1, 128, 254, 255]) {
      const ids = Array.from({ length: 254 }, (_, at) => routerIdOf(`10.0.${third}.${at + 1}`));
      expect(Math.min(...ids)).toBeGreaterThanOrEqual(1);
      expect(Math.max(...ids)).toBeLessThanOrEqual(255);
      expect(new Set(ids).size).toBe(254);
    }
  });
});
