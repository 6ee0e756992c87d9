import { execFile } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { kubelet } from '../../source/steps/node/kubelet';
import { kubeletAlone } from '../../source/steps/etcd/first-member';
import { findMaster, type Clues, ownAddress } from '../../source/inputs/own-address';
import { apply, El7 } from '../steps/node/el7';
import { FakeHost } from '../support/fake-host';
import { CASES, DEFAULT, TWO, type Case } from './hosts-with-addresses';
import { settings as load } from './load-settings';
import { temporaryDirectory } from '../support/temporary-directory';
import { podText } from '../support/pod-text';

const run = promisify(execFile);

const listing = ({ addresses }: Case): string =>
  addresses
    .map((one, at) => {
      const [device = '', address = '', more = ''] = one.split(' ');
      return `${at + 2}: ${device}    inet ${address.replace('>', ' peer ')} brd 10.255.255.255 scope global ${more} ${device}\\       valid_lft forever\n`;
    })
    .join('');

function hostOf(one: Case): FakeHost {
  return new FakeHost()
    .answer('hostname', 'Node1\n')
    .answer('ip -4 -o addr show scope global', listing(one))
    .answer(
      /^getent ahostsv4 node1$/,
      one.named?.map(name => `${name} STREAM node1\n`).join('') ?? { code: 2 },
    )
    .answer(/^ip -4 -o route get /, ({ args }) => {
      const to = args.at(-1) ?? '';
      const source = one.routes?.[to];
      return source === undefined
        ? { code: 2, stderr: 'RTNETLINK answers: Network is unreachable' }
        : `${to} dev eth0 src ${source} uid 0 \\    cache \n`;
    });
}

describe("a host's own address", () => {
  it.each(CASES)('is found with $name', async one => {
    const clues: Clues = {
      ...(one.subnet === undefined ? {} : { subnet: one.subnet }),
      ...(one.server === undefined ? {} : { vip: [one.server] }),
    };
    const own = await ownAddress(hostOf(one), 'node1', clues);
    expect('address' in own ? own.address : undefined).toBe(one.expected);
  });

  it('is the one that --masters names', async () => {
    const one: Case = {
      name: '',
      addresses: TWO,
      named: ['10.1.0.5'],
      routes: DEFAULT,
      expected: '10.2.0.5',
    };
    const own = await ownAddress(hostOf(one), 'node1', { masters: ['10.2.0.6', '10.2.0.5'] });
    expect(own).toMatchObject({ address: '10.2.0.5', device: 'eth1', from: '--masters' });
  });

  it.each([
    ['/etc/kubernetes/manifests/kube-apiserver.yaml', podText({ flags: ['--advertise-address=10.2.0.5'] })],
    [
      '/etc/kubernetes/manifests/etcd-cluster.yaml',
      podText({ flags: ['--advertise-client-urls=https://10.2.0.5:2379'] }),
    ],
    ['/var/lib/kube-el7-install/kubeadm-init.yaml', 'localAPIEndpoint:\n  advertiseAddress: 10.2.0.5\n'],
  ])('stays the address that the cluster was installed with, according to %s', async (path, text) => {
    const one: Case = { name: '', addresses: TWO, named: ['10.1.0.5'], routes: DEFAULT, expected: '' };
    expect(await findMaster(hostOf(one).put(path, text))).toEqual({ hostname: 'node1', address: '10.2.0.5' });
    const moved = hostOf(one).put(path, text.replace('10.2.0.5', '10.3.0.5'));
    expect(await findMaster(moved)).toEqual({ hostname: 'node1', address: '10.1.0.5' });
  });

  it('is not the NAT address that all VirtualBox machines share', async () => {
    const addresses = ['eth0 10.0.2.15/24', 'eth1 192.168.56.11/24'];
    const named = ['10.0.2.15', '192.168.56.11'];
    const one: Case = { name: '', addresses, named, routes: { '192.0.2.1': '10.0.2.15' }, expected: '' };
    expect(await findMaster(hostOf(one))).toMatchObject({ address: '10.0.2.15' });
    const host = hostOf(one).put('/sys/class/dmi/id/product_name', 'VirtualBox\n');
    expect(await findMaster(host)).toMatchObject({ address: '192.168.56.11' });
  });

  // Routed hosts: one address for each link, and the node's address on lo.
  const ROUTED = ['lo 10.9.0.1/32', 'eth0 10.1.0.5/31', 'eth1 10.2.0.5/31'];
  it.each<[string, Partial<Case>, string, string]>([
    ['by the name', { named: ['10.9.0.1'] }, '10.9.0.1 on lo', 'addresses 10.9.0.1/32; ip addr del 10.9'],
    ['by NODE_SUBNET', { subnet: '10.9.0.0/24' }, '10.9.0.1 on lo', 'type dummy ifname dummy0'],
    ['not at all', {}, 'not clear which one', 'Set NODE_SUBNET in the variables file'],
  ])('is never on lo, and the error has a fix (lo is selected %s)', async (_, more, message, hint) => {
    const one: Case = { name: '', addresses: ROUTED, expected: undefined, ...more };
    const clues = one.subnet === undefined ? {} : { subnet: one.subnet };
    await expect(findMaster(hostOf(one), clues)).rejects.toMatchObject({
      report: {
        message: expect.stringContaining(message) as string,
        hint: expect.stringContaining(hint) as string,
      },
    });
  });

  it('is refused if ambiguous, with the candidates and a hint to set NODE_SUBNET', async () => {
    await expect(findMaster(hostOf({ name: '', addresses: TWO, expected: '' }))).rejects.toMatchObject({
      report: {
        message: expect.stringContaining('10.1.0.5 on eth0 and 10.2.0.5 on eth1') as string,
        hint: expect.stringContaining('NODE_SUBNET') as string,
      },
    });
  });
});

