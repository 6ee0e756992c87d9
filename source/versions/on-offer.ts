import { compareVersions, factsFor } from './table';

/** The arguments of yum whose output `parseOffer` reads. */
export const LIST_KUBELETS = ['--quiet', '--showduplicates', 'list', 'kubelet'] as const;

/** name.arch, [epoch:]version-release, repository; yum 3 wraps long lines, so blanks may be line breaks. */
const PACKAGE = /(?:^|\n)kubelet\.\S+\s+(?:\d+:)?(\d+\.\d+\.\d+)-\S+\s+(\S+)/g;

/** The supported versions in the output of `yum --showduplicates list kubelet`, from yum 3 or dnf, latest first. Installed versions count only if none is available. */
export function parseOffer(output: string): readonly string[] {
  const found = [...output.matchAll(PACKAGE)].map(match => ({
    version: match[1] ?? '',
    installed: match[2]?.startsWith('@') === true || match[2] === 'installed',
  }));
  const offered = found.filter(({ installed }) => !installed);
  const versions = (offered.length > 0 ? offered : found).map(({ version }) => version);
  return [...new Set(versions)]
    .filter(version => factsFor(version) !== undefined)
    .sort((one, other) => compareVersions(other, one));
}
