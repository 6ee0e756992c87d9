import { compareVersions, factsFor, minorOf } from './table';

/** The last release of each supported minor version (the CHANGELOG folder of kubernetes/kubernetes). */
export const LAST_RELEASES = [
  ...['1.7.16', '1.8.15', '1.9.11', '1.10.13', '1.11.10', '1.12.10', '1.13.12', '1.14.10', '1.15.12'],
  ...['1.16.15', '1.17.17', '1.18.20', '1.19.16', '1.20.15', '1.21.14', '1.22.17', '1.23.17', '1.24.17'],
  ...['1.25.16', '1.26.15', '1.27.16', '1.28.15', '1.29.15', '1.30.14', '1.31.14'],
  ...['1.32.13', '1.33.13', '1.34.11'],
];

/** The last release of a version's minor version, if that is a later one. */
export function laterPatch(version: string): string | undefined {
  return LAST_RELEASES.find(last => minorOf(last) === minorOf(version) && compareVersions(last, version) > 0);
}

/** The latest of each minor version, from a list that has the latest first. */
export function latestPatches(versions: readonly string[]): readonly string[] {
  return versions.filter((one, at) => at === 0 || minorOf(one) !== minorOf(versions[at - 1] ?? ''));
}

/** The arguments of yum whose output `parseOffer` reads. */
export const LIST_KUBELETS = ['--quiet', '--showduplicates', 'list', 'kubelet'] as const;

/** name.arch, [epoch:]version-release, repository; yum 3 wraps long lines, so blanks may be line breaks. */
const PACKAGE = /(?:^|\n)kubelet\.\S+\s+(?:\d+:)?(\d+\.\d+\.\d+)-\S+\s+(\S+)/g;

/** The supported versions in the output of `yum --showduplicates list kubelet`, from yum 3 or dnf, latest first. Installed versions count only if none is available, and no public source will be added. */
export function parseOffer(output: string, isPublic = false): readonly string[] {
  const found = [...output.matchAll(PACKAGE)].map(match => ({
    version: match[1] ?? '',
    installed: match[2]?.startsWith('@') === true || match[2] === 'installed',
  }));
  const offered = found.filter(({ installed }) => !installed);
  const versions = (offered.length > 0 || isPublic ? offered : found).map(({ version }) => version);
  return [...new Set(versions)]
    .filter(version => factsFor(version) !== undefined)
    .sort((one, other) => compareVersions(other, one));
}
