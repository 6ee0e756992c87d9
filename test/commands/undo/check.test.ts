import { describe, expect, it } from 'vitest';
import { undoRecipe } from '../../../source/commands/undo/recipe';
import { stamp } from '../../../source/engine/format';
import { KEPT_KUBEADM_CONFIG, UNDO } from '../../../source/hosts/paths';
import { FakeHost } from '../../support/fake-host';
import { configurationOf } from '../../diagnosis/recorded';
import { ResetHost } from '../reset/reset-host';
import { settings as settingsOf } from '../../inputs/load-settings';
import { given } from '../../run/ports';
import { found } from '../../preflight/found';
import { undoCheckWith } from './undo-check';
import { podText } from '../../support/pod-text';

const NODES = 'https://10.0.0.1:6443/api/v1/nodes';

function withRun(command: string, ...inverses: readonly object[]): ResetHost {
  const host = new ResetHost(1);
  host.put(
    '/etc/kubernetes/manifests/kube-apiserver.yaml',
    podText({ flags: ['--etcd-servers=https://10.0.0.1:2379'] }),
  );
  const header = { v: 1, run: 'run1', command, time: '2026-11-25T18:00:00Z', others: [] };
  const entries = inverses.map((inverse, index) => ({ n: index + 1, step: 's', title: 'S', inverse }));
  const lines = [header, ...entries].map(line => `${JSON.stringify(line)}\n`);
  host.put(`${UNDO}/run1.jsonl`, lines.join(''), 0o600);
  return nodes(host, ['master1']);
}

function nodes(host: ResetHost, names: readonly string[]): ResetHost {
  const items = names.map(name => ({ metadata: { name }, status: {} }));
  const body = JSON.stringify({ items });
  host.respond(NODES, { status: 200, headers: {}, body, roundTripMs: 1 });
  return host;
}

const cluster = { kind: 'cluster', finished: false };