it('is passed as --node-ip to the standalone kubelet that runs etcd before there is a cluster', async () => {
  const files = kubeletAlone(await load({}), { hostname: 'node1', address: '10.2.0.5' }, 'systemd');
  const texts = files.map(file =>
    file.kind === 'write' && typeof file.content === 'string' ? file.content : '',
  );
  expect(texts.join('')).toMatch(/^ExecStart=\/usr\/bin\/kubelet .*--node-ip=10\.2\.0\.5 /m);
});

it('is detected at each start of the kubelet on a prepared host', async () => {
  const host = new El7({ '/etc/sysconfig/kubelet': '' }).unit('kubelet.service', 'inactive', 'enabled');
  await apply(kubelet(await load({ text: 'DOCKER_REGISTRY=r:5000\nNODE_SUBNET=10.2.0.0/16\n' })), host);
  const dropIn = host.text('/etc/systemd/system/kubelet.service.d/10-kube-el7-install-address.conf');
  expect(dropIn).toContain(
    'ExecStartPre=-/bin/sh /var/lib/kube-el7-install/kubelet-address.sh "10.2.0.0/16" 10.96.0.0/12 /run/',
  );
  expect(dropIn).toMatch(/\[Unit\]\nWants=network-online\.target\nAfter=network-online\.target\n/);
  expect(host.text('/var/lib/kube-el7-install/kubelet-address.sh')).toBe(
    readFileSync('templates/kubelet-address.sh', 'utf8'),
  );
});

