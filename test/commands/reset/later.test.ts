import { describe, expect, it } from 'vitest';
import { readMembership } from '../../../source/cluster/etcd/membership';
import { resetRecipe } from '../../../source/commands/reset/recipe';
import { deleteNode } from '../../../source/steps/teardown/leave';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { given } from '../../run/ports';
import { departure } from './departure';
import { KEPT, reset, ResetHost, resetSteps } from './reset-host';
import { podText } from '../../support/pod-text';

const LATER = new Date('2027-03-01T09:00:00Z');
const KEPT_LATER = KEPT.replace('20261125T180000Z', '20270301T090000Z');

describe('a reset after one that was abandoned', () => {
  /** A host on which the abandoned reset has kept older data. */
  function abandoned(masters: 1 | 3): ResetHost {
    const host = new ResetHost(masters);
    if (masters === 1)
      host.put(
        '/etc/kubernetes/manifests/kube-apiserver.yaml',
        podText({ flags: ['--etcd-servers=https://10.0.0.1:2379'] }),
      );
    const files = {
      unfinished: 'reset\n',
      'etcd.db': 'old',
      'etcd.json': '{}',
      'kubernetes/pki/ca.key': 'old',
    };
    for (const [name, text] of Object.entries(files)) host.put(`${KEPT}/${name}`, text);
    return host;
  }

  it.each([
    ['runs', 'etcd.db', 'etcd'],
    ['does not run', 'etcd/member/snap/db', 'data'],
  ])('keeps the current data and keys next to the old ones, if etcd %s', async (state, file, text) => {
    const host = abandoned(1);
    if (state !== 'runs') host.broken.add('master1');
    await apply(await resetSteps(host, true, LATER), host);
    expect([file, 'kubernetes/pki/ca.key'].map(name => host.text(`${KEPT_LATER}/${name}`))).toEqual([
      text,
      'canary-key',
    ]);
    expect([host.text(`${KEPT}/etcd.db`), host.text(`${KEPT}/unfinished`)]).toEqual(['old', undefined]);
  });

  it("keeps the current data if an operator has moved etcd's manifest away", async () => {
    const host = abandoned(1)
      .drop('/etc/kubernetes/manifests/etcd-cluster.yaml')
      .drop('/etc/kubernetes/manifests/etcd-init.yaml');
    host.broken.add('master1');
    await apply(await resetSteps(host, true, LATER), host);
    expect(host.text(`${KEPT_LATER}/etcd/member/snap/db`)).toBe('data');
  });

  it('needs no answer from etcd if the host had left it and the kubelet is still stopped', async () => {
    const host = abandoned(3).put(`${KEPT}/left-etcd`, 'yes\n');
    for (const name of host.pods.keys()) host.broken.add(name);
    const level = async () => (await departure({ unasked: true, acceptsLoss: false }).run(host))[0]?.level;
    expect(await level()).toBe('fatal');
    host.units.set('kubelet.service', { active: 'inactive', file: 'enabled' });
    expect(await level()).toBe('ok');
    await apply(await resetSteps(host, true, LATER), host);
    expect(host.text(`${KEPT_LATER}/etcd/member/snap/db`)).toBe('data');
  });

  it('leaves etcd again if the host has rejoined, even minutes later', async () => {
    const host = abandoned(3).put(`${KEPT}/left-etcd`, 'yes\n');
    await apply(await resetSteps(host, true, new Date('2026-11-25T18:05:00Z')), host);
    expect(host.who).toEqual(['master2', 'master3']);
  });
});