describe('undo', () => {
  it('is refused if there is no run to revert', async () => {
    const [finding] = await found(undoCheckWith(), new ResetHost());
    expect(finding).toMatchObject({ level: 'fatal' });
    expect(finding?.message).toContain('there is no run on this host to revert');
  });

  it.each([
    ['reset', /[Jj]oin it again/],
    ['readd-member', /reset on that master/],
    ['certs renew', /snapshot schedule --off/],
    ['snapshot restore', /kube-el7-install reset/],
  ])('is refused for %s, and names an alternative', async (command, fix) => {
    const [finding] = await found(undoCheckWith(), withRun(command));
    expect(finding).toMatchObject({ level: 'fatal' });
    expect(finding?.fix).toMatch(fix);
  });

  it('is refused for a migration over ssh, and names the command that the run has recorded', async () => {
    const host = withRun('runtime migrate');
    const record = `${UNDO}/run1.jsonl`;
    host.put(record, host.text(record)?.replace('{', '{"revertedBy":"the way back",') ?? '');
    expect(await found(undoCheckWith(), host)).toMatchObject([
      { level: 'fatal', fix: 'To revert it: `the way back`' },
    ]);
  });

  it("stops before the first change if rpm's database is damaged", async () => {
    const host = withRun('install', { kind: 'packages', packages: ['kubelet'], before: '1' }, cluster);
    host.answer(/^rpm /, { code: 1, stderr: 'error: cannot open Packages database in /var/lib/rpm\n' });
    await expect(found(undoCheckWith(), host)).rejects.toThrow('rpm cannot open its database');
  });

  it('has no plan if it would be refused', async () => {
    const settings = await settingsOf({});
    const { stages, refused } = await undoRecipe.work(settings, withRun('certs rotate-ca', cluster), given);
    expect(stages).toEqual([]);
    expect(refused?.message).toMatch(/replaced CAs, which cannot be reverted/);
  });

  it('is refused for a run that repaired a finished cluster', async () => {
    const [finding] = await found(undoCheckWith(), withRun('install', { ...cluster, finished: true }));
    expect(finding).toMatchObject({ level: 'fatal' });
  });

  it.each([
    ['are the same', ['10.0.0.3', '10.0.0.2'], 'ok'],
    ['have one more', ['10.0.0.2'], 'fatal'],
    ['have one less', ['10.0.0.2', '10.0.0.3', '10.0.0.4'], 'fatal'],
    ['have another address', ['10.0.0.2', '10.0.0.33'], 'fatal'],
  ])('of a repeated installation, if the masters %s by now', async (_, addresses, level) => {
    const host = withRun('install', { kind: 'path', path: '/etc/a', former: { was: 'absent' } });
    host.put(
      KEPT_KUBEADM_CONFIG,
      await configurationOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' }),
    );
    const others = JSON.stringify(addresses.map(address => ({ hostname: 'other', address })));
    const path = `${UNDO}/run1.jsonl`;
    host.put(path, (host.text(path) ?? '').replace('"others":[]', `"others":${others}`), 0o600);
    expect(await found(undoCheckWith(), host)).toMatchObject([{ level }]);
  });

  it('does not revert the installation if it is repeated after reverting an upgrade', async () => {
    const host = withRun('install', cluster);
    const header = { v: 1, run: 'run2', command: 'upgrade', time: '2026-12-25T18:00:00Z', others: [] };
    host.put(`${UNDO}/run2.jsonl`, `${JSON.stringify(header)}\n`).put(`${UNDO}/run2.undone`, '');
    expect(await found(undoCheckWith(), host)).toMatchObject([{ level: 'fatal' }]);
    expect((await undoRecipe.work(await settingsOf({}), host, given)).stages).toEqual([]);
  });

  it('is allowed if a master joined over ssh, which its own reset removes', async () => {
    const host = withRun('install', cluster, { ...cluster, finished: true });
    const path = `${UNDO}/run1.jsonl`;
    const joined = (host.text(path) ?? '').replace('"n":2', '"n":2,"host":"master2"');
    host.put(path, joined, 0o600);
    expect((await found(undoCheckWith(), host)).map(({ level }) => level)).toEqual([
      'ok',
      'warning',
      'warning',
    ]);
  });

  it('is refused if other nodes have joined, and names them', async () => {
    const host = nodes(withRun('install', cluster), ['master1', 'worker1', 'worker2']);
    const [finding] = await found(undoCheckWith(), host);
    expect(finding?.level).toBe('fatal');
    expect(finding?.message).toContain('worker1, worker2 have joined');
    expect(finding?.fix).toContain('kubectl delete node worker1 worker2');
  });

  it('is refused if the apiserver of a finished cluster cannot list the nodes', async () => {
    const host = withRun('install', cluster);
    host.respond(NODES, { error: 'connect ECONNREFUSED' });
    expect((await found(undoCheckWith(), host))[0]?.level).toBe('fatal');
    host.drop('/var/lib/kube-el7-install/join-worker');
    expect((await found(undoCheckWith(), host))[0]?.level).toBe('ok');
  });

  it.each([
    ['is refused where the runtime that would go runs containers of others', 'docker', 'fatal'],
    ['leaves a runtime that was there before, with containers of others', 'kubelet-1.18.20', 'ok'],
  ])('%s', async (_, name, level) => {
    const host = withRun('install', cluster, { kind: 'packages', packages: [name], before: 'before.txt' });
    for (const [path] of host.modes())
      if (path.startsWith('/etc/kubernetes') || path.endsWith('join-worker')) host.drop(path);
    host.others += 'postgres\nkube-el7-install-created\n';
    host.answer('rpm -q rpm', '');
    const [finding] = await found(undoCheckWith(), host);
    expect(finding?.level).toBe(level);
    expect(finding?.message.includes('postgres;')).toBe(level === 'fatal');
  });

  it('continues an interrupted undo, unless that was long ago', async () => {
    const host = withRun('install', cluster);
    host.respond(NODES, { error: 'connect ECONNREFUSED' });
    host.put('/var/lib/kube-el7-install/kept/20260101T000000Z/unfinished', 'undo run1\n');
    // Hosts may have joined since.
    expect((await found(undoCheckWith(), host))[0]?.level).toBe('fatal');
    host.put(`/var/lib/kube-el7-install/kept/${stamp(new Date())}/unfinished`, 'undo run1\n');
    expect((await found(undoCheckWith(), host))[0]?.level).toBe('ok');
  });

  it.each(['master', 'worker'])('of prepare is refused on a %s, which reset removes', async kind => {
    const host = withRun('prepare', { kind: 'packages', packages: ['kubelet'], before: 'before.txt' });
    for (const [path] of kind === 'worker' ? host.modes() : [])
      if (!path.startsWith(UNDO) && path !== '/etc/kubernetes/kubelet.conf') host.drop(path);
    const [finding] = await found(undoCheckWith(), host);
    expect(finding?.message).toContain(`this host is a ${kind}`);
    expect(finding?.fix).toContain('kube-el7-install reset');
    expect(finding?.fix).not.toMatch(/kubeadm reset|again/);
    expect(finding?.fix?.includes('kubectl delete node')).toBe(kind === 'worker');
  });

  it('is allowed if the master is the only node', async () => {
    const [first, second] = await found(undoCheckWith(), withRun('install', cluster));
    expect(first?.level).toBe('ok');
    expect(second?.message).toMatch(
      /^the cluster on master1 will be deleted .* kept in \/var\/lib\/kube-el7-install\/kept$/,
    );
  });
});

