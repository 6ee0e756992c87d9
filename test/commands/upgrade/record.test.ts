import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { upgradeStages } from '../../../source/commands/upgrade/stages';
import { otherSettings } from '../../../source/steps/control-plane/created-with';
import { nodeCommand } from '../../../source/commands/upgrade/notes';
import { withFlannelLeft } from '../../../source/steps/upgrade/move-flannel';
import { upgradePause } from '../../../source/steps/upgrade/node';
import { upgradedConfiguration, upgradedRecord } from '../../../source/steps/upgrade/upgrade';
import { settingsAt } from '../../../source/inputs/settings-at';
import { BUNDLE_REGISTRY } from '../../../source/hosts/paths';
import { IMAGE_NAMES, IMAGE_VARIABLES } from '../../../source/inputs/variables';
import { kubeadmConfig } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { factsFor, MINORS } from '../../../source/versions/table';
import { settings } from '../../inputs/load-settings';
import { FakeHost } from '../../support/fake-host';
import { apply } from '../../support/apply';
import { temporaryDirectory } from '../../support/temporary-directory';
import { MASTERS } from '../install/etcd-host';
import { El7, planOf } from '../../steps/node/el7';

const HOST = { hostname: 'master1', address: '10.0.0.1', cgroupDriver: 'systemd' };
const PAIRS = MINORS.flatMap((minor, at) => {
  const former = MINORS[at - 1];
  return former !== undefined && factsFor(`${minor}.14`)?.upgrades === true ? [[former, minor] as const] : [];
});

// Otherwise, the next run of the installer would find other settings, and refuse them.
it.each(PAIRS)('the record of %s becomes that of a cluster installed with %s, and back', async (from, to) => {
  const text = 'DOCKER_REGISTRY=10.0.0.5:5000\nCERTIFICATE_VALIDITY=30\nCONTAINER_RUNTIME=containerd\n';
  const [before, after] = await Promise.all(
    [from, to].map(minor => settings({ text: `KUBE_VERSION=${minor}.14\n${text}` })),
  );
  if (before === undefined || after === undefined) throw new Error('no settings');
  const record = { here: HOST, masters: [HOST] };
  const [old, wanted] = [before, after].map(one => kubeadmConfig(one, HOST));
  const upgrade = { ...record, before, settings: settingsAt(before, `${to}.14`) };
  expect(upgradedRecord(old ?? '', upgrade)).toBe(wanted);
  const back = { ...record, before: upgrade.settings, settings: before, isBack: true } as const;
  expect(upgradedRecord(wanted ?? '', back)).toBe(old);
});

/** An upgrade leaves the variables as they are. */
it.each(PAIRS)(
  'image variables of %s do not block another installer run on a cluster upgraded to %s',
  async (from, to) => {
    const text = `KUBE_VERSION=${from}.14\nDOCKER_REGISTRY=10.0.0.5:5000\nCONTAINER_RUNTIME=containerd\n`;
    const before = await settings({ text });
    const lines = IMAGE_NAMES.map(name => `${IMAGE_VARIABLES[name]}=${before.images[name]}\n`).join('');
    const cluster = settingsAt(before, `${to}.14`);
    const inputs = { text: `${text.replace(from, to)}${lines}`, cluster };
    const next = await settings(inputs);
    expect(next.images).toEqual(cluster.images);
    expect(otherSettings(next, kubeadmConfig(next, HOST), [kubeadmConfig(cluster, HOST)])).toEqual([]);
    // A newer image is a deliberate choice, and is used.
    const own = '10.0.0.5:5000/etcd:3.5.99';
    const { images } = await settings({ ...inputs, text: inputs.text.replace(before.images.etcd, own) });
    expect(images.etcd).toBe(own);
  },
);

it('variables can downgrade flannel to a compatible version, but cannot downgrade etcd', async () => {
  const text = (flannel: string, etcd: string): string =>
    `KUBE_VERSION=1.22.17\nDOCKER_REGISTRY=r:5000\nFLANNEL_IMAGE=r:5000/flannel:${flannel}\nETCD_IMAGE=r:5000/etcd:${etcd}\n`;
  const cluster = await settings({ text: text('v0.25.1', '3.5.9-0') });
  const { images } = await settings({ text: text('v0.24.0', '3.5.6-0'), cluster });
  expect([images.flannel, images.etcd]).toEqual(['r:5000/flannel:v0.24.0', 'r:5000/etcd:3.5.9-0']);
  const former = await settings({ text: text('v0.14.0', '3.5.9-0'), cluster });
  expect(former.images.flannel).toBe('r:5000/flannel:v0.25.1');
});