describe('a reset after one that failed at its end', () => {
  const KUBELET_CONF = '/etc/kubernetes/kubelet.conf';
  const keptOf = (host: ResetHost) =>
    ['etcd.db', 'kubernetes/pki/ca.key', 'unfinished'].map(name => host.text(`${KEPT}/${name}`));

  async function failed(): Promise<ResetHost> {
    const host = new ResetHost(1);
    host.put(
      '/etc/kubernetes/manifests/kube-apiserver.yaml',
      podText({ flags: ['--etcd-servers=https://10.0.0.1:2379'] }),
    );
    await apply((await resetSteps(host)).slice(0, -1), host);
    return host;
  }

  it.each([
    ['has joined another cluster', true],
    ['has not been used since', false],
  ])('leaves the kept data with --keep-nothing, if the host %s', async (_, joined) => {
    const host = await failed();
    if (joined) host.put(KUBELET_CONF, 'of another cluster');
    await apply(await resetSteps(host, false, LATER), host);
    expect(keptOf(host)).toEqual(['etcd', 'canary-key', undefined]);
    expect(await host.stat(KEPT_LATER)).toBeUndefined();
  });

  it("keeps a worker's files in a new folder, even minutes later", async () => {
    const host = (await failed()).put(KUBELET_CONF, 'of another cluster');
    await apply(await resetSteps(host, true, new Date('2026-11-25T18:05:00Z')), host);
    expect(host.text(`${KEPT.replace('T1800', 'T1805')}/kubernetes/kubelet.conf`)).toBe('of another cluster');
    expect(keptOf(host)).toEqual(['etcd', 'canary-key', undefined]);
  });

  it("continues a worker's interrupted reset months later", async () => {
    const host = new ResetHost(1);
    await reset(host.put('/etc/kubernetes/manifests/kube-apiserver.yaml', ''));
    host.put(KUBELET_CONF, 'kubeconfig').put(`${KEPT}/unfinished`, 'reset\n');
    await apply(await resetSteps(host, true, LATER), host);
    expect([host.text(KUBELET_CONF), await host.stat(KEPT_LATER)]).toEqual([undefined, undefined]);
  });
});

it("a reset that was killed right after it had removed etcd's manifest continues months later", async () => {
  const host = new ResetHost();
  const kill = () => {
    if (host.text('/etc/kubernetes/manifests/etcd-cluster.yaml') === undefined) throw new Error('killed');
  };
  await expect(reset(host, kill)).rejects.toThrow('killed');
  await apply(await resetSteps(host, true, LATER), host);
  expect(await host.stat(KEPT_LATER)).toBeUndefined();
});