describe('undo --ssh', () => {
  const CA = '/etc/kubernetes/pki/ca.crt';
  const withRpm = (host: FakeHost) => host.answer('rpm -q rpm', 'rpm-4.11.3-48.el7_9.x86_64');
  const node = (ca: string) => ({ '/etc/kubernetes/kubelet.conf': 'kubeconfig', [CA]: ca });
  const packages = { kind: 'packages', packages: ['kubelet'], before: '1' };
  const file = { kind: 'path', path: '/etc/a', former: { was: 'absent' } };

  it.each([
    ['is a node of another cluster', [cluster, packages], node('other'), true],
    ['is a node of another cluster, with only a file to revert', [file, file], node('other'), true],
    ['is a node of this cluster, and would lose its packages', [file, packages], node('our'), true],
    ['is a node of this cluster, with only a file to revert', [file, file], node('our'), false],
    ['was reset', [cluster, packages], { '/var/lib/kube-el7-install/journal.jsonl': '' }, false],
    [
      'has a token that undo restored',
      [cluster, packages],
      { '/etc/kubernetes/bootstrap-kubelet.conf': 'x' },
      false,
    ],
    ["has only the site's CA", [cluster, packages], { [CA]: 'other' }, false],
  ])('with a host that %s', async (_, inverses, files, refused) => {
    const host = withRun('install', ...inverses);
    const path = `${UNDO}/run1.jsonl`;
    host.put(path, (host.text(path) ?? '').replace('"n":2', '"n":2,"host":"master2"'), 0o600);
    const others = new Map([['master2', withRpm(new FakeHost(files))]]);
    const [, check] = await undoRecipe.checks(await settingsOf({}), others, { ...given, yes: false });
    const fatal = (await check?.run(host))?.filter(({ level }) => level === 'fatal');
    expect(fatal?.map(({ message }) => message.split(' (')[0])).toEqual(
      refused ? ['master2 is a node of a cluster'] : [],
    );
  });

  it.each([
    ['remove its runtime', { ...packages, packages: ['docker'] }, true],
    ['stop its runtime', { kind: 'unit', unit: 'docker.service', active: false, file: 'disabled' }, true],
    ['leave its runtime', packages, false],
  ])("with a host that runs the operator's containers, if undo would %s", async (_, inverse, refused) => {
    const host = withRun('install', file, inverse);
    const path = `${UNDO}/run1.jsonl`;
    host.put(path, (host.text(path) ?? '').replace('"n":2', '"n":2,"host":"master2"'), 0o600);
    const others = new Map([['master2', withRpm(new FakeHost()).answer(/^docker ps/, 'postgres\n')]]);
    const [finding] = await found(undoCheckWith(others), host);
    expect(finding?.level).toBe(refused ? 'fatal' : 'ok');
    expect(/on master2 .*: postgres;/.test(finding?.message ?? '')).toBe(refused);
  });
});

it('the way back for a host that undo does not reach is a loss', async () => {
  const host = withRun('install', { kind: 'unit', unit: 'a.service', active: false, file: 'disabled' });
  const path = `${UNDO}/run1.jsonl`;
  host.put(path, (host.text(path) ?? '').replace('"n":1', '"n":1,"host":"master2"'), 0o600);
  expect((await found(undoCheckWith(), host)).at(-1)).toMatchObject({
    code: 'data-loss',
    message: expect.stringContaining('changes on master2'),
  });
});
