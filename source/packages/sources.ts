import type { HostReader } from '../engine/host';
import { BUILT_PACKAGES } from '../hosts/paths';
import type { SystemFacts } from '../hosts/system';
import type { MasterRepositories, PackageSources } from '../inputs/settings';
import { compareVersions } from '../versions/table';
import { listIn, LOCATIONS, type YumConfiguration } from './yum-configuration';

/** A public source of packages, as a .repo file of the installer's own. */
export interface Source {
  /** For people: "download.docker.com". */
  readonly title: string;
  readonly path: string;
  readonly text: string;
  /** The version of Kubernetes whose official binaries have to be made into packages for it. */
  readonly binaries?: string;
  /** The files that it names, for a host that lacks them. */
  readonly keys?: MasterRepositories['keys'];
}

const FOLDER = '/etc/yum.repos.d';
const PREFIX = 'kube-el7-install-';
/** The first line of each source's file. */
export const HEADING = '# Written by kube-el7-install for PACKAGE_SOURCES=public.';

/** The file with the repositories of a master, and its first line. */
export const FROM_MASTER = `${FOLDER}/kube-el7-install.master.repo`;
export const MASTER_HEADING = "# Written by kube-el7-install from a master's repositories.";

/** The packages that Kubernetes' own repositories have, and exclude from `yum update` (kubernetes.io, "Installing kubeadm"). */
export const KUBERNETES_PACKAGES = ['kubelet', 'kubeadm', 'kubectl', 'cri-tools', 'kubernetes-cni'];

function source(name: string, title: string, ...sections: readonly string[]): Source {
  return { title, path: `${FOLDER}/${PREFIX}${name}.repo`, text: [HEADING, ...sections].join('\n') };
}

/** `repo_gpgcheck` is off even where yum.conf turns it on: EL7's gnupg cannot verify newer signatures of metadata (kubernetes#100757). */
function section(id: string, name: string, url: string, ...options: readonly string[]): string {
  const lines = [`[${PREFIX}${id}]`, `name=${name}`, `baseurl=${url}`, 'enabled=1', 'repo_gpgcheck=0'];
  return [...lines, ...options, ''].join('\n');
}

function signedBy(key: string): string {
  return `gpgcheck=1\ngpgkey=${key}`;
}

/** For a host that needs no public source: with any of their files, yum leaves out the repositories that no longer exist. */
export const REMAINING = source('remaining', "this host's repositories that still exist", '');

/** vault.centos.org refuses requests at times (sumaform#2274). */
const VAULT_MIRRORS = [
  'https://vault.centos.org',
  'https://archive.kernel.org/centos-vault',
  'https://linuxsoft.cern.ch/centos-vault',
];

/** The last state of CentOS 7. Its key comes with centos-release, so no mirror has to be trusted. */
export const VAULT = source(
  'vault',
  "CentOS' vault",
  ...['os', 'updates', 'extras'].map(part =>
    section(
      `vault-${part}`,
      `CentOS 7.9 ${part}, from the vault`,
      VAULT_MIRRORS.map(mirror => `${mirror}/7.9.2009/${part}/x86_64/`).join('\n        '),
      // yum 3 tries the mirrors in their order only with this (yum.conf(5)).
      'failovermethod=priority',
      signedBy('file:///etc/pki/rpm-gpg/RPM-GPG-KEY-CentOS-7'),
    ),
  ),
);

/** Docker's repository for a system, and its key. */
export function dockerRepository({ dockerFolder, generation }: SystemFacts): { url: string; key: string } {
  const folder = `https://download.docker.com/linux/${dockerFolder}`;
  return { url: `${folder}/${generation}/x86_64/stable`, key: `${folder}/gpg` };
}

function ofDocker(system: SystemFacts, id: string, name: string, option: string): Source {
  const { url, key } = dockerRepository(system);
  const text = section(id, `${name}, from Docker's repository`, url, signedBy(key), option);
  return source(id, 'download.docker.com', text);
}

/** Only containerd.io is taken from it: docker-ce would replace EL7's docker at the next `yum update`. */
export function containerdSource(system: SystemFacts): Source {
  return ofDocker(system, 'containerd', 'containerd.io', `includepkgs=${nameOn(system, 'containerd.io')}`);
}

/** For the new hosts of a cluster whose master has docker-ce. */
export function dockerSource(system: SystemFacts): Source {
  return ofDocker(system, 'docker-ce', 'docker-ce', 'exclude=docker-ce*');
}

