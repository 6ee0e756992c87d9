import { existsSync, readdirSync } from 'node:fs';
import { chmod, copyFile, mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writePackages } from '../../../source/commands/supplies/rpms';
import type { Program } from '../../../source/packages/rpm/specifications';
import { imageRecipes, layerName, programsOf, renamedVersion, type ProgramLayer } from './images';
import { readLayer, storeImage } from './image';
import type { Part, PartRun } from './part';
import { renameProgram } from './renamed';

const here = dirname(fileURLToPath(import.meta.url));
export const beside = (name: string): string => join(here, name);

/** The Kubernetes that the lab compiles. Hosts install it unless another release is asked for. */
export const kubernetesVersion = '1.20.2';
const placeholderVersions: readonly string[] = ['1.18.20', '1.19.7', '1.21.2', '1.24.0'];

export const kubernetesSource: Part = {
  name: 'kubernetes-source',
  says: `fetching the source of Kubernetes ${kubernetesVersion} and generating its OpenAPI part`,
  seconds: 20,
  files: [beside('kubernetes-source.sh')],
  needs: [],
  build: (out, run) => run.execute('bash', [beside('kubernetes-source.sh'), out]),
};

export const kubernetes: Part = {
  name: 'kubernetes',
  says: `compiling the seven programs of Kubernetes ${kubernetesVersion}`,
  seconds: 240,
  files: [beside('kubernetes.sh')],
  needs: [kubernetesSource],
  build: (out, run) => run.execute('bash', [beside('kubernetes.sh'), run.of(kubernetesSource), out]),
};

const kubernetesPrograms = [
  ...['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy'],
  ...['kubelet', 'kubeadm', 'kubectl'],
];

/** The programs of one version, which call themselves another one: stand-ins for a release that the lab cannot have. */
export function renamedPrograms(programs: Part, from: string, to: string): Part {
  return {
    name: `kubernetes-renamed-${to}`,
    says: `renaming the programs of ${from} to ${to}`,
    ...{ seconds: 5, files: [beside('renamed.ts')], words: [from, to], needs: [programs] },
    build: (out, run) => {
      for (const program of kubernetesPrograms)
        renameProgram(join(run.of(programs), program), { from, to, out });
      return Promise.resolve();
    },
  };
}

export const kubernetesRenamed = renamedPrograms(kubernetes, kubernetesVersion, renamedVersion);

/** Debian's programs, unpacked: of this machine's release, or of another one. */
export function unpacked(name: string, says: string, release: string, packages: readonly string[]): Part {
  return {
    ...{ name, says, seconds: 10, files: [beside('userland.sh')], words: [release, ...packages], needs: [] },
    build: (out, run) => run.execute('bash', [beside('userland.sh'), out, release, ...packages]),
  };
}

export const userland = unpacked(
  'userland',
  "unpacking Debian's etcd, keepalived, curl, iptables and CNI plugins, and what its own images begin with",
  'own',
  [
    ...['etcd-server', 'etcd-client', 'keepalived', 'curl', 'iptables', 'conntrack'],
    ...['containernetworking-plugins', 'busybox-static', 'bash-static'],
    ...['dash', 'coreutils', 'findutils', 'grep', 'sed', 'dpkg'],
  ],
);

/** Debian 11 has etcd 3.3.25, and the CNI plugins 0.9.0. */
export const olderUserland = unpacked(
  'userland-older',
  "unpacking Debian 11's etcd and CNI plugins",
  'bullseye',
  ['etcd-server', 'etcd-client', 'containernetworking-plugins'],
);

/** Where `olderUserland` has flannel's plugin, which left the CNI plugins with 1.0. */
export const FLANNEL_PLUGIN = 'usr/lib/cni/flannel';

const standinFiles: Readonly<Record<string, readonly string[]>> = {
  coredns: [
    ...[
      'main',
      'corefile',
      'corefile_test',
      'forward',
      'forward_test',
      'health',
      'loop',
      'names',
      'names_test',
      'server',
      'setup',
    ].map(name => `coredns/${name}.go`),
    'cluster/cluster.go',
  ],
  flanneld: [
    ...['main', 'card', 'card_test', 'routes', 'routes_test'].map(name => `flanneld/${name}.go`),
    'cluster/cluster.go',
  ],
  tiller: ['tiller/main.go'],
  'lab-probe': ['lab-probe/main.go'],
  'lab-disk': ['lab-disk/main.go', 'lab-disk/main_test.go'],
  'lab-runc': ['lab-runc/main.go', 'lab-runc/main_test.go'],
};

/** One part for each of the lab's own programs, so that an edited one rebuilds only itself. */
export const standins: ReadonlyMap<string, Part> = new Map(
  Object.entries(standinFiles).map(([program, files]) => [
    program,
    {
      name: `standin-${program}`,
      says: `compiling the lab's own ${program}`,
      seconds: 5,
      files: ['build.sh', ...files].map(file => beside(join('standins', file))),
      needs: [],
      build: (out, run) => run.execute('bash', [beside('standins/build.sh'), program, out]),
    },
  ]),
);

/** The part of one of the lab's own programs; its directory holds the program under its name. */
export function standin(program: string): Part {
  const found = standins.get(program);
  if (found === undefined) throw new Error(`the lab has no stand-in called ${program}`);
  return found;
}

