import { describe, expect, it } from 'vitest';
import { ownerOf, vip } from '../../source/preflight/vip';
import type { Vip } from '../../source/inputs/vip-mode';
import type { Answer } from '../support/fake-host';
import { FakeHost } from '../support/fake-host';
import { found, levels } from './found';

const VIP: Vip = {
  ...{ endpoint: '10.0.0.100', addresses: ['10.0.0.100'], mode: 'keepalived' },
  ...{ routerId: 100, vrrpVersion: 3 },
};
const CONFIG = '/var/lib/kube-el7-install/kubeadm-init.yaml';
const KEEPALIVED = '/etc/kubernetes/keepalived/keepalived.conf.template';

const SELF_SIGNED = { error: 'self signed certificate in certificate chain' };
const REFUSED = { error: 'connect ECONNREFUSED 10.0.0.100:6443' };
const UNREACHABLE = { error: 'connect EHOSTUNREACH 10.0.0.100:6443' };
const UNAUTHORIZED = { status: 403, headers: {}, body: '', roundTripMs: 1 };

/** The table of neighbours, with a router in it. */
const neighbours = (vip = 'FAILED') =>
  `10.0.0.254 dev eth0 lladdr 52:54:00:00:00:fe REACHABLE\n10.0.0.100 dev eth0 ${vip}\n`;

