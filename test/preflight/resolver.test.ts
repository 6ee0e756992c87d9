import { beforeAll, describe, expect, it } from 'vitest';
import { resolver } from '../../source/preflight/resolver';
import { nameResolution } from '../../source/steps/node/network';
import { Secret } from '../../source/engine/secret';
import type { Settings } from '../../source/inputs/settings';
import { withUpstream } from '../../source/kubernetes/addons/corefile';
import { readResolver, upstreamOf } from '../../source/kubernetes/addons/resolver';
import { fromYaml } from '../../source/formats/yaml';
import { settings as load } from '../inputs/load-settings';
import { FakeHost } from '../support/fake-host';
import { apply as prepared } from '../steps/node/el7';
import { found, levels } from './found';
import { corefile } from '../../source/steps/addons/corefile';

const HOSTS = '127.0.0.1   localhost localhost.localdomain\n::1         localhost\n10.0.0.1 master1\n';
const RESOLV = '/etc/resolv.conf';

/** As kubeadm 1.20 makes it (cmd/kubeadm/app/phases/addons/dns/manifests.go has the template). */
const COREFILE = [
  ...['.:53 {', '    errors', '    health {', '       lameduck 5s', '    }', '    ready'],
  ...['    kubernetes cluster.local in-addr.arpa ip6.arpa {', '       fallthrough in-addr.arpa ip6.arpa'],
  ...['       ttl 30', '    }', '    prometheus :9153', '    forward . /etc/resolv.conf {'],
  ...[
    '       max_concurrent 1000',
    '    }',
    '    cache 30',
    '    loop',
    '    reload',
    '    loadbalance',
    '}',
    '',
  ],
].join('\n');

let settings: Settings;
beforeAll(async () => {
  settings = await load({});
});

const at = (resolv: string | undefined, more: Readonly<Record<string, string>> = {}): FakeHost =>
  new FakeHost({
    '/etc/hosts': HOSTS,
    ...(resolv === undefined ? {} : { [RESOLV]: resolv }),
    ...more,
  })
    .respond(/deployments\/coredns$/, { error: 'refused' })
    .answer(/^getent ahostsv4 localhost\./, ({ args }) =>
      args[1] === 'localhost.dhcp.example' ? '10.0.0.9 STREAM\n' : '127.0.0.1 STREAM\n',
    )
    .answer(/^getent ahostsv4 kube-el7-install-nobody\./, ({ args }) =>
      args[1]?.endsWith('.wild.example')
        ? '10.0.0.80 STREAM\n'
        : // As EL7's nss-myhostname does.
          args[1]?.endsWith('.localdomain')
          ? '127.0.0.1 STREAM\n'
          : { code: 2 },
    );

const upstream = async (host: FakeHost) => upstreamOf(await readResolver(host, '10.96.0.10'));

const SYSTEMD = { '/run/systemd/resolve/resolv.conf': 'nameserver 10.0.0.2\nnameserver 10.0.0.3\n' };
const MANAGER = { '/run/NetworkManager/no-stub-resolv.conf': 'search x\nnameserver 10.0.0.4\n' };

