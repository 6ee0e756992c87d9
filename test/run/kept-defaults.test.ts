import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import {
  ETCD_CLUSTER_MANIFEST,
  JOIN_WORKER,
  KUBEADM_CONFIG,
  KUBELET_ADDRESS_DROP_IN,
  KUBELET_CONF,
  KUBELET_FLAGS,
  TILLER_SERVER,
} from '../../source/hosts/paths';
import { hostSettings, loadSettings, NO_INPUTS } from '../../source/inputs/load';
import type { Arguments } from '../../source/installer';
import { KEPT_TILLER } from '../../source/kubernetes/masters/files';
import { openInstaller } from '../../source/run/installation';
import { DEFAULT_KUBE_VERSION } from '../../source/versions/table';
import { configurationOf } from '../diagnosis/recorded';
import { lookedUpHost } from '../inputs/load-settings';
import type { FakeHost } from '../support/fake-host';
import { answer } from '../support/http-answer';
import { given, portsOn, recipeOf } from './ports';

const WITH_DOCKER = { [KUBELET_FLAGS]: 'KUBELET_KUBEADM_ARGS="--network-plugin=cni"\n' };

function hostWith(files: Record<string, string> = {}): FakeHost {
  const included = ['variables', 'variables.external'].map(name => [
    `/package/${name}`,
    readFileSync(name, 'utf8'),
  ]);
  return lookedUpHost({ ...Object.fromEntries(included), ...files }).answer(
    'kubelet --version',
    'Kubernetes v1.20.2\n',
  );
}

/** A master as 0.2.0 made it with --external, and its defaults. */
async function oldMaster({ certificate = TILLER_SERVER.certPath, isDeployed = true } = {}) {
  const text = 'DOCKER_REGISTRY=registry.k8s.io\nCOREDNS_IMAGE=registry.k8s.io/coredns:1.7.0\n';
  const host = hostWith({
    ...WITH_DOCKER,
    [KUBEADM_CONFIG]: await configurationOf({ text }),
    [JOIN_WORKER]: '',
    [ETCD_CLUSTER_MANIFEST]:
      'kind: Pod\nspec:\n  containers:\n  - name: etcd\n    image: registry.k8s.io/etcd:3.4.13-0\n',
    [certificate]: '',
  });
  return host.respond(/deployments\/tiller-deploy$/, answer({}, isDeployed ? 200 : 404));
}

async function settingsOn(host: FakeHost, more: Partial<Arguments> = { external: true }) {
  const { installer } = await openInstaller({ ...given, ...more }, recipeOf(), portsOn(host));
  const loaded = await installer.settings({});
  if ('problems' in loaded) throw new Error(JSON.stringify(loaded.problems));
  expect(installer.defaults.KUBE_VERSION).toBe(loaded.settings.kubeVersion);
  return loaded.settings;
}

const SITE = { answers: { DOCKER_REGISTRY: 'registry.k8s.io' } };

describe.each([
  ['variables.external', { external: true }],
  ['variables', SITE],
])('with the included %s', (_, args) => {
  it('a new host gets the default version, containerd, and no tiller', async () => {
    expect(await settingsOn(hostWith(), args)).toMatchObject({
      ...{ kubeVersion: DEFAULT_KUBE_VERSION, runtime: 'containerd', tiller: false },
      images: { etcd: 'registry.k8s.io/etcd:3.5.33-0' },
    });
  });

  it('a cluster keeps its version, images and tiller', async () => {
    expect(await settingsOn(await oldMaster(), args)).toMatchObject({
      ...{ kubeVersion: '1.20.2', runtime: 'docker', tiller: true },
      images: { etcd: 'registry.k8s.io/etcd:3.4.13-0', coredns: 'registry.k8s.io/coredns:1.7.0' },
    });
  });
});

it("a second run without a file or a flag has the cluster's own variables", async () => {
  const host = (await oldMaster())
    .answer(/^(docker|systemctl) /, { code: 1 })
    .respond(/^https:/, { error: 'down' });
  host.put(
    '/etc/yum.repos.d/kube-el7-install.repo',
    '[kube-el7-install]\nbaseurl=https://site.example/el7?token=s3cr3tvalue\n',
  );
  expect(await settingsOn(host, {})).toMatchObject({
    ...{ kubeVersion: '1.20.2', tiller: true, registry: { address: 'registry.k8s.io' } },
    yumRepository: 'https://site.example/el7?token=s3cr3tvalue',
    images: { etcd: 'registry.k8s.io/etcd:3.4.13-0', coredns: 'registry.k8s.io/coredns:1.7.0' },
  });
});

describe('the version', () => {
  it.each([KUBELET_CONF, KUBELET_ADDRESS_DROP_IN])("is the kubelet's on a host with %s", async path => {
    expect((await settingsOn(hostWith({ [path]: '' }))).kubeVersion).toBe('1.20.2');
  });

  it('is that of an unfinished installation', async () => {
    const host = hostWith({
      [KUBEADM_CONFIG]: await configurationOf({ flags: { KUBE_VERSION: '1.23.17' } }),
    });
    expect((await settingsOn(host)).kubeVersion).toBe('1.23.17');
  });

  it("is the cluster's if the operator's file names none", async () => {
    const host = (await oldMaster()).put('/site/variables', 'DOCKER_REGISTRY=registry.k8s.io\n');
    expect((await settingsOn(host, {})).kubeVersion).toBe('1.20.2');
  });

  it.each<[string, Record<string, string>, Partial<Arguments>, string]>([
    ['a flag', {}, { external: true, answers: { KUBE_VERSION: '1.31.14' } }, '1.31.14'],
    ["the operator's file", { '/site/variables': 'KUBE_VERSION=1.31.14\n' }, SITE, '1.31.14'],
    ['an edit of the included file', { '/package/variables': 'KUBE_VERSION=1.21.14\n' }, SITE, '1.21.14'],
  ])('is the one in %s, so that the checks can refuse it', async (_, files, args, version) => {
    expect((await settingsOn(hostWith({ [KUBELET_CONF]: '', ...files }), args)).kubeVersion).toBe(version);
  });
});

describe('on a node whose kubelet does not start', () => {
  const damaged = () =>
    hostWith({ ...WITH_DOCKER, [KUBELET_CONF]: '', [KUBELET_ADDRESS_DROP_IN]: '' }).answer(
      'kubelet --version',
      { code: 127 },
    );

  it('no version is guessed for an installation', async () => {
    await expect(settingsOn(damaged())).rejects.toThrow("this node's kubelet does not tell its version");
  });

  it('a reset gets a version that fits its docker', async () => {
    const loaded = await loadSettings({ ...NO_INPUTS, registry: 'optional' }, damaged());
    expect(loaded).toMatchObject({ settings: { runtime: 'docker', facts: { dockershim: true } } });
  });
});

describe('tiller', () => {
  it('stays on a master that has only the copy of its certificate', async () => {
    const certificate = `${KEPT_TILLER}/${TILLER_SERVER.certPath.split('/').at(-1)}`;
    expect((await settingsOn(await oldMaster({ certificate }))).tiller).toBe(true);
  });

  it('does not come back after the site has deleted it', async () => {
    expect((await settingsOn(await oldMaster({ isDeployed: false }))).tiller).toBe(false);
  });

  it("is not ours if it is the site's own", async () => {
    expect((await settingsOn(await oldMaster({ certificate: '/root/other' }))).tiller).toBe(false);
  });
});

it('a command that installs nothing takes docker from a node, whatever the default version has', async () => {
  expect(await hostSettings(hostWith(WITH_DOCKER))).toMatchObject({ settings: { runtime: 'docker' } });
});
