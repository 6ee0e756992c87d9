import type { HostReader } from '../engine/host';
import { compareVersions, factsFor } from './table';

const TIMEOUT_MS = 60_000;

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

/** The kubelet versions in this host's yum repositories; empty if there are none or yum fails, which the checks report. `more` are further arguments for yum. */
export async function versionsOnOffer(
  host: HostReader,
  more: readonly string[] = [],
): Promise<readonly string[]> {
  const answer = await host.query(
    { file: 'yum', args: [...more, ...LIST_KUBELETS] },
    { timeoutMs: TIMEOUT_MS },
  );
  return parseOffer(answer.stdout);
}
