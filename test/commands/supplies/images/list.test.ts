import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { etcdManifests, firstEtcdManifest } from '../../../../source/kubernetes/etcd/manifests';
import { flannelObjects } from '../../../../source/kubernetes/addons/flannel';
import { keepalivedFiles } from '../../../../source/kubernetes/masters/keepalived';
import { kubeadmConfig } from '../../../../source/kubernetes/kubeadm/kubeadm-config';
import { mastersObjects } from '../../../../source/kubernetes/masters/objects';
import { tillerObjects } from '../../../../source/kubernetes/addons/tiller';
import { toYaml } from '../../../../source/formats/yaml';
import { parseImage } from '../../../../source/inputs/images';
import { KUBE_IMAGES } from '../../../../source/inputs/variables';
import { neededImages, usedImages } from '../../../../source/registry/needed';
import { publicImage } from '../../../../source/inputs/public-images';
import { factsFor, MINORS } from '../../../../source/versions/table';
import { list } from '../../../../source/commands/supplies/images';
import { onlyOfKubeadm } from '../../../../source/commands/supplies/images/kubeadm';
import type { ProcessContext } from '../../../../source/run/process-context';
import { settings as settingsOf } from '../../../inputs/load-settings';
import { FakeHost } from '../../../support/fake-host';
import { imagesRequest } from '../../../../source/commands/requests';

const ALL = ['master1', 'master2', 'master3'];
const MASTERS = ALL.map((hostname, at) => ({ hostname, address: `10.0.0.${at + 1}` }));
const [OWN] = MASTERS;
const HOST = { hostname: 'master1', address: '10.0.0.1', cgroupDriver: 'systemd' };

/** Every image that is named in what the installation writes and applies. */
async function rendered(inputs: Parameters<typeof settingsOf>[0]): Promise<readonly string[]> {
  const settings = await settingsOf(inputs);
  const { kubeVersion, vip, others, tiller, facts } = settings;
  if (OWN === undefined) throw new Error('there is no master');
  const all = [OWN, ...others];
  const kubeadm = kubeadmConfig(settings, HOST);
  const [, repository] = /^imageRepository: (\S+)$/m.exec(kubeadm) ?? [];
  // kubeadm 1.11 chooses the CoreDNS image itself.
  const [, dns = repository, tag = facts.tags.coredns] =
    /^dns:\n(?: {2}type: .*\n)? {2}imageRepository: (\S+)\n {2}imageTag: (\S+)$/m.exec(kubeadm) ?? [];
  const [, pause] = /pod-infra-container-image: (\S+)$/m.exec(kubeadm) ?? [];
  const files = keepalivedFiles(settings, all, 0).map(({ content }) =>
    typeof content === 'object' && 'template' in content ? content.template : '',
  );
  const text = [
    firstEtcdManifest(settings, OWN),
    ...all.map((_, at) => etcdManifests(settings, all, at).cluster),
    toYaml(...flannelObjects(settings, OWN), ...(tiller ? tillerObjects(settings, OWN) : [])),
    ...(others.length > 0 ? [toYaml(...mastersObjects(settings, OWN))] : []),
    ...(vip === undefined ? [] : files),
  ].join('\n');
  return [
    ...KUBE_IMAGES.map(name => `${repository}/${name}${facts.oldKubeadm ? '-amd64' : ''}:v${kubeVersion}`),
    ...[`${dns}/coredns:${tag}`, String(pause)],
    ...[...text.matchAll(/^\s*(?:- )?image: (\S+)$/gm)].map(match => match[1] ?? ''),
  ];
}

it.each(MINORS)('the image list for Kubernetes %s matches the generated files', async minor => {
  const text = (tiller: string): string =>
    `KUBE_VERSION=${minor}.14\nDOCKER_REGISTRY=10.0.0.5:5000/k8s\nTILLER=${tiller}\n`;
  for (const inputs of [
    { text: text('yes') },
    { text: text('no') },
    { text: text('yes'), vip: '10.0.0.100' },
    { text: text('no'), vip: '10.0.0.100', masters: ALL.join() },
    { text: text('no'), vip: 'elb.lab', masters: ALL.join(), platform: 'aws' },
  ]) {
    // This version supports only one master.
    if (!factsFor(`${minor}.14`)?.severalMasters && 'masters' in inputs) continue;
    const images = neededImages(await settingsOf(inputs));
    expect([...images].sort(), JSON.stringify(inputs)).toEqual([...new Set(await rendered(inputs))].sort());
  }
});