describe('kubelet-address.sh', () => {
  let root: string;

  /** Runs the script with fake network tools; returns the file that it wrote and the routes it added. */
  async function start(
    one: Case,
    manifests: Readonly<Record<string, string>> = {},
    directory = temporaryDirectory(),
  ): Promise<{ readonly written: string | undefined; readonly routed: string }> {
    root = directory;
    const program = (name: string, text: string): void => {
      writeFileSync(join(root, name), `#!/bin/sh\n${text}`);
      chmodSync(join(root, name), 0o755);
    };
    const routes = Object.entries(one.routes ?? {}).map(
      ([to, source]) => `'-4 -o route get ${to}') echo '${to} dev eth0 src ${source} uid 0' ;;\n`,
    );
    writeFileSync(join(root, 'addresses'), listing(one));
    program(
      'ip',
      `case "$*" in\n'-4 -o addr show scope global') cat ${root}/addresses ;;\n${routes.join('')}` +
        `'-4 -o route get 10.96.0.0') [ -n "${one.routes?.['192.0.2.1'] ?? ''}" ] ;;\n` +
        `'-4 route add '*) echo "$*" >>${root}/added ;;\n*) exit 2 ;;\nesac\n`,
    );
    const named = (one.named ?? []).map(address => `echo '${address} STREAM node1'\n`).join('');
    program(
      'getent',
      `case $2 in\nnode1) ${named === '' ? 'exit 2' : named} ;;\n*[0-9]) echo "$2 STREAM" ;;\nesac\n`,
    );
    program('hostname', 'echo node1\n');
    mkdirSync(join(root, 'etc/kubernetes/manifests'), { recursive: true });
    for (const [name, text] of Object.entries(manifests))
      writeFileSync(join(root, 'etc/kubernetes/manifests', name), text);
    if (one.server !== undefined) {
      const text = `clusters:\n- cluster:\n    server: https://${one.server}:6443\n`;
      writeFileSync(join(root, 'etc/kubernetes/bootstrap-kubelet.conf'), text);
    }
    const output = join(root, 'run/kubelet.env');
    await run('/bin/sh', ['templates/kubelet-address.sh', one.subnet ?? '', '10.96.0.0/12', output], {
      env: { PATH: `${root}:/usr/bin:/bin`, ROOT: root },
    });
    const read = (path: string): string | undefined =>
      existsSync(path) ? readFileSync(path, 'utf8') : undefined;
    return { written: read(output), routed: read(join(root, 'added')) ?? '' };
  }

  it.each(CASES)('finds the same address as the installer with $name', async one => {
    const { written } = await start(one);
    expect(/--node-ip=(\S+)$/m.exec(written ?? '')?.[1]).toBe(one.expected);
    if (written !== undefined) {
      expect(written).toMatch(
        /^KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=\S+ --kubeconfig=\S+ --node-ip=\S+\n$/,
      );
    }
  });

  it.each([
    ['kube-apiserver.yaml', podText({ flags: ['--advertise-address=10.2.0.5'] }), '10.2.0.5'],
    ['etcd-cluster.yaml', podText({ flags: ['--advertise-client-urls=https://10.2.0.5:2379'] }), '10.2.0.5'],
    ['kube-apiserver.yaml', podText({ flags: ['--advertise-address=10.3.0.5'] }), '10.1.0.5'],
  ])(
    'uses the address in %s on a master that has the VIP, if the host has it',
    async (name, text, address) => {
      const routes = { ...DEFAULT, '10.2.0.100': '10.2.0.100' };
      const addresses = [...TWO, 'eth1 10.2.0.100/32'];
      const one: Case = { name: '', addresses, server: '10.2.0.100', routes, expected: address };
      expect((await start(one, { [name]: text })).written).toContain(`--node-ip=${address}\n`);
    },
  );

  it.each([
    ["the apiserver's name does not resolve", {}, { server: 'vip.example' }],
    ['the card in NODE_SUBNET has no address yet', { subnet: '10.2.0.0/16' }, { addresses: TWO.slice(0, 1) }],
  ])("keeps a node's address of the last start if %s", async (_, always, atBoot) => {
    const routes = { ...DEFAULT, '10.2.0.100': '10.2.0.5' };
    const one: Case = { name: '', addresses: TWO, server: '10.2.0.100', routes, expected: '', ...always };
    await start(one);
    expect((await start({ ...one, ...atBoot }, {}, root)).written).toContain('--node-ip=10.2.0.5\n');
  });

  it('adds a route to the Service network only if there is no default route', async () => {
    const lone: Case = { name: '', addresses: ['eth1 10.2.0.5/24'], expected: '10.2.0.5' };
    expect((await start(lone)).routed).toBe('-4 route add 10.96.0.0/12 dev eth1 src 10.2.0.5\n');
    expect((await start({ ...lone, routes: { '192.0.2.1': '10.2.0.5' } })).routed).toBe('');
  });
});
