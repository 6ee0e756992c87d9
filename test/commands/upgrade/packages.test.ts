import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { nodeCommand } from '../../../source/commands/upgrade/notes';
import { upgradeKubeadm, upgradeKubelet } from '../../../source/steps/upgrade/node';
import { settings } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import { MASTERS } from '../install/etcd-host';

const CONFIGURE = 'kubeadm upgrade node phase kubelet-config';

/** A node with the official repository, where kubeadm 1.19.16 and later require a kubelet and a kubectl of 1.19. */
function nodeWith(running: string) {
  const packages = new Map(['kubeadm', 'kubelet', 'kubectl'].map(name => [name, running]));
  const all = (): readonly string[] => [...packages].map(entry => entry.join('-'));
  const yum = (words: readonly string[]): void => {
    const isDue = (version: string, present = ''): boolean =>
      words.includes('downgrade') ? version < present : version > present;
    for (const [, name, version = ''] of words.map(word => /^(kube\w+)-([\d.]+)$/.exec(word) ?? []))
      if (name !== undefined && isDue(version, packages.get(name))) packages.set(name, version);
    for (const [name, version] of packages) if (version < '1.19') packages.set(name, '1.28.2');
  };
  const host = new FakeHost()
    .answer(/^rpm -q /, () => `${all().join('\n')}\n`)
    .answer(/^yum .* (install|downgrade) /, ({ args }) => (yum(args), {}))
    .answer(/^systemctl /)
    .answer(/^systemctl restart kubelet/, () => ((running = packages.get('kubelet') ?? ''), {}))
    .answer(/^kubectl .* get node /, () => `v${running} True`)
    .answer(/^sh -c .*flannel/)
    .answer(/^kubectl .* annotate node /)
    .answer(CONFIGURE);
  return { host, yum, packages };
}

describe.each([
  ['1.18.20', '1.19.16', '1.19.16'],
  ['1.19.16', '1.20.15', '1.19.16'],
])('an upgrade from %s to %s', (from, to, meanwhile) => {
  const wanted = () => settings({ text: `KUBE_VERSION=${to}\nDOCKER_REGISTRY=10.0.0.5:5000\n` });

  it('does not let yum choose the kubelet, and updates its configuration once', async () => {
    const { host, packages } = nodeWith(from);
    const steps = [upgradeKubeadm(await wanted()), upgradeKubelet(await wanted(), MASTERS[0])];
    await apply(steps.slice(0, 1), host);
    expect([...packages.values()]).toEqual([to, meanwhile, meanwhile]);
    expect(host.executed).not.toContain('systemctl restart kubelet.service');
    await apply(steps, host);
    expect([...packages.values()]).toEqual([to, to, to]);
    expect(await apply(steps, host)).toEqual([]);
    expect(host.executed.filter(command => command === CONFIGURE)).toHaveLength(1);
  });

  it("gives a worker's node the annotation that an interrupted join has not set, before kubeadm needs it", async () => {
    const { host } = nodeWith(from);
    await apply([upgradeKubeadm(await wanted()), upgradeKubelet(await wanted(), MASTERS[0])], host);
    expect(host.executed[host.executed.indexOf(CONFIGURE) - 1]).toMatch(/ annotate node .*cri-socket=/);
  });

  it.each([['kubelet'], ['kubeadm', 'kubelet', 'kubectl']])(
    'downgrades what a yum update has made too new: %s',
    async (...names) => {
      const { host, packages } = nodeWith(from);
      for (const name of names) packages.set(name, '1.28.2');
      await apply([upgradeKubeadm(await wanted()), upgradeKubelet(await wanted(), MASTERS[0])], host);
      expect([...packages.values()]).toEqual([to, to, to]);
    },
  );

  it('shows a command for other nodes that installs this version of all packages', async () => {
    const { yum, packages } = nodeWith(from);
    for (const part of nodeCommand(await wanted(), false).split(' && '))
      if (/^yum .* install /.test(part)) yum(part.split(' '));
    expect([...packages.values()]).toEqual([to, to, to]);
  });
});

it.each([
  ['1.20.15', true],
  ['1.28.2', false],
])('the command for other nodes restarts no kubelet of another version: %s', async (present, restarts) => {
  const wanted = await settings({ text: 'KUBE_VERSION=1.20.15\nDOCKER_REGISTRY=10.0.0.5:5000\n' });
  const programs = [
    ...['docker', 'yum', 'kubeadm', 'sed', 'ln', 'rm'].map(name => `${name}() { :; }`),
    `rpm() { [ "$2" = kubelet-${present} ]; }`,
    'systemctl() { echo "$@"; }',
  ];
  const { stdout } = spawnSync('sh', ['-c', [...programs, nodeCommand(wanted, false)].join('\n')]);
  expect(stdout.includes('restart kubelet')).toBe(restarts);
});

it("an upgrade makes the repository's file of 0.2.0 readable only by root, because it may have a token", async () => {
  const path = '/etc/yum.repos.d/kube-el7-install.repo';
  const { host } = nodeWith('1.20.2');
  host.answer(`chmod 600 ${path}`, () => (host.put(path, host.text(path) ?? '', 0o600), {}));
  await apply([upgradeKubeadm(await settings({}))], host.put(path, '[kube-el7-install]\n', 0o644));
  expect((await host.stat(path))?.mode).toBe(0o600);
});
