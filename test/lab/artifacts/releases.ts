import { linkSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { compareVersions, factsFor, SUPPORTED_RANGE } from '../../../source/versions/table';
import { downloaded } from './conda';
import { renamedVersion, standsIn } from './images';
import { readLayer, storeImage, type ImageConfiguration } from './image';
import type { Part } from './part';
import {
  beside,
  FLANNEL_PLUGIN,
  kubernetesPackages,
  kubernetesVersion,
  layerOf,
  layerPart,
  olderUserland,
  registry,
  unpacked,
  userlandLayer,
  yumRepository,
} from './recipes';

/** Names releases of Kubernetes that the lab offers in addition, with commas. Hosts install the first one. */
export const RELEASES = 'KUBE_EL7_LAB_RELEASES';

/** The releases in that variable. Throws for one that the installer does not support. */
export function wantedReleases(value = process.env[RELEASES] ?? ''): readonly string[] {
  const versions = value.split(/[\s,]+/).filter(version => version !== '');
  const unknown = versions.filter(version => factsFor(version) === undefined);
  if (unknown.length > 0)
    throw new Error(`${RELEASES} has ${unknown.join(', ')}: use full versions from ${SUPPORTED_RANGE}`);
  return versions;
}

/** Names a release of etcd before 3.5, which hosts install instead of the lab's. */
const ETCD = 'KUBE_EL7_LAB_ETCD';

/** The release in that variable, if any. Throws for one that conda-forge cannot have. */
export function wantedEtcd(value = process.env[ETCD] ?? ''): string | undefined {
  if (value === '') return undefined;
  if (!/^3\.[34]\.\d+$/.test(value))
    throw new Error(`${ETCD} has ${value}: use a full version of etcd 3.3 or 3.4, such as 3.3.10`);
  return value;
}

/** With `real`, a lab of 1.20.2 has conda-forge's CoreDNS, default etcd and next patch release. */
export const PARTS = 'KUBE_EL7_LAB_PARTS';
export const REAL_COREDNS = 'v1.8.4';
const REAL_PATCH = '1.20.3';

/** Whether that variable asks for them. Other releases bring their own. */
export function hasRealParts(): boolean {
  return process.env[PARTS] === 'real' && wantedReleases().length === 0;
}

/** What scenarios upgrade from and to: the first two releases, or 1.20.2 and a later patch release. */
export function upgradeVersions(): { readonly from: string; readonly to: string } {
  const [from = kubernetesVersion, to = hasRealParts() ? REAL_PATCH : renamedVersion] = wantedReleases();
  return { from, to };
}

/** A directory with kubeadm, kubelet, kubectl, kube-proxy and the control plane of a release. */
export function releasePrograms(version: string): Part {
  return downloaded('kubernetes', version, {
    packages: ['kubernetes-server', 'kubernetes-node', 'kubernetes-client'],
  });
}

interface Image {
  readonly name: string;
  readonly tag: string;
  readonly layers: readonly Part[];
  readonly config: ImageConfiguration;
}

const inPath = (program: string, from: Part): Part =>
  layerOf(`${from.name}-${program}`, from, program, `usr/local/bin/${program}`);

/** conda-forge has no etcd 3.5; Debian 13 has 3.5.16. */
function etcdImage(tag: string): Image {
  const config = { Entrypoint: ['/usr/local/bin/etcd'] };
  const [version = ''] = tag.split('-');
  if (compareVersions(version, '3.5.0') < 0) {
    const programs = ['etcd', 'etcdctl'].map(program => inPath(program, downloaded('etcd', version)));
    return { name: 'etcd', tag, layers: [layerPart('shell'), ...programs], config };
  }
  const from = unpacked('userland-newer', "unpacking Debian 13's etcd", 'trixie', [
    // The first one has the links /lib and /lib64.
    ...['base-files', 'etcd-server', 'etcd-client'],
  ]);
  const layers = [layerPart('shell'), userlandLayer('etcd-3.5', 'etcd', from)];
  return { name: 'etcd', tag, layers, config: { ...config, Labels: standsIn(`etcd ${tag}: it is 3.5.16`) } };
}

const realCoredns: Image = {
  ...{ name: 'coredns', tag: REAL_COREDNS, config: { Entrypoint: ['/coredns'] } },
  layers: [layerOf('coredns-1.8.4', downloaded('coredns', REAL_COREDNS.slice(1)), 'coredns', 'coredns')],
};

/** The images of a release, under the tags that the installer uses by default. */
function imagesOf(version: string): readonly Image[] {
  const facts = factsFor(version);
  if (facts === undefined) throw new Error(`${version} is not supported`);
  const own = (name: string, ...below: readonly string[]): Image => ({
    name,
    tag: `v${version}`,
    layers: [...below.map(layerPart), inPath(name, releasePrograms(version))],
    config: { Entrypoint: [`/usr/local/bin/${name}`] },
  });
  const other = (name: keyof typeof facts.tags, program: string, layers: readonly Part[]): Image => ({
    ...{ name, tag: facts.tags[name], layers },
    config: { Entrypoint: [program], Labels: standsIn(`${name} ${facts.tags[name]}`) },
  });
  // The real 1.8.4 reads EndpointSlices, which kubeadm allows from 1.22 on.
  const coredns = compareVersions(version, '1.22.0') >= 0 ? realCoredns.layers : [layerPart('coredns')];
  return [
    ...['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'].map(name => own(name, 'distroless')),
    own('kube-proxy', 'debian', 'netfilter'),
    etcdImage(facts.tags.etcd),
    other('pause', '/pause', [layerPart('pause')]),
    other('coredns', '/coredns', coredns),
    other('flannel', '/opt/bin/flanneld', ['alpine', 'netfilter', 'flanneld'].map(layerPart)),
    other('flannel-cni-plugin', '/flannel', [
      layerPart('alpine'),
      layerOf('flannel', olderUserland, FLANNEL_PLUGIN, 'flannel'),
    ]),
  ];
}

/** The RPMs of a release. */
export function packagesOf(version: string): Part {
  const programs = releasePrograms(version);
  return {
    name: `yum-release-${version}`,
    says: `building the RPMs of ${version}`,
    ...{ seconds: 20, files: yumRepository.files, needs: [...yumRepository.needs, programs] },
    build: (out, run) => kubernetesPackages(out, run, programs, version),
  };
}

/** The lab's registry and yum repository, with these releases of Kubernetes and etcd in addition, and any real parts. */
export function withReleases(
  wanted: readonly string[],
  etcd: string | undefined,
  isReal = false,
): { readonly registry: Part; readonly yum: Part } {
  const versions = isReal ? [REAL_PATCH] : wanted.filter(version => version !== kubernetesVersion);
  const etcds = etcd === undefined ? [] : [etcd];
  const images = [...versions.flatMap(imagesOf), ...etcds.map(etcdImage), ...(isReal ? [realCoredns] : [])];
  if (images.length === 0) return { registry, yum: yumRepository };
  const names = [...(isReal ? ['real'] : versions), ...etcds].join('-');
  // With the real parts, the newest patch release in the repository is a real one.
  const isOffered = (file: string): boolean =>
    file.endsWith('.rpm') && !(isReal && file.includes(renamedVersion));
  const packages = versions.map(packagesOf);
  const files = [beside('releases.ts')];
  return {
    registry: {
      name: `registry-${names}`,
      says: 'adding the images of other releases',
      ...{ seconds: 1, files, words: images.map(({ name, tag }) => `${name}:${tag}`) },
      needs: [registry, ...images.flatMap(({ layers }) => layers)],
      build: async (out, run) => {
        await run.execute('cp', ['--archive', '--link', `${run.of(registry)}/.`, out]);
        for (const image of images) {
          const layers = image.layers.map(layer => readLayer(run.of(layer)));
          storeImage(out, image, layers, image.config);
        }
      },
    },
    yum: {
      name: `yum-${names}`,
      says: 'adding the RPMs of other releases',
      ...{ seconds: 5, files, needs: [yumRepository, ...packages] },
      build: async (out, run) => {
        for (const folder of [yumRepository, ...packages].map(part => run.of(part)))
          for (const file of readdirSync(folder).filter(isOffered)) {
            // A release replaces the placeholder with its version.
            rmSync(join(out, file), { force: true });
            linkSync(join(folder, file), join(out, file));
          }
        await run.execute('createrepo_c', ['--quiet', '--simple-md-filenames', out]);
      },
    },
  };
}
