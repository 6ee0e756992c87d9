import { desiredStep } from '../../changes/desired';
import { discard, write, type Change, type ChangeContext } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { Secret, SecretBytes } from '../../engine/secret';
import { step, type Step } from '../../engine/step';
import { present, readText } from '../../hosts/ask';
import { LocalHost } from '../../hosts/local';
import { BUILT_PACKAGES, REPOSITORY_FILE } from '../../hosts/paths';
import { readSystem } from '../../hosts/system';
import type { Settings } from '../../inputs/settings';
import { buildRepository, repositoryFiles } from '../../packages/official-binaries';
import {
  containerdSource,
  deadRepositoryFlags,
  dockerSource,
  FROM_MASTER,
  hasDeadMirrors,
  HEADING,
  KUBERNETES_PACKAGES,
  kubernetesSource,
  MASTER_HEADING,
  REMAINING,
  VAULT,
  type Source,
} from '../../packages/sources';
import { masterSource } from '../../packages/master-repositories';
import { onlyBundle, repositoryFlags } from '../../packages/yum';
import { readYumConfiguration } from '../../packages/yum-configuration';
import { resolve } from '../../packages/transaction';
import { unavailable } from './yum-errors';
import { neededPackages, packageName } from './packages';
import { unwrittenRepository } from './yum-repository';

/** The repositories that a run will add to a host before it installs packages. */
export interface Pending {
  readonly sources: readonly Source[];
  /** What takes the place of the site's .repo file while yum is asked about them; undefined if nothing is added. */
  readonly text: string | undefined;
}

/** Whether the settings allow public sources. A bundle has everything. */
export function usesPublicSources({ packageSources, yumRepository }: Settings): boolean {
  return packageSources === 'public' && onlyBundle(yumRepository).length === 0;
}

/** The site's repository; and for `packages` that neither it nor the host's own have, the master's, and then public sources. */
export async function pendingRepositories(
  host: HostReader,
  settings: Settings,
  packages: readonly string[],
): Promise<Pending> {
  const site = await unwrittenRepository(host, settings);
  if (packages.length === 0) return { sources: [], text: site };
  const masters = await ofMaster(host, settings, packages, site);
  if (!usesPublicSources(settings) && masters.length === 0) return { sources: [], text: site };
  const written = await readText(host, REPOSITORY_FILE);
  const pending = async (wanted: readonly Source[]): Promise<Pending> => {
    const there = await Promise.all(wanted.map(source => isThere(host, source)));
    const sources = [...masters, ...wanted.filter((_, at) => there[at] !== true)];
    // yum is not asked about binaries: their repository is yet to be made.
    const texts = sources.map(({ text, binaries }) => (binaries === undefined ? text : HEADING));
    return { sources, text: sources.length === 0 ? site : [site ?? written, ...texts].join('\n') };
  };
  if (!usesPublicSources(settings)) return pending([]);
  const configuration = await readYumConfiguration(host, site);
  const { id, facts } = await readSystem(host);
  // RHEL, the other clones and later generations keep their own repositories.
  const isCentos = id === 'centos' && facts.hasVault;
  const hasNoMirrors = isCentos && hasDeadMirrors(configuration);
  const asked = [...packages, ...(packages.some(isOfDocker) ? [CONTAINERD_NEEDS] : [])];
  const flags = deadRepositoryFlags(configuration);
  const { output } = await resolve(host, 'install', asked, {
    repositoryText: (await pending(hasNoMirrors ? [VAULT] : [])).text,
    flags,
  });
  const lacking = (/no enabled repo/i.test(output) ? asked : unavailable(output)).map(packageName);
  const ofDistribution = lacking.filter(
    name =>
      !KUBERNETES_PACKAGES.includes(name) &&
      !isOfDocker(name) &&
      (name !== CONTAINERD_NEEDS || lacking.some(isOfDocker)),
  );
  const wanted = [
    ...(hasNoMirrors || (isCentos && ofDistribution.length > 0) ? [VAULT] : []),
    ...(lacking.includes(CONTAINERD_IO) ? [containerdSource(facts)] : []),
    ...(lacking.includes('docker-ce') ? [dockerSource(facts)] : []),
    ...(lacking.some(name => KUBERNETES_PACKAGES.includes(name))
      ? [kubernetesSource(settings.kubeVersion)]
      : []),
  ];
  const found = await pending(wanted);
  const keepsDead = flags.length > 0 && (await repositoryFlags(host, found.text)).length === 0;
  return keepsDead ? pending([REMAINING]) : found;
}

const CONTAINERD_IO = 'containerd.io';
/** Docker's containerd.io requires it, and EL7's extras have it. */
const CONTAINERD_NEEDS = 'container-selinux';

