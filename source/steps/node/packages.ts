import { packageDamage, repairPackages, UNSYNCED_PACKAGES } from '../../changes/unsynced';
import { nameOn } from '../../packages/sources';
import { onlyBundle, repositoryFlags, YUM_MS, yumCommand } from '../../packages/yum';
import { run, type Change } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { askOrFail, lines, present, readText } from '../../hosts/ask';
import { FLANNEL_PLUGIN, UNIT_FOLDERS, UNVERIFIED_YUM_CACHE } from '../../hosts/paths';
import { readSystem, type SystemFacts } from '../../hosts/system';
import type { Settings } from '../../inputs/settings';
import { runtimeOf } from '../../runtime';
import type { Runtime } from '../../runtime/runtime';
import { compareVersions, packageVersion } from '../../versions/table';
import { withFix } from './yum-errors';
import { restrictRepository } from './yum-repository';

export const KUBE_PACKAGES = ['kubelet', 'kubeadm', 'kubectl'] as const;
/** The last kubernetes-cni package that has flannel's program. */
const LAST_WITH_FLANNEL = '0.8.7';
const CAPABILITIES = ['kernel', 'iptables', 'bind-utils'] as const;

/**
 * Programs and their packages. openssl, part of EL7's minimal installation, checks certificates. kubeadm's preflight checks, the kubelet and
 * port-forward use the others, but later builds of the Kubernetes packages no longer depend on them (kubernetes/kubernetes#135306).
 */
const PROGRAMS = [
  ['/usr/bin/openssl', 'openssl'],
  ['/usr/sbin/conntrack', 'conntrack-tools'],
  ['/usr/bin/socat', 'socat'],
  ['/usr/sbin/ebtables', 'ebtables'],
  ['/usr/sbin/ethtool', 'ethtool'],
] as const;

export const TAR = '/usr/bin/tar';

function programsOf(system: SystemFacts, runtime: Runtime): readonly (readonly [string, string])[] {
  return [...PROGRAMS, ...(system.hasTar ? [] : [[TAR, 'tar'] as const]), ...runtime.companions];
}

/** Which of the wanted packages are installed, with their versions. */
export interface Installed {
  readonly system: SystemFacts;
  /** The versions of the installed packages, by name. */
  readonly versions: ReadonlyMap<string, string>;
  /** The packages of missing programs. */
  readonly unprovided: readonly string[];
  /** Whether the container runtime exists without one of its known packages. */
  readonly otherRuntime: boolean;
  /** Whether the CNI plugin `flannel` exists, from any package. */
  readonly flannelProgram: boolean;
}

/** Package specifications for yum, by action. */
interface Wanted {
  readonly install: readonly string[];
  /** Installed in a newer version: yum replaces those only with its downgrade command. */
  readonly downgrade: readonly string[];
}

/** Queries rpm, without using a repository. */
export async function readInstalled(host: HostReader, runtime: Runtime): Promise<Installed> {
  const names = [...KUBE_PACKAGES, 'kubernetes-cni', ...runtime.packages];
  const { stdout } = await askOrFail(host, 'rpm', ['-q', '--qf', '%{NAME} %{VERSION}\\n', ...names]);
  const { facts: system } = await readSystem(host);
  const unprovided: string[] = [];
  for (const capability of CAPABILITIES) {
    const { code } = await askOrFail(host, 'rpm', ['-q', '--whatprovides', capability]);
    if (code !== 0) unprovided.push(capability);
  }
  for (const [path, name] of programsOf(system, runtime)) {
    if ((await host.stat(path)) !== undefined) continue;
    if ((await askOrFail(host, 'rpm', ['-q', nameOn(system, name)])).code !== 0) unprovided.push(name);
  }
  return {
    system,
    versions: new Map(
      lines(stdout)
        .map(line => line.split(' '))
        .flatMap(([name = '', version = '', ...rest]) =>
          rest.length === 0 && version !== '' ? [[name, version] as const] : [],
        )
        // An interrupted yum leaves both versions of a package: the newer one counts.
        .sort(([, one], [, other]) => compareVersions(one, other)),
    ),
    unprovided,
    otherRuntime: await hasRuntimeProgram(host, runtime),
    flannelProgram: (await host.stat(FLANNEL_PLUGIN)) !== undefined,
  };
}

/**
 * Whether the runtime's unit and its program exist, whatever installed them: docker's static binaries, or a package with another name.
 * Installing EL7's package as well would replace them under running containers.
 */
async function hasRuntimeProgram(host: HostReader, runtime: Runtime): Promise<boolean> {
  const units = await Promise.all(UNIT_FOLDERS.map(folder => readText(host, `${folder}/${runtime.unit}`)));
  const programs = units.flatMap(text => /^ExecStart=[-@]*(\/\S+)/m.exec(text)?.[1] ?? []);
  return (await present(host, programs)).length > 0;
}