describe('the reset of a host whose name belongs to a member at another address', () => {
  function replaced(): ResetHost {
    const host = new ResetHost();
    host.members = host.members.map(one => ({ ...one, url: one.url.replace('10.0.0.1:', '10.0.0.11:') }));
    host.addresses.set('master1', '10.0.0.11');
    return host.put(
      '/etc/kubernetes/manifests/kube-apiserver.yaml',
      podText({ flags: ['--etcd-servers=https://10.0.0.2:2379'] }),
    );
  }

  it.each(['runs', 'is down'])(
    'does not remove the member and the node of its replacement, which %s',
    async state => {
      const host = replaced();
      if (state !== 'runs') host.broken.add('master1');
      host.leader = 'master2';
      await reset(host);
      expect([host.who.length, host.nodes.length, host.turns.get('master1')]).toEqual([3, 4, undefined]);
      expect(host.text('/etc/kubernetes/pki/ca.key')).toBeUndefined();
    },
  );

  it.each([
    ['answers', true],
    ['is silent', false],
  ])('advises a reboot of the replacement if that member %s: %s', async (_, answers) => {
    const host = replaced();
    if (!answers) host.broken.add('master1');
    const findings = await departure({ unasked: true, acceptsLoss: true }).run(host);
    expect(findings.some(({ fix }) => fix?.includes('reboot that machine'))).toBe(answers);
  });

  it('keeps the node if the etcd here lists its old members right after a boot', async () => {
    const [host, stale] = [replaced(), await readMembership(new ResetHost())];
    // etcd gives a replacement a new ID.
    host.members = host.members.map(one => (one.name === 'master1' ? { ...one, id: '200' } : one));
    const step = deleteNode(stale);
    expect(step.plan(await step.probe(host))).toEqual([]);
    expect(step.plan(await step.probe(new ResetHost()))).toHaveLength(1);
  });

  it('keeps the node of a replacement that has joined but is not a member yet', async () => {
    const host = new ResetHost();
    host.nodeAddress = '10.0.0.11';
    await reset(host);
    expect([host.who.length, host.nodes.length]).toEqual([2, 4]);
  });

  it.each([
    ['10.0.0.77', '10.0.0.1', 4],
    // The kubelets of a copy and its original take turns in reporting the address.
    ['10.0.0.77', '10.0.0.77', 4],
    ['10.0.0.1', '10.0.0.1', 3],
  ])('at %s without etcd, with a node at %s, leaves %d nodes', async (address, nodeAddress, nodes) => {
    const host = Object.assign(new ResetHost(), { nodeAddress, vip: false })
      .answer(/^ip -4 -o addr show/, `2: eth0 inet ${address}/24 scope global eth0\n`)
      .respond(/:23(?:79|80|81)\//, { error: 'connect ECONNREFUSED' });
    await reset(host);
    expect(host.nodes).toHaveLength(nodes);
  });

  it('treats the member as its own if its manifest has that address and nothing answers', async () => {
    const host = replaced();
    const manifest = '/etc/kubernetes/manifests/etcd-cluster.yaml';
    host.put(manifest, host.text(manifest)?.replaceAll('10.0.0.1:', '10.0.0.11:') ?? '');
    expect((await readMembership(host)).mine).toBeUndefined();
    host.broken.add('master1');
    expect((await readMembership(host)).mine?.name).toBe('master1');
  });
});

it('a run refuses if another master has failed since the preflight checks', async () => {
  const host = new ResetHost().answer(/^(systemctl cat|docker info|rpm -q) /, { code: 1 });
  const refused = async () => (await resetRecipe.work(await settingsOf({}), host, given)).refused?.code;
  expect(await refused()).toBeUndefined();
  host.broken.add('master3');
  expect(await refused()).toBe('quorum-at-risk');
});

it('the plan of a reset that would be refused has no steps, and no notes that hide the reason', async () => {
  const host = new ResetHost().answer(/^(systemctl cat|docker info|rpm -q) /, { code: 1 });
  host.broken.add('master3');
  const { stages, notes } = await resetRecipe.work(await settingsOf({}), host, given);
  expect([stages.length, notes]).toEqual([0, undefined]);
});

it('reset --keep-nothing names the scheduled snapshots that stay, in its plan and in its last step', async () => {
  const host = new ResetHost().answer(/^(systemctl cat|docker info|rpm -q) /, { code: 1 });
  const said = async () => {
    const args = { ...given, keepNothing: true as const };
    const { stages, notes = [] } = await resetRecipe.work(await settingsOf({}), host, args);
    return [notes.join(' '), stages.at(-1)?.steps.at(-1)?.title];
  };
  const places = ['/var/lib/kube-el7-install/snapshots', '/var/lib/etcd/kube-el7-install-snapshots'];
  const save = (id: string) => {
    for (const place of places)
      for (const file of ['20T000000Z-%.db', '20T000000Z-%.sha256', '21T000000Z-%.db', '21T000000Z-%.json'])
        host.put(`${place}/202611${file.replace('%', `scheduled-prod-${id}`)}`, 'data');
  };
  host.put('/var/lib/kube-el7-install/etcd-cluster-id', 'c2\n');
  save('c2');
  expect((await said()).join()).not.toContain('Secrets');
  save('c1');
  const files = places.map(place => `${place}/*-scheduled-prod-c1.db`).join(', ');
  for (const text of await said()) {
    expect(text).toContain('Secrets');
    expect(text).toContain(files);
  }
});