export const crictl: Part = {
  name: 'crictl',
  says: "compiling the lab's own crictl",
  seconds: 60,
  files: ['build-crictl.sh', 'crictl/main.go'].map(file => beside(join('standins', file))),
  needs: [kubernetesSource],
  build: (out, run) =>
    run.execute('bash', [beside('standins/build-crictl.sh'), run.of(kubernetesSource), out]),
};

/** A layer of programs of a userland, laid out by tree.sh as the kind says. */
export function userlandLayer(name: string, kind = name, from = userland, ...words: readonly string[]): Part {
  return {
    name: `layer-${name}`,
    says: `packing the image layer ${name}`,
    seconds: 2,
    files: ['tree.sh', 'layer.sh', 'iptables-wrapper'].map(beside),
    words: [kind, ...words],
    needs: [from],
    build: async (out, run) => {
      await run.execute('bash', [beside('tree.sh'), kind, run.of(from), join(out, 'tree'), ...words]);
      await run.execute('bash', [beside('layer.sh'), join(out, 'tree'), out]);
    },
  };
}

function programLayer(layer: ProgramLayer): Part {
  const { program, path, origin, renamed } = layer;
  const own = origin === 'kubernetes' ? kubernetes : standin(program);
  return layerOf(layerName(layer), renamed === undefined ? own : kubernetesRenamed, program, path);
}

/** A layer that holds one program at one path. */
export function layerOf(name: string, from: Part, program: string, path: string): Part {
  return {
    name: `layer-${name}`,
    says: `packing the image layer ${name}`,
    seconds: 3,
    files: [beside('layer.sh')],
    words: [program, path],
    needs: [from],
    build: async (out, run) => {
      const placed = join(out, 'tree', path);
      await mkdir(dirname(placed), { recursive: true });
      await copyFile(join(run.of(from), program), placed);
      await chmod(placed, 0o755);
      await run.execute('bash', [beside('layer.sh'), join(out, 'tree'), out]);
    },
  };
}

const userlandLayers = new Map([
  ...['distroless', 'shell', 'alpine', 'debian', 'netfilter', 'etcd', 'keepalived'].map(
    kind => [kind, userlandLayer(kind)] as const,
  ),
  ['etcd-without-learners', userlandLayer('etcd-without-learners', 'etcd', olderUserland)],
]);
const programLayers = new Map(programsOf(imageRecipes).map(layer => [layerName(layer), programLayer(layer)]));

export function layerPart(name: string): Part {
  const found = userlandLayers.get(name) ?? programLayers.get(name);
  if (found === undefined) throw new Error(`no image layer is called ${name}`);
  return found;
}

export const registry: Part = {
  name: 'registry',
  says: 'laying out the registry with every image',
  seconds: 1,
  files: [beside('image.ts')],
  words: [JSON.stringify(imageRecipes)],
  needs: [...userlandLayers.values(), ...programLayers.values()],
  build: (out, run) => {
    for (const recipe of imageRecipes) {
      const layers = recipe.layers.map(layer =>
        readLayer(run.of(layerPart(typeof layer === 'string' ? layer : layerName(layer)))),
      );
      storeImage(out, recipe, layers, recipe.config);
    }
    return Promise.resolve();
  },
};

const rpmFiles = ['build.sh', 'docker.spec', 'containerd.spec', 'placeholder.spec'];
const product = (name: string): string => join(here, '../../../source/packages/rpm', name);

/** The packages of one version, as `rpms build` makes them from the official binaries: so every scenario installs those. */
export async function kubernetesPackages(
  out: string,
  run: PartRun,
  from: Part,
  version: string,
): Promise<void> {
  const cni = join(run.of(userland), 'usr/lib/cni');
  const at = (name: string): Program => ({ path: join(run.of(from), name), version });
  const programs = {
    ...{ kubelet: at('kubelet'), kubeadm: at('kubeadm'), kubectl: at('kubectl') },
    loopback: { path: join(cni, 'loopback'), version: '0.8.7' },
    crictl: { path: join(run.of(crictl), 'crictl'), version: '1.24.2' },
  };
  const plugins = [
    ...readdirSync(cni).map(name => join(cni, name)),
    // The real 0.8.7 has it, too.
    join(run.of(olderUserland), FLANNEL_PLUGIN),
  ];
  await writePackages({ programs, plugins }, out, { package: () => undefined });
}

export const yumRepository: Part = {
  name: 'yum',
  says: 'building the RPMs and their repository',
  seconds: 25,
  files: [
    ...rpmFiles.map(file => beside(join('rpms', file))),
    ...['docker.service', 'containerd.service', 'containerd.toml'].map(file =>
      beside(join('rpms/files', file)),
    ),
    ...['specifications.ts', 'format.ts'].map(product),
  ],
  words: [kubernetesVersion, renamedVersion, ...placeholderVersions],
  needs: [kubernetes, kubernetesRenamed, userland, olderUserland, standin('lab-runc'), crictl],
  build: async (out, run) => {
    await kubernetesPackages(out, run, kubernetes, kubernetesVersion);
    await kubernetesPackages(out, run, kubernetesRenamed, renamedVersion);
    const runtime = join(run.of(standin('lab-runc')), 'lab-runc');
    await run.execute('bash', [beside('rpms/build.sh'), out, runtime, ...placeholderVersions]);
  },
};

/** Every file that a recipe names, for the test that none is misspelt. */
export const missingFiles = (parts: readonly Part[]): readonly string[] =>
  parts.flatMap(part => part.files).filter(file => !existsSync(file));