/** The yum actions that install all wanted packages in their versions. */
export function wantedPackages(settings: Settings, installed: Installed): Wanted {
  const runtime = runtimeOf(settings);
  const missing = [...installed.unprovided];
  const model = settings.setup ?? settings.lostRuntime;
  if (!installed.otherRuntime && !runtime.packages.some(name => installed.versions.has(name)))
    missing.push(...(model?.runtime === runtime.name ? model.packages : [runtime.package]));
  const install = [...new Set(missing.map(name => nameOn(installed.system, name)))];
  const downgrade: string[] = [];
  if (settings.onlyRuntime === true) {
    // docker-ce has brought it, in the version of its time. Docker's repository for EL7 ends with 1.6.
    const isOld = compareVersions(installed.versions.get('containerd.io') ?? '1.6', '1.6') < 0;
    const update = settings.inherited !== undefined && isOld ? ['containerd.io-1.6.*'] : [];
    return { install: [...install.filter(name => isOfRuntime(name, runtime)), ...update], downgrade };
  }
  const pinned: (readonly [string, string])[] = KUBE_PACKAGES.map(name => [
    name,
    packageVersion(name, settings.kubeVersion),
  ]);
  const { flannel, cniPackage } = settings.facts;
  // An operator's network may need the later plugins that a host has.
  const hasPlugins =
    settings.ownNetwork === undefined ? installed.flannelProgram : installed.versions.has('kubernetes-cni');
  if (!flannel.cniPluginImage && !hasPlugins) pinned.push(['kubernetes-cni', cniPackage]);
  for (const [name, version] of pinned) {
    const present = installed.versions.get(name);
    if (present !== undefined && fits(present, version)) continue;
    (present !== undefined && compareVersions(present, version) > 0 ? downgrade : install).push(
      `${name}-${version}`,
    );
  }
  const cni = installed.versions.get('kubernetes-cni');
  if (!flannel.cniPluginImage && installed.flannelProgram && cni !== undefined) {
    // Another kubelet may not accept the installed one. yum would take the latest, without flannel's program, and downgrades no dependency.
    const [action, mayNotFit] = cniPackage.endsWith('*')
      ? [install, compareVersions(cni, LAST_WITH_FLANNEL) < 0]
      : [downgrade, compareVersions(cni, cniPackage) > 0];
    if (mayNotFit && action.includes(`kubelet-${settings.kubeVersion}`))
      action.push(`kubernetes-cni-${cniPackage}`);
  }
  return { install, downgrade };
}

/** Whether a package is the container runtime, or only needed beside it. */
export function isOfRuntime(specification: string, runtime: Runtime): boolean {
  const name = packageName(specification);
  return name === runtime.package || runtime.companions.some(([, companion]) => companion === name);
}

/** The packages that a host has yet to get from a repository. */
export async function neededPackages(
  host: HostReader,
  settings: Settings,
  withRuntime = true,
): Promise<readonly string[]> {
  const runtime = runtimeOf(settings);
  const { install, downgrade } = wantedPackages(settings, await readInstalled(host, runtime));
  return [...install, ...downgrade].filter(name => withRuntime || !isOfRuntime(name, runtime));
}

/** "kubernetes-cni" of "kubernetes-cni-0.*". */
export function packageName(specification: string): string {
  return specification.replace(/-\d[\d.]*(?:\*|[ce]e)?$/, '');
}

/** Whether a version is the wanted one, or fits the pattern "0.*". */
export function fits(version: string, wanted: string): boolean {
  return wanted.endsWith('*') ? version.startsWith(wanted.slice(0, -1)) : version === wanted;
}

/** Everything that an installation may install, on any host of a system. All have a kernel. */
export function possiblePackages(site: Settings, system: SystemFacts): readonly string[] {
  const settings: Settings = system.hasDocker ? site : { ...site, runtime: 'containerd' };
  const programs = programsOf(system, runtimeOf(settings)).map(([, name]) => name);
  const unprovided = [...CAPABILITIES.filter(name => name !== 'kernel'), ...programs];
  const nothing = { versions: new Map<string, string>(), otherRuntime: false, flannelProgram: false };
  return wantedPackages(settings, { ...nothing, system, unprovided }).install;
}

/** Installs the packages of a node, with the kubelet and its companions in the wanted version. Other installed packages are not updated: that is up to the site. */
export function packages(settings: Settings): Step {
  return step({
    id: 'packages',
    title: 'Install packages',
    probe: async host => ({
      installed: await readInstalled(host, runtimeOf(settings)),
      damage: await packageDamage(host),
      cached: (await host.stat(UNVERIFIED_YUM_CACHE)) !== undefined,
      flags: await repositoryFlags(host),
      restriction: settings.yumRepository === undefined ? await restrictRepository(host) : [],
    }),
    plan: ({ installed, damage, cached, flags, restriction }) => {
      const { install, downgrade } = wantedPackages(settings, installed);
      // When the whole run is planned, a bundle's .repo file is not written yet.
      const bundle = onlyBundle(settings.yumRepository);
      const only = bundle.length > 0 ? bundle : flags;
      const changes = [...restriction, ...repairPackages(damage, only)];
      if (install.length > 0) changes.push({ kind: 'install', packages: install });
      if (downgrade.length > 0) changes.push(takeBack(downgrade, only));
      if (cached) changes.push(removeCache);
      return changes;
    },
    diagnose: (_, failure) => Promise.resolve(withFix(failure)),
  });
}

const removeCache = run(
  'Remove the repository metadata that the checks downloaded',
  ['rm', '--recursive', '--force', '--one-file-system', '--', UNVERIFIED_YUM_CACHE],
  60_000,
  { undo: [] },
);

/** Downgrades packages. `only` has the arguments that select the repositories. */
export function takeBack(names: readonly string[], only: readonly string[]): Change {
  const command = yumCommand('downgrade', names, only);
  return run(`yum ${command.args.join(' ')}`, command, YUM_MS, {
    unsynced: UNSYNCED_PACKAGES,
    undo: [{ kind: 'packages', packages: names }],
  });
}