describe('the upstream servers of CoreDNS', () => {
  it.each<[string, FakeHost, readonly string[] | undefined]>([
    [
      'another file in a comment only',
      at('nameserver 10.0.0.2\n', { '/etc/sysconfig/kubelet': '# KUBELET_EXTRA_ARGS=--resolv-conf=/x\n' }),
      undefined,
    ],
    [
      'the last of two other files',
      at('nameserver 10.0.0.2\n', {
        '/etc/sysconfig/kubelet': 'KUBELET_EXTRA_ARGS="--resolv-conf=/a --resolv_conf=/b"\n',
        '/b': 'nameserver 127.0.0.1\nnameserver 10.0.0.5\n',
      }),
      ['10.0.0.5'],
    ],
    ['one server', at('nameserver 10.0.0.2\n'), undefined],
    ['blanks and comments', at('; x\n  nameserver\t10.0.0.2 # y\noptions rotate\n'), undefined],
    ['loopback only', at('nameserver 127.0.0.1\n'), []],
    ['loopback of IPv6', at('nameserver ::1\n'), []],
    ['no address at all', at('nameserver 0.0.0.0\n'), []],
    ["systemd's stub", at('nameserver 127.0.0.53\n', SYSTEMD), ['10.0.0.2', '10.0.0.3']],
    ["NetworkManager's dnsmasq", at('nameserver 127.0.0.1\n', MANAGER), ['10.0.0.4']],
    ['loopback before another', at('nameserver 127.0.0.1\nnameserver 10.0.0.2\n'), ['10.0.0.2']],
    ["the cluster's own DNS", at('nameserver 10.96.0.10\nnameserver 10.0.0.2\n'), ['10.0.0.2']],
    ['search only', at('search a.example b.example\n'), []],
    ['an empty file', at(''), []],
    ['none', at(undefined), []],
    ['servers of IPv6 only', at('nameserver fd00::2\n'), []],
    [
      'one of IPv6 that a router announced',
      at('nameserver fe80::1%eth0\nnameserver 10.0.0.2\n'),
      ['10.0.0.2'],
    ],
    ['a name in the place of an address', at('nameserver dns.example\nnameserver 10.0.0.2\n'), ['10.0.0.2']],
    ['two servers on one line', at('nameserver 10.0.0.2,10.0.0.3\n'), ['10.0.0.2', '10.0.0.3']],
    ['a commented server', at('#nameserver 10.0.0.2\n'), []],
    [
      'a file of the operator for the kubelet',
      at('nameserver 127.0.0.1\n', {
        '/etc/sysconfig/kubelet': 'KUBELET_EXTRA_ARGS="--resolv-conf=/etc/resolv.pods"\n',
        '/etc/resolv.pods': 'nameserver 10.0.0.9\n',
      }),
      undefined,
    ],
  ])('are chosen from resolv.conf with %s', async (_, host, expected) => {
    expect(await upstream(host)).toEqual(expected);
  });

  it('are set in the Corefile; without any, forward and loop are removed', () => {
    const named = withUpstream(COREFILE, ['10.0.0.2', '10.0.0.3']);
    expect(named).toContain('    forward . 10.0.0.2 10.0.0.3\n    cache 30\n    loop\n');
    expect(named).not.toContain('\n    forward . /etc/resolv.conf');
    const none = withUpstream(COREFILE, []);
    expect(none).not.toMatch(/^ *(forward|loop)\b/m);
    expect(none).toContain('    kubernetes cluster.local');
    for (const text of [named, none, COREFILE]) {
      expect(text.split('{').length).toBe(text.split('}').length);
      // The result does not depend on the previous servers.
      expect(withUpstream(text, ['10.0.0.2', '10.0.0.3'])).toContain('forward . 10.0.0.2 10.0.0.3\n');
      expect(withUpstream(text, ['10.0.0.2'])).toMatch(/^ {4}loop$/m);
      expect(withUpstream(text, [])).toBe(none);
    }
    for (const own of [
      COREFILE.replace('/etc/resolv.conf', '10.9.9.9'),
      COREFILE.replace('max_concurrent 1000', 'max_concurrent 1000\n       except corp.example'),
    ]) {
      expect(withUpstream(own, [])).toBe(own);
    }
    // 1.16 has it on one line.
    expect(withUpstream('.:53 {\n    forward . /etc/resolv.conf\n    loop\n}\n', [])).not.toContain(
      'forward .',
    );
  });

  it('are written to the cluster once, and planned before the cluster exists', async () => {
    const map = { live: COREFILE };
    const host = at('search a.example\n')
      .respond(/configmaps\/coredns$/, () => ({
        ...{ status: 200, headers: {}, roundTripMs: 1 },
        body: JSON.stringify({ metadata: { name: 'coredns' }, data: { Corefile: map.live, more: 'kept' } }),
      }))
      // Not in an argument: it may hold keys of an operator's.
      .answer(/^kubectl .* replace --filename -$/, ({ input }) => {
        const [object] = fromYaml(input instanceof Secret ? input.reveal() : '') ?? [];
        expect(object).toMatchObject({ metadata: { name: 'coredns' }, data: { more: 'kept' } });
        map.live = (object as { readonly data: { readonly Corefile: string } }).data.Corefile;
        return {};
      });
    const step = corefile(settings, { hostname: 'master1', address: '10.0.0.1' });
    expect((await prepared(step, host)).map(change => change.kind)).toEqual(['run']);
    expect(map.live).toBe(withUpstream(COREFILE, []));
    // Running pods and other nodes still have the earlier resolv.conf.
    for (const server of ['10.0.0.2', '10.0.0.3']) {
      await prepared(step, host.put(RESOLV, `nameserver ${server}\n`));
      expect(map.live).toBe(withUpstream(COREFILE, [server]));
    }
    const before = at('').respond(/configmaps\/coredns$/, { error: 'connect ECONNREFUSED' });
    const [change] = step.plan(await step.probe(before));
    expect(change?.kind === 'run' && change.title).toBe(
      "Make CoreDNS resolve only the cluster's names: this host has no DNS server that pods can use",
    );
    const plain = at('nameserver 10.0.0.2\n').respond(/configmaps\/coredns$/, { error: 'refused' });
    expect(step.plan(await step.probe(plain))).toEqual([]);
  });
});

