import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { withNetworkNotes } from '../../../source/cluster/network/network-faults';
import { testTunnels } from '../../../source/cluster/network/tunnels';
import { verifyNetwork } from '../../../source/steps/verify/verify-cluster';
import { isMet } from '../../../source/engine/condition';
import type { Summary } from '../../../source/engine/event';
import type { NodeObject } from '../../../source/kubernetes/api/api';
import { settings as settingsOf } from '../../inputs/load-settings';
import { FakeHost } from '../../support/fake-host';

const SILENT = { error: 'no answer within 3 s' };
const http = (status: number, body = '') => ({ status, body, headers: {}, roundTripMs: 1 });

const node = (
  at: number,
  { backend = 'vxlan', ready = 'True', operatingSystem = 'linux' } = {},
): NodeObject => ({
  metadata: { name: `node${at}`, annotations: { 'flannel.alpha.coreos.com/backend-type': backend } },
  spec: { podCIDR: `10.244.${at}.0/24` },
  status: {
    addresses: [{ type: 'InternalIP', address: `10.0.0.${at}` }],
    conditions: [{ type: 'Ready', status: ready }],
    nodeInfo: { operatingSystem },
  },
});

/** The script runs in a real shell. Its pings get no answer if their arguments match the shell pattern `lost`. */
function hostWith(lost = 'none'): FakeHost {
  const ping = `ping() { case "$*" in ${lost}) return 1 ;; esac; }`;
  return new FakeHost()
    .put('/sys/class/net/flannel.1/mtu', '1450\n')
    .respond(/:10250/, http(400))
    .answer(/^ip -d link/, 'vxlan id 1 local 10.0.0.1 dev eth0 srcport 0 0 dstport 4790 nolearning')
    .answer(/^sh /, ({ args: [, script = '', ...words] }) =>
      execFileSync('sh', ['-c', `${ping}\n${script}`, ...words], { encoding: 'utf8' }),
    );
}

async function faultsOn(host: FakeHost, nodes = [node(2), node(3)]): Promise<string> {
  const { faults } = await testTunnels(host, nodes, 'kube-flannel');
  return faults.map(({ message, fix }) => `${message} ${fix}`).join('\n');
}

it('names the node that answers only outside of the tunnel, and the port in use', async () => {
  expect(await faultsOn(hostWith().respond(/10\.244\.3\./, SILENT))).toMatch(
    /those on node3:.*UDP 4790.*-n kube-flannel/,
  );
});

it('names only the first of many nodes', async () => {
  const nodes = [2, 3, 4, 5, 6, 7, 8].map(at => node(at));
  expect(await faultsOn(hostWith().respond(/10\.244\./, SILENT), nodes)).toMatch(/node6,? and 2 more:/);
});

it.each([
  ['a kubelet that listens on one address', /10\.244\.3/, { error: 'connect ECONNREFUSED' }, 2],
  ['an old kubelet, which answers with TLS', /10250/, { error: 'Parse Error: Expected HTTP/' }, 2],
  ["EL7's kernel, which answers only at cni0", /10\.244\.3\.0/, SILENT, 2],
  ['a host that has just failed', /\.3(\.0)?:/, SILENT, 1],
  ["the end of doctor's time", /10\.244\./, { error: 'no answer in time' }, 0],
])('does not blame the tunnel for %s', async (_, url, outcome, answered) => {
  const host = hostWith().respond(url, outcome);
  expect(await testTunnels(host, [node(2), node(3)], '')).toEqual({
    answered,
    unknown: answered === 0 ? 2 : 0,
    faults: [],
  });
});

it.each([{ backend: 'host-gw' }, { ready: 'Unknown' }, { operatingSystem: 'windows' }])(
  'leaves out a node with %o',
  async state => {
    expect(await faultsOn(hostWith().respond(/10\.244\./, SILENT), [node(2, state)])).toBe('');
  },
);

it('reports lost packets of the full size, but not a host that ignores all pings', async () => {
  expect(await faultsOn(hostWith('*"-s 1422 10.244.2.0"'))).toMatch(/on node2 may hang.*1500 bytes/);
  expect(await faultsOn(hostWith('*10.244.2.0'))).toBe('');
});

it('accepts a node without jumbo frames', async () => {
  expect(await faultsOn(hostWith('*"-s 8922"*').put('/sys/class/net/flannel.1/mtu', '8950\n'))).toBe('');
});

it('makes an installation wait and then name the cause, and adds a note to other runs', async () => {
  const here = { hostname: 'node1', address: '10.0.0.1' };
  const single = await settingsOf({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\n' });
  const settings = { ...single, others: [{ hostname: 'node2', address: '10.0.0.2' }] };
  const host = hostWith()
    .respond(/:238\d\//, SILENT)
    .respond(/nodes\/node2$/, http(200, JSON.stringify(node(2))));
  const step = verifyNetwork(settings, here);
  host.respond(/nodes\?/, SILENT);
  expect(step.plan(await step.probe(host))).toMatchObject([{ condition: { title: 'node node2 is Ready' } }]);
  host.respond(/nodes\?/, http(200, JSON.stringify({ items: [node(2)] })));
  expect(step.plan(await step.probe(host))).toEqual([]);

  host.respond(/10\.244\./, SILENT);
  const [wait] = step.plan(await step.probe(host));
  if (wait?.kind !== 'await') throw new Error('it does not wait');
  expect(await isMet(host, wait.condition)).toBe(false);
  for (const silent of [/2\.0:/, /2\.1:/])
    expect(await isMet(hostWith().respond(silent, SILENT), wait.condition)).toBe(true);
  expect(await step.diagnose?.(host, { code: 'timed-out', message: '' })).toMatchObject({
    code: 'pod-traffic',
  });
  const summary = Promise.resolve({ notes: ['Done.'] } as Partial<Summary> as Summary);
  expect((await withNetworkNotes(host, { settings, here }, summary)).notes).toEqual([
    expect.stringContaining('node2'),
    'Done.',
  ]);
});