/** A host on which nobody has the VIP, and which is in its network. */
function free(files: ConstructorParameters<typeof FakeHost>[0] = {}): FakeHost {
  return new FakeHost(files)
    .answer('ip -4 -o addr show', '1: lo    inet 127.0.0.1/8\n2: eth0    inet 10.0.0.1/24 scope global\n')
    .answer(/^ping -c 1 -W 1 /, { code: 1 })
    .answer('ip -4 neigh show', neighbours())
    .answer('ip -4 -o route get 192.0.2.1', '192.0.2.1 via 10.0.0.254 dev eth0 src 10.0.0.1\n')
    .answer('ip -4 -o route get 10.0.0.100', '10.0.0.100 dev eth0 src 10.0.0.1 uid 0 \\    cache \n')
    .respond(/^https:\/\/10\.0\.0\.100:6443\//, UNREACHABLE);
}

describe('vip', () => {
  it('passes if no host has the address', async () => {
    const host = free();
    expect((await found(vip(VIP, 0), host))[0]?.message).toBe(
      '10.0.0.100 is free, and in the network of eth0',
    );
  });

  it.each([
    ['a ping', free().answer(/^ping /, {}), 'answers a ping'],
    ['TLS that is not trusted', free().respond(/./, SELF_SIGNED), 'answers on port 6443'],
    ['HTTP', free().respond(/./, UNAUTHORIZED), 'answers on port 6443'],
    ['a reset', free().respond(/./, { error: 'read ECONNRESET' }), 'answers on port 6443'],
    ['a refusal', free().respond(/./, REFUSED), 'refuses connections to port 6443'],
  ])('is fatal if another host answers with %s', async (_, host, how) => {
    const [finding, ...others] = await found(vip(VIP, 0), host);
    expect(finding).toMatchObject({ level: 'fatal' });
    expect(finding?.message).toContain(`10.0.0.100 is already in use: it ${how}`);
    expect(others).toEqual([]);
  });

  it.each(['connect ETIMEDOUT 10.0.0.100:6443', 'no answer within 2 s', 'connect ENETUNREACH'])(
    'treats the address as free after the error "%s"',
    async error => {
      expect(await levels(vip(VIP, 0), free().respond(/./, { error }))).toEqual(['ok']);
    },
  );

  it.each([
    [
      'OpenStack',
      { sys_vendor: 'Red Hat', product_name: 'OpenStack Compute' },
      /ip-address=10\.0\.0\.100, with/,
    ],
    ['Google Cloud', { sys_vendor: 'Google' }, /load balancer/],
    ['Azure', { chassis_asset_tag: '7783-7084-3265-9085-8269-3286-77' }, /load balancer/],
    ['Oracle Cloud', { sys_vendor: 'QEMU', chassis_asset_tag: 'OracleCloud.com' }, /load balancer/],
    ['Hyper-V, which drops none', { sys_vendor: 'Microsoft Corporation' }, undefined],
  ])('warns if the cloud drops packets to the VIP: %s', async (name, firmware, fix) => {
    const host = free();
    for (const [file, text] of Object.entries(firmware)) host.put(`/sys/class/dmi/id/${file}`, `${text}\n`);
    const [, warned] = await found(vip(VIP, 0), host);
    if (fix === undefined) expect(warned).toBeUndefined();
    else
      expect(warned).toMatchObject({
        message: expect.stringContaining(`in ${name}, which`) as string,
        fix: expect.stringMatching(fix) as string,
      });
  });

  it('is fatal if a running keepalived of the site uses the same router ID', async () => {
    const of = (id: number, active: string) =>
      free({ '/etc/keepalived/keepalived.conf': `vrrp_instance A {\n  virtual_router_id ${id}\n}\n` }).answer(
        /^systemctl show .* keepalived\.service$/,
        `LoadState=loaded\nActiveState=${active}\n`,
      );
    const [finding] = await found(vip(VIP, 0), of(100, 'active'));
    expect(finding).toMatchObject({
      level: 'fatal',
      fix: expect.stringContaining('VIP_ROUTER_ID') as string,
    });
    expect(await levels(vip(VIP, 0), of(100, 'inactive'))).toEqual(['ok']);
    expect(await levels(vip(VIP, 0), of(51, 'active'))).toEqual(['ok']);
    const included = of(51, 'active')
      .put('/etc/keepalived/keepalived.conf', 'include conf.d/*.conf\n')
      .put('/etc/keepalived/conf.d/old.conf.bak', 'virtual_router_id 100\n');
    expect(await levels(vip(VIP, 0), included)).toEqual(['ok']);
    included.put('/etc/keepalived/conf.d/a.conf', 'include *.conf\n  virtual_router_id 100\n');
    included.put('/etc/keepalived/conf.d/b.conf/old', '');
    expect(await levels(vip(VIP, 0), included)).toEqual(['fatal']);
  });

  it('works if ping is not installed', async () => {
    expect(await levels(vip(VIP, 0), free().answer(/^ping /, { code: 127 }))).toEqual(['ok']);
    const refused = free()
      .answer(/^ping /, { code: 127 })
      .respond(/./, REFUSED);
    expect(await levels(vip(VIP, 0), refused)).toEqual(['fatal']);
  });

  it.each([
    ['a host that drops everything', 'lladdr 52:54:00:00:00:09 REACHABLE', 'fatal'],
    [
      'a host whose own address is known, too',
      'lladdr 52:54:00:00:00:09 REACHABLE\n10.0.0.9 dev eth0 lladdr 52:54:00:00:00:09 STALE',
      'fatal',
    ],
    ['a router that answers for every address', 'lladdr 52:54:00:00:00:fe REACHABLE', 'warning'],
    [
      'one that was there some time ago, and nobody tells of any more',
      'lladdr 52:54:00:00:00:09 STALE',
      'warning',
    ],
  ])('recognizes %s by its hardware address', async (_, state, level) => {
    const host = free().answer('ip -4 neigh show', neighbours(state));
    expect(await levels(vip(VIP, 0), host)).toEqual([level]);
  });

  /** The table of neighbours of Linux: what an entry comes to with each packet, whoever has the address. */
  function linux(began: string, owner: boolean, { moved = false } = {}): FakeHost {
    let state = began;
    const next: Readonly<Record<string, string>> = {
      ...{
        STALE: 'DELAY',
        DELAY: 'PROBE',
        PROBE: owner && !moved ? 'REACHABLE' : 'FAILED',
        FAILED: 'INCOMPLETE',
      },
      ...{ NONE: 'INCOMPLETE', INCOMPLETE: owner ? 'REACHABLE' : 'FAILED', REACHABLE: 'REACHABLE' },
    };
    return free()
      .answer(/^ping /, { code: 127 })
      .respond(/^https:/, () => {
        state = next[state] ?? state;
        return UNREACHABLE;
      })
      .answer('ip -4 neigh show', () =>
        neighbours(/INCOMPLETE|FAILED/.test(state) ? state : `lladdr 52:54:00:00:00:09 ${state}`),
      );
  }

  it('stops waiting once the kernel has sent all its ARP requests', async () => {
    const waits = async (silentMs: number): Promise<number> => {
      const host = linux('NONE', false);
      await host.request({ url: 'https://10.0.0.100:6443' });
      expect(await ownerOf(host, '10.0.0.100', 0, silentMs)).toEqual({ kind: 'nobody' });
      return host.calls.filter(({ what }) => what.startsWith('ip -4 neigh')).length;
    };
    expect([await waits(1000), await waits(2000)]).toEqual([2, 1]);
  });

  it.each(['NONE', 'FAILED', 'STALE', 'DELAY', 'PROBE', 'REACHABLE'])(
    'distinguishes a silent owner from one that is gone, from the ARP state %s',
    async began => {
      expect(await levels(vip(VIP, 0), linux(began, true))).toEqual(['fatal']);
      if (began !== 'REACHABLE') expect(await levels(vip(VIP, 0), linux(began, false))).toEqual(['ok']);
    },
  );

  it('finds a new owner if the cached hardware address no longer answers', async () => {
    for (const began of ['STALE', 'DELAY', 'PROBE']) {
      expect(await levels(vip(VIP, 0), linux(began, true, { moved: true }))).toEqual(['fatal']);
    }
  });

  it('is fatal if this host already has the address without keepalived', async () => {
    for (const length of [32, 24]) {
      const host = free().answer(
        'ip -4 -o addr show',
        `2: eth1    inet 10.0.0.100/${length} scope global eth1\n`,
      );
      const [finding] = await found(vip(VIP, 0), host);
      expect(finding).toMatchObject({ level: 'fatal' });
      expect(finding?.fix).toContain(`ip addr del 10.0.0.100/${length} dev eth1`);
    }
  });

  it.each<[string, Answer, string]>([
    ['no route', { code: 2, stderr: 'RTNETLINK answers: Network is unreachable\n' }, 'fatal'],
    ['a route that leads nowhere', 'unreachable 10.0.0.100 dev lo\n', 'fatal'],
    ['a broadcast address', 'broadcast 10.0.0.100 dev eth0 src 10.0.0.1\n', 'fatal'],
    ['a router between', '10.0.0.100 via 10.1.0.254 dev eth0 src 10.1.0.1\n', 'warning'],
  ])('refuses or warns if the route lookup finds %s', async (_, answer, level) => {
    expect(await levels(vip(VIP, 0), free().answer(/route get/, answer))).toEqual([level]);
  });

  const createdWith = (endpoint: string) => ({
    [CONFIG]: `a: b\ncontrolPlaneEndpoint: ${endpoint}:6443\nc: d\n`,
  });
  const answering = (files: Readonly<Record<string, string>>) => free(files).answer(/^ping /, {});

  it.each([
    ["kubeadm's configuration", createdWith('10.0.0.100'), 'ok'],
    ["kubeadm's configuration, in quotes", { [CONFIG]: 'controlPlaneEndpoint: "10.0.0.100:6443"\n' }, 'ok'],
    ["keepalived's", { [KEEPALIVED]: 'virtual_ipaddress {\n  10.0.0.100/32 dev eth0\n}\n' }, 'ok'],
    ['the configuration of another VIP', createdWith('10.0.0.10'), 'fatal'],
    ['another address in keepalived', { [KEEPALIVED]: '110.0.0.100 10.0.0.1001 10.0.0.10\n' }, 'fatal'],
  ])("accepts a VIP in use only if it is this cluster's, judged by %s", async (_, files, level) => {
    expect(await levels(vip(VIP, 0), answering(files))).toEqual([level]);
  });

  it('is fatal if keepalived would take the address of a load balancer, because --platform is missing', async () => {
    const begun = createdWith('10.0.0.100');
    const balanced = { ...begun, '/etc/kubernetes/manifests/kube-apiserver.yaml': '' };
    expect(await levels(vip(VIP, 0, true), answering(balanced))).toEqual(['fatal']);
    expect(await levels(vip(VIP, 0, false), answering(balanced))).toEqual(['ok']);
    // An installation that was interrupted before keepalived has no apiserver either.
    expect(await levels(vip(VIP, 0, true), answering(begun))).toEqual(['ok']);
  });

  it('is fatal if the name of the VIP now resolves to another address that is in use', async () => {
    const named: Vip = { ...VIP, endpoint: 'vip.lab' };
    expect(await levels(vip(named, 0), answering(createdWith('vip.lab')))).toEqual(['ok']);
    const moved = { ...createdWith('vip.lab'), [KEEPALIVED]: '10.0.0.99/32\n' };
    expect(await levels(vip(named, 0), answering(moved))).toEqual(['fatal']);
  });

  it('does not probe a load balancer, which answers before there is a cluster', async () => {
    const elb: Vip = {
      ...VIP,
      ...{ endpoint: 'elb.lab', addresses: ['10.0.0.201', '10.0.0.202'], mode: 'load-balancer' },
    };
    expect((await found(vip(elb), new FakeHost()))[0]?.message).toContain('10.0.0.201, 10.0.0.202');
  });
});
