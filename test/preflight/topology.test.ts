import { beforeEach, describe, expect, it } from 'vitest';
import { masters } from '../../source/preflight/masters';
import type { Settings } from '../../source/inputs/settings';
import { FakeHost } from '../support/fake-host';
import { settings as load } from '../inputs/load-settings';
import { found, levels } from './found';
import { podText } from '../support/pod-text';

const CONFIG = '/var/lib/kube-el7-install/kubeadm-init.yaml';
const SELF_SIGNED = { error: 'self signed certificate in certificate chain' };
const REFUSED = { error: 'connect ECONNREFUSED 10.0.0.100:6443' };

describe('masters', () => {
  let three: Settings;
  beforeEach(async () => {
    three = await load({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
  });
  const quiet = (files: ConstructorParameters<typeof FakeHost>[0] = {}) =>
    new FakeHost({ '/proc/sys/kernel/hostname': 'master1\n', ...files })
      .answer(/^ping -c 1 -W 1 /, {})
      .answer('hostname', 'master1\n')
      .answer('ip -4 -o addr show', '')
      .respond(/./, REFUSED);

  it('are accepted if they answer a ping and run no cluster yet', async () => {
    expect(await found(masters(three), quiet())).toEqual([
      { level: 'ok', message: 'this host, master2, master3' },
    ]);
    const alone = await load({});
    const host = new FakeHost();
    expect(await found(masters(alone), host)).toEqual([{ level: 'ok', message: 'this host alone' }]);
    expect(host.calls.filter(({ kind }) => kind === 'query' || kind === 'request')).toEqual([]);
  });

  it.each([
    [{ eth0: '9000' }, { code: 1 }, 'warning'],
    [{ eth0: '9000' }, {}, 'ok'],
    [{ eth0: '1500', docker0: '9000' }, { code: 1 }, 'ok'],
  ])('get a warning if large packets do not arrive: %j', async (sizes, answer, level) => {
    const files = Object.entries(sizes).map(([name, mtu]) => [`/sys/class/net/${name}/mtu`, `${mtu}\n`]);
    const host = quiet(Object.fromEntries(files) as Record<string, string>)
      .answer(/^ip -4 -o route get /, ({ args }) => `${args[4] ?? ''} dev eth0 src 10.0.0.1\n`)
      .answer(/^ping .* -M want -s 8972 10\.0\.0\.3$/, answer)
      .answer(/^ping .* -M want -s 8972 10\.0\.0\.2$/, {});
    expect(await levels(masters(three), host)).toEqual([level]);
  });

  it.each([6443, 2379])('are refused if another one already runs a cluster on port %d', async port => {
    const host = quiet().respond(`https://10.0.0.3:${port}/healthz`, SELF_SIGNED);
    const findings = await found(masters(three), host);
    expect(findings.map(({ level }) => level)).toEqual(['fatal']);
    expect(findings[0]?.message).toContain('a cluster exists on master3 (10.0.0.3)');
    expect(findings[0]?.fix).toContain('run the installer on master3');
  });

  it.each([CONFIG, '/var/lib/kube-el7-install/join-worker'])(
    'may already run a cluster if %s shows that it was created on this host',
    async path => {
      const host = quiet({ [path]: 'x\n' }).respond(/./, SELF_SIGNED);
      expect(await levels(masters(three), host)).toEqual(['ok']);
      // Their clusters are not looked for; etcd is asked, once the control plane is up, for who its members are.
      const asked = host.calls.filter(({ kind, what }) => kind === 'request' && !what.endsWith('/members'));
      expect(asked).toEqual([]);
    },
  );

  const JOIN = '/var/lib/kube-el7-install/join-worker';
  const made = (endpoint: string, ...members: readonly string[]) =>
    `${endpoint}apiServer:\n  certSANs:\n${members.map(one => `    - master${one.slice(-1)}\n    - ${one}\n`).join('')}    - 10.0.0.100\n    - localhost\n    - 127.0.0.1\n`;
  const WITH_VIP = 'controlPlaneEndpoint: 10.0.0.100:6443\n';

  it.each([
    ['the same', made(WITH_VIP, '10.0.0.1', '10.0.0.2', '10.0.0.3'), []],
    [
      'another VIP',
      made('controlPlaneEndpoint: 10.0.0.99:6443\n', '10.0.0.1', '10.0.0.2', '10.0.0.3'),
      [/the VIP 10\.0\.0\.99, but now 10\.0\.0\.100 is given/],
    ],
    [
      'fewer masters',
      made(WITH_VIP, '10.0.0.1', '10.0.0.2'),
      [/10\.0\.0\.1, 10\.0\.0\.2, but now this host, 10\.0\.0\.2, 10\.0\.0\.3 are given/],
    ],
    [
      'more masters',
      made(WITH_VIP, '10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4'),
      [/created with the masters/],
    ],
    [
      'no VIP and a single master',
      made('', '10.0.0.1'),
      [/no VIP, but now 10\.0\.0\.100/, /masters 10\.0\.0\.1, but now/],
    ],
  ])('must match the existing cluster, which was created with %s', async (_, config, wanted) => {
    const findings = await masters(three).run(quiet({ [CONFIG]: config, [JOIN]: 'x\n' }));
    expect(findings.map(({ level }) => level)).toEqual(
      wanted.length === 0 ? ['ok'] : wanted.map(() => 'fatal'),
    );
    for (const [at, pattern] of wanted.entries()) expect(findings[at]?.message).toMatch(pattern);
    expect(await levels(masters(three), quiet({ [CONFIG]: config }))).toEqual(['ok']);
  });

  it("get the commands that add or remove masters if they differ from the cluster's", async () => {
    const fixOf = async (...members: readonly string[]): Promise<string | undefined> => {
      const host = quiet({ [CONFIG]: made(WITH_VIP, ...members), [JOIN]: 'x\n' });
      return (await masters(three).run(host))[0]?.fix;
    };
    const alone = quiet({ [CONFIG]: made('', '10.0.0.1'), [JOIN]: 'x\n' });
    for (const { fix } of await masters(three).run(alone))
      expect(fix).toContain('`kube-el7-install masters add master2 master3 --vip 10.0.0.100`');
    expect(await fixOf('10.0.0.1')).toContain('`kube-el7-install masters add master2 master3`');
    expect(await fixOf('10.0.0.1', '10.0.0.2', '10.0.0.4')).toContain(
      '`kube-el7-install masters add master3`, then `kube-el7-install masters remove master4`',
    );
  });

  it('must match the existing cluster even if none are given', async () => {
    const config = made(WITH_VIP, '10.0.0.1', '10.0.0.2', '10.0.0.3');
    const findings = await found(masters(await load({})), quiet({ [CONFIG]: config, [JOIN]: 'x\n' }));
    expect(findings.map(({ message }) => message)).toEqual([
      'the cluster here was created with the VIP 10.0.0.100, but now none is given',
      'the cluster here was created with the masters 10.0.0.1, 10.0.0.2, 10.0.0.3, but now this host alone is given',
    ]);
    expect(
      await levels(masters(await load({})), quiet({ [CONFIG]: made('', '10.0.0.1'), [JOIN]: '' })),
    ).toEqual(['ok']);
  });

  const listed = (...numbers: readonly number[]) => ({
    ...{ status: 200, headers: {}, roundTripMs: 1 },
    body: JSON.stringify(
      numbers.map(id => ({ id, name: `master${id}`, peerURLs: [`https://10.0.0.${id}:2380`] })),
    ),
  });

  it.each([
    ['the second of three', [1, 3], 'master2 does not take part in etcd any more'],
    ['the last', [1, 2], undefined],
    ['both others, as while they are awaited', [1], undefined],
    ['none', [1, 2, 3], undefined],
  ])('may need readd-member if etcd lacks %s', async (_, members, message) => {
    const config = made(WITH_VIP, '10.0.0.1', '10.0.0.2', '10.0.0.3');
    const host = quiet({ [CONFIG]: config, [JOIN]: 'x\n' }).respond(/:2380\/members$/, listed(...members));
    const [finding] = await found(masters(three), host);
    expect(finding?.level).toBe(message === undefined ? 'ok' : 'fatal');
    expect(finding?.message).toContain(message ?? 'master2, master3');
    if (message !== undefined) expect(finding?.fix).toMatch(/kube-el7-install readd-member master2`$/);
  });

  it('accepts the last of several masters if its etcd manifest is lost, so that the run restores it', async () => {
    const host = quiet({
      '/etc/kubernetes/kube-el7-install/kubeadm-init.yaml': `kubernetesVersion: v1.20.2\n${made(WITH_VIP, '10.0.0.1')}`,
    });
    host.answer('hostname', 'master1\n').answer(/^docker /);
    expect(await levels(masters(await load({ vip: '10.0.0.100' })), host)).toEqual(['ok']);
  });

  it.each([
    ['out', [1, 2], 'fatal'],
    ['out', [1, 2, 3], 'fatal'],
    ['wait', [1, 2], 'ok'],
  ])(
    'need readd-member for the last one only if its removal has started: %s, %j',
    async (turn, members, level) => {
      const config = made(WITH_VIP, '10.0.0.1', '10.0.0.2', '10.0.0.3');
      const data = { 'etcd-turn': Buffer.from(turn).toString('base64') };
      const host = quiet({ [CONFIG]: config, [JOIN]: 'x\n' })
        .respond(/:2380\/members$/, listed(...members))
        .respond(/master-master3$/, { ...listed(), body: JSON.stringify({ data }) });
      expect(await levels(masters(three), host)).toEqual([level]);
    },
  );

  const manifest = (state: string) =>
    podText({
      flags: [
        '--initial-cluster=master1=https://10.0.0.1:2380,master2=https://10.0.0.2:2380',
        `--initial-cluster-state=${state}`,
      ],
    });

  it.each(['etcd-init.yaml', 'etcd-cluster.yaml'])(
    'are refused on a master that joined another (%s), with or without --masters',
    async name => {
      const path = `/etc/kubernetes/manifests/${name}`;
      for (const given of [three, await load({})]) {
        const [finding] = await found(masters(given), quiet({ [path]: manifest('existing') }));
        expect(finding).toMatchObject({ level: 'fatal', fix: 'Run it on master1, with the same flags.' });
      }
      expect(await levels(masters(three), quiet({ [path]: manifest('new') }))).toEqual(['ok']);
      expect(await levels(masters(three), quiet({ [path]: manifest('existing'), [CONFIG]: '' }))).toEqual([
        'ok',
      ]);
    },
  );

  it('must be installed from the recorded first master, even if it was replaced', async () => {
    const kept = '/etc/kubernetes/kube-el7-install/kubeadm-init.yaml';
    const on = async (first: string, files = {}): Promise<string | undefined> => {
      const config = `kubernetesVersion: v1.20.2\n${made(WITH_VIP, first, '10.0.0.1', '10.0.0.3')}`;
      const host = quiet({ [kept]: config, ...files })
        .answer('hostname', 'master1\n')
        .answer(/^docker /);
      return (await found(masters(three), host))[0]?.message;
    };
    // As after `join-command` there.
    for (const files of [{}, { [JOIN]: 'x\n' }])
      expect(await on('10.0.0.2', files)).toContain('whose first master is master2');
    const pod = (kind: string) => ({ '/etc/kubernetes/manifests/etcd-cluster.yaml': `kind: ${kind}\n` });
    for (const files of [{}, { [JOIN]: 'x\n' }]) {
      expect(await on('10.0.0.1', { ...files, ...pod('PodERROR') })).toContain('member is not complete');
      // The record is compared with the flags, as on the host where the cluster was created.
      expect(await on('10.0.0.1', { ...files, ...pod('Pod') })).toContain('was created with the masters');
    }
  });

  it('get a warning if one is too far away for etcd, until its advice is followed', async () => {
    const host = quiet().answer('ping -c 1 -W 1 10.0.0.2', 'icmp_seq=1 ttl=64 time=80.6 ms');
    expect((await masters(three).run(host))[0]?.fix).toMatch(/INTERVAL=200 .*TIMEOUT=2000/);
    const timings = { ...three.timings, etcd: { heartbeatMs: 200, electionMs: 2000 } };
    expect(await levels(masters({ ...three, timings }), host)).toEqual(['ok']);
  });

  it('get a warning if one does not answer a ping, but not if ping is missing', async () => {
    const host = quiet().answer('ping -c 1 -W 1 10.0.0.2', { code: 1 });
    const findings = await found(masters(three), host);
    expect(findings.map(({ level, message }) => `${level} ${message}`)).toEqual([
      'warning master2 (10.0.0.2) does not answer a ping',
    ]);
    expect(await levels(masters(three), quiet().answer(/^ping /, { code: 127 }))).toEqual(['ok']);
  });

  it('get a warning if their number is even', async () => {
    const two = await load({ vip: '10.0.0.100', masters: 'master1,master2' });
    const [finding] = await found(masters(two), quiet());
    expect(finding?.level).toBe('warning');
    expect(finding?.message).toContain('2 masters: quorum 2, may lose 0');
  });

  it("get a warning if their names have no domain but this host's name has one", async () => {
    const [finding] = await found(
      masters(three),
      quiet({ '/proc/sys/kernel/hostname': 'master1.example.com\n' }),
    );
    expect(finding?.level).toBe('warning');
    expect(finding?.message).toContain('--masters has master2, master3 without a domain');
  });
});
