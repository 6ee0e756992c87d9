import { CLEAN_METADATA, PASS_EXCLUDES } from '../packages/yum';
import type { HostReader } from '../engine/host';
import type { Settings } from '../inputs/settings';
import { deadRepositoryFlags, hasPublicPackages } from '../packages/sources';
import { readYumConfiguration } from '../packages/yum-configuration';
import { compareVersions, minorOf } from '../versions/table';
import { LAST_RELEASES, LIST_KUBELETS, parseOffer } from '../versions/on-offer';
import { usesPublicSources } from '../steps/node/package-sources';
import { packageName } from '../steps/node/packages';
import { unwrittenRepository } from '../steps/node/yum-repository';
import { askYum, queryYum } from '../packages/transaction';

/** The versions of packages in the repositories, by name: "kubelet-1.20.2" is queried as "kubelet". */
export async function packageVersions(
  host: HostReader,
  specifications: readonly string[],
  repositoryText: string | undefined,
  { withExcludes = false, fromCache = true } = {},
): Promise<ReadonlyMap<string, readonly string[]>> {
  const names = specifications.map(packageName);
  const args = [
    '-q',
    ...(fromCache ? ['-C'] : []),
    ...(withExcludes ? [] : [PASS_EXCLUDES]),
    '--showduplicates',
    'list',
    'available',
    ...names,
  ];
  const { stdout } = await queryYum(host, args, repositoryText);
  const found = new Map<string, string[]>();
  // name.arch, [epoch:]version-release, repository; yum breaks long lines, so blanks may be line ends.
  for (const [, name = '', version = ''] of stdout.matchAll(
    /(?:^|\n)(\S+)\.\w+\s+(?:\d+:)?([^\s:-]+)-\S+\s+[^\s]+/g,
  )) {
    found.set(name, [...new Set([...(found.get(name) ?? []), version])]);
  }
  return found;
}

/**
 * The versions of Kubernetes that yum offers, including those in the configured repository, which a new host does not have yet.
 * Without `fresh`, yum may answer from its cache.
 */
export async function versionsAtSite(
  host: HostReader,
  settings: Settings | undefined,
  { fresh = false } = {},
): Promise<readonly string[]> {
  const repositoryText = settings && (await unwrittenRepository(host, settings));
  const isPublic = settings !== undefined && usesPublicSources(settings);
  // Until a run has added the public sources, nothing else leaves those out.
  const dead = isPublic ? deadRepositoryFlags(await readYumConfiguration(host, repositoryText)) : [];
  if (fresh) await askYum(host, CLEAN_METADATA, repositoryText);
  const args = [...dead, PASS_EXCLUDES, ...LIST_KUBELETS];
  const offered = parseOffer((await queryYum(host, args, repositoryText)).stdout, isPublic);
  return isPublic ? withPublicVersions(offered, settings.kubeVersion) : offered;
}

/** Adds the version of the settings, and the last release of each minor version whose repository yum has not listed. */
function withPublicVersions(offered: readonly string[], kubeVersion: string): readonly string[] {
  const isListed = (last: string): boolean =>
    hasPublicPackages(last) && offered.some(version => minorOf(version) === minorOf(last));
  const all = [...offered, kubeVersion, ...LAST_RELEASES.filter(last => !isListed(last))];
  return [...new Set(all)].sort((one, other) => compareVersions(other, one));
}