function isOfDocker(name: string): boolean {
  return name.startsWith(CONTAINERD_IO) || name.startsWith('docker-ce');
}

/** The master's repositories, if the host's own do not suffice. With that file, even an empty one, yum leaves out those that no longer exist. */
async function ofMaster(
  host: HostReader,
  settings: Settings,
  packages: readonly string[],
  repositoryText: string | undefined,
): Promise<readonly Source[]> {
  const { masterRepositories: masters } = settings;
  if (masters?.generation !== (await readSystem(host)).facts.generation) return [];
  const configuration = await readYumConfiguration(host, repositoryText);
  const source = masterSource(masters, configuration);
  const flags = deadRepositoryFlags(configuration);
  // Beside public sources, those are left out anyway.
  const isMarked = flags.length > 0 && !usesPublicSources(settings);
  const written = await readText(host, source.path);
  if (written === source.text) return [];
  const unneeded = written === '' && isMarked ? [{ ...source, text: `${MASTER_HEADING}\n`, keys: [] }] : [];
  if (!/^\[/m.test(source.text)) return unneeded;
  const found = await resolve(host, 'install', packages, { repositoryText, flags });
  if (found.packages !== undefined && unavailable(found.output).length === 0) return unneeded;
  const { keys = [] } = source;
  const there = await present(
    host,
    keys.map(({ path }) => path),
  );
  return [{ ...source, keys: keys.filter(({ path }) => !there.includes(path)) }];
}

/** An operator may have edited the file, for example to name a mirror: it is not written again. */
async function isThere(host: HostReader, { path, binaries }: Source): Promise<boolean> {
  const paths = [
    path,
    ...(binaries === undefined ? [] : [`${BUILT_PACKAGES}/${binaries}/repodata/repomd.xml`]),
  ];
  return (await Promise.all(paths.map(one => host.stat(one)))).every(stat => stat !== undefined);
}

/** Makes the files of a version's repository, by name. */
type Builder = (kubeVersion: string, context: ChangeContext) => Promise<ReadonlyMap<string, Buffer>>;

/** Builds on the installer's host, once for all hosts of a run: the others have no Node.js. */
function sharedBuilder(): Builder {
  const builds = new Map<string, ReturnType<Builder>>();
  return (version, { output, signal }) => {
    const line = (text: string): void => output('stdout', text);
    const build = builds.get(version) ?? buildRepository(new LocalHost(), version, { line, signal });
    builds.set(version, build);
    build.catch(() => builds.delete(version));
    return build;
  };
}

const buildOnce = sharedBuilder();

/** Adds a source for each package that the host's repositories lack; no step unless the settings allow that. */
export function packageSources(
  settings: Settings,
  { withRuntime = true, builder = buildOnce } = {},
): readonly Step[] {
  if (!usesPublicSources(settings) && settings.masterRepositories === undefined) return [];
  return [
    step({
      id: 'package-sources',
      title: 'Add sources of missing packages',
      probe: async host =>
        pendingRepositories(host, settings, await neededPackages(host, settings, withRuntime)),
      plan: ({ sources }) =>
        sources.map(({ path, text, binaries, keys }) => [
          binaries === undefined ? [] : builtFiles(binaries, builder),
          (keys ?? []).map(key => write(key.path, new SecretBytes(key.content), key.mode)),
          // Any part of a site's URL may be a token.
          path === FROM_MASTER ? write(path, new Secret(text), 0o600) : write(path, text, 0o644),
        ]),
    }),
  ];
}

function builtFiles(version: string, builder: Builder): readonly Change[] {
  return repositoryFiles(version).map(({ name, from }) => {
    const build = async (context: ChangeContext): Promise<Buffer> => {
      const content = (await builder(version, context)).get(name);
      if (content === undefined) throw new Error(`the repository of ${version} has no ${name}`);
      return content;
    };
    return write(`${BUILT_PACKAGES}/${version}/${name}`, { from, build }, 0o644);
  });
}

/** Removes the source that an upgrade to `attempted` has added, when that upgrade is reverted to the version of the settings. */
export function removeSource(settings: Settings, attempted: string): readonly Step[] {
  const { path, binaries } = kubernetesSource(attempted);
  if (!usesPublicSources(settings) || path === kubernetesSource(settings.kubeVersion).path) return [];
  const built = binaries === undefined ? [] : repositoryFiles(binaries);
  return [
    desiredStep({ id: 'remove-package-source', title: `Remove the source of ${attempted}` }, [
      discard(path),
      ...built.map(({ name }) => discard(`${BUILT_PACKAGES}/${attempted}/${name}`)),
    ]),
  ];
}