it.each([
  ['1.23.17', 'docker', []],
  ['1.23.17', 'containerd', ['upgrade-pin-pause', 'upgrade-pause', 'containerd']],
  ['1.24.17', 'containerd', ['upgrade-pin-pause', 'upgrade-pause', 'containerd']],
] as const)(
  "an upgrade to %s with %s has these steps for containerd's pause image: %j",
  async (version, runtime, expected) => {
    const text = `KUBE_VERSION=1.23.1\nCONTAINER_RUNTIME=${runtime}\nDOCKER_REGISTRY=10.0.0.5:5000\nDOCKER_REGISTRY_PLAIN_HTTP=yes\n`;
    const before = await settings({ text });
    const upgrade = { here: HOST, masters: [HOST], before, settings: settingsAt(before, version) };
    const nodes = upgradeStages(upgrade, []).find(({ id }) => id === 'nodes');
    expect(nodes?.steps.map(({ id }) => id)).toEqual([
      'upgrade-pull-pause',
      ...expected,
      'upgrade-kubelet',
      'upgrade-uncordon',
    ]);
    // A worker may reach the registry by settings of its own.
    const host = new El7().unit('containerd.service', 'active', 'enabled');
    host.put('/run/containerd/containerd.sock', '');
    host.answer(/^crictl .* info /, '{"config": {}}').answer(/^find /, '');
    for (const one of nodes?.steps.filter(({ id }) => id === 'containerd') ?? [])
      expect(await planOf(one, host)).toEqual([]);
  },
);

it("an upgrade over ssh changes containerd's pause image only on the nodes that use containerd", async () => {
  const before = await settings({ text: 'KUBE_VERSION=1.21.14\nDOCKER_REGISTRY=10.0.0.5:5000\n' });
  const workers = ['worker1', 'worker2'].map(hostname => ({ hostname, address: '10.0.0.9' }));
  const after = { ...settingsAt(before, '1.22.17'), workers, ssh: { user: 'root' } };
  const upgrade = { here: HOST, masters: [HOST], before, settings: after, onContainerd: ['worker2'] };
  const steps = upgradeStages(upgrade, []).flatMap(stage => stage.steps);
  expect(steps.map(({ id }) => id).filter(id => /pause|containerd|docker/.test(id))).toEqual([
    'upgrade-pull-pause',
    'upgrade-pull-pause@worker1',
    ...['upgrade-pull-pause', 'upgrade-pin-pause', 'upgrade-pause', 'containerd'].map(id => `${id}@worker2`),
  ]);
  // worker2 gets the image with its own runtime, and the label that protects it.
  const state = { pulled: false, labels: '' };
  const host = new FakeHost({ '/run/containerd/containerd.sock': '' })
    .answer(/^crictl .* info /, { code: 1 })
    .answer(/^crictl .* inspecti /, () => ({ code: state.pulled ? 0 : 1 }))
    .answer(/^crictl .* pull \S+\/pause:3\.5$/, () => ((state.pulled = true), {}))
    .answer(/^ctr .* images list name==\S+\/pause:3\.5$/, () => state.labels)
    .answer(/^ctr .* images label /, ({ args }) => ((state.labels = args.at(-1) ?? ''), {}));
  await apply(
    steps.filter(({ id }) => /-(pull|pin)-pause@worker2/.test(id)),
    host,
  );
  expect(state).toEqual({ pulled: true, labels: 'io.cri-containerd.pinned=pinned' });
  const own = new FakeHost({ '/etc/containerd/config.toml': 'sandbox_image = "other:5000/pause:3.2"\n' });
  for (const one of steps.filter(({ id }) => /-(pull|pin)-pause@worker2/.test(id)))
    expect(await planOf(one, own)).toEqual([]);
});

it("an upgrade changes only the pause image in containerd's configuration, and none of another registry", async () => {
  const before = await settings({ text: 'KUBE_VERSION=1.24.17\nDOCKER_REGISTRY=10.0.0.5:5000\n' });
  const of = (image: string) =>
    `[plugins.cri]\n  sandbox_image = "${image}"\n[plugins.cri.containerd]\nsnapshotter = "overlayfs"\n`;
  const path = '/etc/containerd/config.toml';
  const texts = ['10.0.0.5:5000/pause:3.7', 'other:5000/pause:3.2'].map(async image => {
    const host = new FakeHost({ [path]: of(image) });
    await apply([upgradePause(settingsAt(before, '1.25.16'))], host);
    return host.text(path);
  });
  expect(await Promise.all(texts)).toEqual([of('10.0.0.5:5000/pause:3.8'), of('other:5000/pause:3.2')]);
});