/** What a system's yum is asked for, to get a package of EL7. */
export function nameOn({ packageNames }: SystemFacts, name: string): string {
  return packageNames[name] ?? name;
}

/** Whether pkgs.k8s.io has a version. The repository of earlier ones was removed in March 2024. */
export function hasPublicPackages(kubeVersion: string): boolean {
  return compareVersions(kubeVersion, '1.24.0') >= 0;
}

/** Each minor version, or each set of binaries, has a file of its own, so that `undo` still finds the packages from before an upgrade. */
export function kubernetesSource(kubeVersion: string): Source {
  const excludes = `exclude=${KUBERNETES_PACKAGES.join(' ')}`;
  if (hasPublicPackages(kubeVersion)) {
    const minor = kubeVersion.replace(/\.\d+$/, '');
    const url = `https://pkgs.k8s.io/core:/stable:/v${minor}/rpm/`;
    const key = signedBy(`${url}repodata/repomd.xml.key`);
    return source(minor, `pkgs.k8s.io (${minor})`, section(minor, `Kubernetes ${minor}`, url, key, excludes));
  }
  const text = section(
    kubeVersion,
    `Kubernetes ${kubeVersion}, made from the official binaries`,
    `file://${BUILT_PACKAGES}/${kubeVersion}`,
    '# The binaries were verified by their checksums.',
    'gpgcheck=0',
    'skip_if_unavailable=1',
    excludes,
  );
  return { ...source(kubeVersion, `the official binaries of ${kubeVersion}`, text), binaries: kubeVersion };
}

/** Whether the text of .repo files includes a public source. */
export function isPublicSource(text: string): boolean {
  return text.includes(HEADING);
}

/** Where a host got its packages. Later commands, which read no variables file, do the same, unless they are given --external. */
export async function packageSourcesOn(host: HostReader, external = false): Promise<PackageSources> {
  if (external) return 'public';
  const names = (await host.list(FOLDER)) ?? [];
  return names.some(name => name.startsWith(PREFIX) && name.endsWith('.repo')) ? 'public' : 'site';
}

/** CentOS 7's mirrors were removed in July 2024. These patterns match a URL's host and path. */
const CENTOS_MIRRORS = /^mirror(?:list)?\.centos\.org\//;
const OTHERS_REMOVED = [
  // The first host still has Google's other repositories.
  /^packages\.cloud\.google\.com\/yum\/repos\/kubernetes/,
  /^yum\.(?:kubernetes\.io|dockerproject\.org)\//,
  // EPEL 7 has moved to /pub/archive, to which only its metalink leads.
  /^(?:dl|download)\.fedoraproject\.org\/pub\/epel\/(?:7|\$releasever)/,
];

/** "host/path" of a URL, however it is spelled: without scheme, login, port, the host's last dot, and repeated slashes. */
function hostAndPath(url: string): string {
  try {
    const { hostname, pathname } = new URL(url);
    return `${hostname.replace(/\.$/, '')}/${pathname}`.replace(/\/+/g, '/');
  } catch {
    return '';
  }
}

/** The enabled repositories with an address that matches, unless they have another one that may work. */
function repositoriesAt(configuration: YumConfiguration, patterns: readonly RegExp[]): readonly string[] {
  return [...configuration].flatMap(([id, options]) => {
    const places = listIn(options, ...LOCATIONS).map(hostAndPath);
    const isEnabled = !/^(0|no|false|off)$/i.test(options.get('enabled') ?? '');
    const isThere = places.length > 0 && places.every(place => patterns.some(pattern => pattern.test(place)));
    return isEnabled && isThere ? [id] : [];
  });
}

/** The IDs of the enabled repositories, without those that no longer exist. */
export function liveRepositories(configuration: YumConfiguration): readonly string[] {
  const dead = repositoriesAt(configuration, [CENTOS_MIRRORS, ...OTHERS_REMOVED]);
  return repositoriesAt(configuration, [/^/]).filter(id => !dead.includes(id));
}

/** Whether a host still has repositories on CentOS' mirrors. */
export function hasDeadMirrors(configuration: YumConfiguration): boolean {
  return repositoriesAt(configuration, [CENTOS_MIRRORS]).length > 0;
}

/** yum fails if any repository does not answer. These flags leave out those that no longer exist, without editing their files. */
export function deadRepositoryFlags(configuration: YumConfiguration): readonly string[] {
  const dead = repositoriesAt(configuration, [CENTOS_MIRRORS, ...OTHERS_REMOVED]);
  return dead.length === 0 ? [] : [`--disablerepo=${dead.join(',')}`];
}