describe('the check of name resolution', () => {
  it.each<[string, FakeHost, readonly string[], RegExp]>([
    ['servers that pods can use', at('nameserver 10.0.0.2\n'), ['ok'], /10\.0\.0\.2/],
    [
      'loopback',
      at('nameserver 127.0.0.1\n'),
      ['warning'],
      /127\.0\.0\.1, which in a pod is the pod itself.*names only$/,
    ],
    [
      "systemd's stub",
      at('nameserver 127.0.0.53\n', SYSTEMD),
      ['warning'],
      /10\.0\.0\.3 \(from \/run\/systemd/,
    ],
    ['search only', at('search a.example\n'), ['warning'], /names no DNS server/],
    [
      'one server of IPv6',
      at('nameserver 10.0.0.2\nnameserver fd00::2\n'),
      ['warning'],
      /names fd00::2, which pods cannot reach; CoreDNS will forward to 10\.0\.0\.2$/,
    ],
    ['an empty file', at('\n'), ['warning'], /8\.8\.8\.8/],
    ['no file', at(undefined), ['warning'], /there is no \/etc\/resolv\.conf/],
    [
      'two servers on one line',
      at('nameserver 10.0.0.2,10.0.0.3\n'),
      ['warning'],
      /"nameserver 10\.0\.0\.2,10\.0\.0\.3", which this host ignores.*forward to 10\.0\.0\.2, 10\.0\.0\.3$/,
    ],
    ['a line without a server', at('nameserver 10.0.0.2\nnameserver\n'), ['fatal'], /starts no pod/],
    [
      'four servers',
      at('nameserver 10.0.0.2\nnameserver 10.0.0.3\nnameserver 10.0.0.4\nnameserver 10.0.0.5\n'),
      ['warning'],
      /4 servers; pods get only the first 3/,
    ],
    [
      'eight domains, of which the last line counts',
      at('nameserver 10.0.0.2\nsearch x\nsearch a b c d e f g h\n'),
      ['warning'],
      /8 search domains; pods get only the first 3 \(a, b, c\)/,
    ],
    [
      'long domains',
      at(
        `nameserver 10.0.0.2\nsearch ${'a'.repeat(63)}.example ${'b'.repeat(63)}.example ${'c'.repeat(63)}.example\n`,
      ),
      ['warning'],
      /characters long/,
    ],
    [
      'a domain in which every name resolves',
      at('nameserver 10.0.0.2\nsearch a.example wild.example\n'),
      ['warning'],
      /answers 10\.0\.0\.80 for every name in wild\.example/,
    ],
    [
      'a host that is called localhost',
      at('nameserver 10.0.0.2\nsearch a.example dhcp.example\n'),
      ['warning'],
      /has a host localhost\.dhcp\.example \(10\.0\.0\.9\)/,
    ],
    ['a domain of the host alone', at('nameserver 10.0.0.2\nsearch localdomain\n'), ['ok'], /10\.0\.0\.2/],
    [
      'names that are gone after a boot',
      at('nameserver 10.0.0.2\n', {
        '/etc/hosts':
          "# Your system has configured 'manage_etc_hosts' as True.\n127.0.0.1 localhost\n10.0.0.1 kept\n10.0.0.2 master2\n",
        '/etc/cloud/templates/hosts.redhat.tmpl': '10.0.0.1 kept\n',
      }),
      ['warning'],
      /cloud-init writes \/etc\/hosts again at each boot, without master2$/,
    ],
    [
      "the site's own domain for the cluster",
      at('nameserver 10.0.0.2\nsearch dc1.cluster.local\n'),
      ['warning'],
      /searches dc1\.cluster\.local.*pods cannot resolve/,
    ],
    [
      "the cluster's domains, on a host that uses its DNS",
      at('nameserver 10.0.0.2\nsearch default.svc.cluster.local svc.cluster.local cluster.local\n'),
      ['ok'],
      /10\.0\.0\.2/,
    ],
  ])('reports on %s', async (_, host, expected, message) => {
    const findings = await found(resolver(settings, 'install'), host);
    expect(findings.map(({ level }) => level)).toEqual(expected);
    expect(findings[0]?.message).toMatch(message);
  });

  it('is fatal if resolv.conf is a broken link', async () => {
    const host = at(undefined);
    await host.link(RESOLV, '../run/NetworkManager/resolv.conf');
    host.calls.length = 0;
    const [finding, ...more] = await found(resolver(settings, 'install'), host);
    expect(finding).toMatchObject({ level: 'fatal' });
    expect(finding?.message).toContain('a link to ../run/NetworkManager/resolv.conf, which does not exist');
    expect(more).toEqual([]);
    expect(await prepared(nameResolution(settings), host)).toEqual([]);
  });

  it.each<[string, string, string]>([
    ['no line for localhost', '10.0.0.11 master1\n', 'warning'],
    ['one that is commented', '#127.0.0.1 localhost\n10.0.0.11 master1 # localhost\n', 'warning'],
    ['one of IPv6 only', '::1 localhost\n', 'warning'],
    ['one of another name', '127.0.0.1 localhost.localdomain localhost4\n', 'warning'],
    ['another host', '10.0.0.11 master1 localhost\n', 'fatal'],
    ['another host beside it', '10.0.0.11 localhost\n127.0.0.1 localhost\n', 'ok'],
  ])('checks localhost in /etc/hosts, which has %s', async (_, hosts, level) => {
    const host = at('nameserver 10.0.0.2\n', { '/etc/hosts': hosts });
    expect(await levels(resolver(settings, 'install'), host)).toEqual([level]);
    await prepared(nameResolution(settings), host);
    expect(host.text('/etc/hosts')).toBe(level === 'warning' ? `127.0.0.1 localhost\n${hosts}` : hosts);
    host.calls.length = 0;
    if (level === 'warning') expect(await levels(resolver(settings, 'install'), host)).toEqual(['ok']);
  });

  it('reports on a worker that a CoreDNS pod may exit there', async () => {
    const [finding] = await found(resolver(settings, 'prepare'), at('nameserver 127.0.0.1\n'));
    expect(finding?.message).toMatch(/a CoreDNS pod exits on this host, unless/);
  });

  it('is followed by a step that writes a missing resolv.conf for the kubelet', async () => {
    const host = at(undefined);
    await prepared(nameResolution(settings), host);
    expect(host.text(RESOLV)).toMatch(/^# Written by kube-el7-install/);
    expect(await upstream(host)).toEqual([]);
  });
});