it.each([
  ['1.22.17', '3.2', '3.5', false],
  ['1.22.17', '3.2', '3.5', true],
  ['1.25.16', '3.2', '3.8', true],
])(
  'the command for other nodes writes the pause image of %s, too (%#)',
  async (version, from, to, containerd) => {
    const before = await settings({ text: 'KUBE_VERSION=1.21.14\nDOCKER_REGISTRY=10.0.0.5:5000\n' });
    const command = nodeCommand(settingsAt(before, version), containerd);
    const [, script = '', files = ''] = /&& (sed -i '.*') (.*?) &&/.exec(command) ?? [];
    const directory = temporaryDirectory();
    const texts = files.split(' ').map((path, at) => {
      const copy = `${directory}/${at}`;
      writeFileSync(copy, `"10.0.0.5:5000/pause:${from}" "other:5000/pause:3.2"\n`);
      execFileSync('sh', ['-c', `${script} ${copy}`]);
      return [path, readFileSync(copy, 'utf8')];
    });
    const paths = ['/var/lib/kubelet/kubeadm-flags.env', '/etc/sysconfig/kubelet'];
    const all = containerd ? [...paths, '/etc/containerd/config.toml'] : paths;
    expect(texts).toEqual(all.map(path => [path, `"10.0.0.5:5000/pause:${to}" "other:5000/pause:3.2"\n`]));
    expect(command.includes('systemctl restart containerd')).toBe(containerd);
    expect(command).toMatch(
      containerd ? /\|\| crictl .* pull \S+; \} && ctr .* label / : /\|\| docker pull \S+; \} && yum /,
    );
  },
);

it("the command for other nodes uses only the bundle's repository if there is a bundle", async () => {
  const command = nodeCommand(await settings({ text: `DOCKER_REGISTRY=${BUNDLE_REGISTRY}\n` }), false);
  const yum = command.split(' && ').filter(part => part.startsWith('yum '));
  expect(yum.map(part => part.includes("'--disablerepo=*'"))).toEqual([true, true, true]);
});

it('an upgrade moves flannel if an earlier run on another master has not', async () => {
  const [here, at] = [
    MASTERS[0],
    await settings({ text: 'KUBE_VERSION=1.23.17\nDOCKER_REGISTRY=10.0.0.5:5000\n' }),
  ];
  const stepsWith = async (namespace: string) => {
    const host = new FakeHost().respond(/daemonsets/, ({ url }) => ({
      ...{ status: url.includes(`/${namespace}/`) ? 200 : 404, headers: {}, body: '{}', roundTripMs: 1 },
    }));
    const upgrade = await withFlannelLeft(host, { here, masters: [here], before: at, settings: at });
    return upgradeStages(upgrade, []).flatMap(({ steps }) => steps.map(({ id }) => id));
  };
  expect(await stepsWith('kube-system')).toContain('upgrade-remove-flannel');
  expect(await stepsWith('kube-flannel')).not.toContain('upgrade-remove-flannel');
});

it("an upgrade follows the public images to their new repositories, in kubeadm's configuration too", async () => {
  const text =
    'KUBE_VERSION=1.20.2\nDOCKER_REGISTRY=registry.k8s.io\nCOREDNS_IMAGE=registry.k8s.io/coredns:1.7.0\nFLANNEL_IMAGE=quay.io/coreos/flannel:v0.14.0\n';
  const before = await settings({ text });
  const after = settingsAt(before, '1.21.14');
  const configuration =
    'dns:\n  imageRepository: registry.k8s.io\n  imageTag: 1.7.0\nimageRepository: registry.k8s.io\n';
  expect(upgradedConfiguration(configuration, { here: HOST, masters: [HOST], before, settings: after })).toBe(
    'dns:\n  imageRepository: registry.k8s.io/coredns\n  imageTag: v1.10.1\nimageRepository: registry.k8s.io\n',
  );
  expect(settingsAt(after, '1.22.17').images).toMatchObject({
    coredns: 'registry.k8s.io/coredns/coredns:v1.10.1',
    flannel: expect.stringMatching(/^docker\.io\/flannel\/flannel:/) as string,
    'flannel-cni-plugin': expect.stringMatching(/^docker\.io\/flannel\/flannel-cni-plugin:/) as string,
  });
});

it('an upgrade to 1.25 leaves flannel alone, although its policy goes', async () => {
  const before = await settings({ text: 'KUBE_VERSION=1.24.17\nDOCKER_REGISTRY=10.0.0.5:5000\n' });
  const upgrade = { here: HOST, masters: [HOST], before, settings: settingsAt(before, '1.25.16') };
  expect(upgradeStages(upgrade, []).flatMap(({ steps }) => steps.map(({ id }) => id))).not.toContain(
    'flannel',
  );
});