it.each([
  ['v1.20.2', 0, ['r.example/pause:3.3']],
  ['v1.20.2', 1, undefined],
  ['v1.19.7', 0, undefined],
])('kubeadm %s with exit code %i adds these images to the list: %j', async (version, code, more) => {
  const stdout = '[config] WARNING: a note\nr.example/kube-proxy:v1.20.2\nr.example/pause:3.3\n';
  const host = new FakeHost()
    .answer(/^kubeadm version/, () => ({ stdout: `${version}\n` }))
    .answer(/config images list/, () => ({ code, stdout }));
  const settings = await settingsOf({ text: 'KUBE_VERSION=1.20.2\nDOCKER_REGISTRY=r.example\n' });
  expect(await onlyOfKubeadm(host, settings)).toEqual(more);
});

it('the public names are those of variables.external', async () => {
  const settings = await settingsOf({ text: readFileSync('variables.external', 'utf8'), vip: '10.0.0.100' });
  const used = usedImages(settings);
  expect(used).toHaveLength(10);
  for (const { role, image } of used) {
    expect(parseImage(publicImage(role, image.replace(/^.*:/, '')))).toEqual(parseImage(image));
  }
});

it.each([
  ['coredns', 'v1.8.4', 'registry.k8s.io/coredns/coredns:v1.8.4'],
  ['flannel', 'v0.11.0-amd64', 'quay.io/coreos/flannel:v0.11.0-amd64'],
  ['flannel', 'v0.15.1', 'quay.io/coreos/flannel:v0.15.1'],
  ['flannel', 'v0.16.1', 'docker.io/rancher/mirrored-flannelcni-flannel:v0.16.1'],
  ['flannel', 'v0.26.4', 'ghcr.io/flannel-io/flannel:v0.26.4'],
  ['flannel-cni-plugin', 'v1.1.0', 'docker.io/rancher/mirrored-flannelcni-flannel-cni-plugin:v1.1.0'],
  ['flannel-cni-plugin', 'v1.6.2-flannel1', 'ghcr.io/flannel-io/flannel-cni-plugin:v1.6.2-flannel1'],
  ['flannel', 'v0.19.2', 'docker.io/rancher/mirrored-flannelcni-flannel:v0.19.2'],
  ['flannel-cni-plugin', 'v1.2.0', 'docker.io/flannel/flannel-cni-plugin:v1.2.0'],
  ['flannel', 'v0.22.0', 'docker.io/flannel/flannel:v0.22.0'],
] as const)('%s %s comes from %s', (role, tag, image) => {
  expect(publicImage(role, tag)).toBe(image);
});

it("images list works without resolvable cluster names or the registry's credential files", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'kube-el7-images-'));
  const access = ['CA=/none/ca.crt', 'USER=puller', 'PASSWORD_FILE=/none/password'];
  writeFileSync(join(folder, 'variables'), access.map(line => `DOCKER_REGISTRY_${line}\n`).join(''));
  let printed = '';
  const print = (text: string): void => void (printed += text);
  const around = { environment: {}, workingDirectory: folder, packageRoot: process.cwd() };
  const answers = {
    DOCKER_REGISTRY: 'site.example:5000',
    vip: 'vip.invalid',
    masters: 'a.invalid,b.invalid',
  };
  const given = { command: 'images list', yes: false, external: false, output: 'plain', answers } as const;
  await list(imagesRequest({ ...given, platform: 'other' }), {
    ...around,
    print,
    complain: print,
  } as ProcessContext);
  rmSync(folder, { recursive: true });
  expect(printed).toContain('site.example:5000/keepalived:');
});
