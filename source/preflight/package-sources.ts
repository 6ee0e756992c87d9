import { ok, refusing, type Findings } from '../engine/check';
import { Failure } from '../engine/failure';
import { listed } from '../engine/format';
import type { HostReader } from '../engine/host';
import { LocalHost } from '../hosts/local';
import { publishedChecksum } from '../packages/downloads';
import { officialBinaries } from '../packages/official-binaries';
import type { Source } from '../packages/sources';

/** Names the sources that a run adds. The installer's own host downloads the binaries for all hosts, so it has to reach them. */
export async function addedSources(
  sources: readonly Source[],
  downloader: HostReader = new LocalHost(),
): Promise<Findings> {
  if (sources.length === 0) return [];
  const binaries = sources.flatMap(({ binaries: version }) =>
    version === undefined ? [] : Object.values(officialBinaries(version)),
  );
  try {
    await Promise.all(binaries.map(({ url }) => publishedChecksum(downloader, url)));
  } catch (error) {
    if (error instanceof Failure) return refusing(error.report);
    throw error;
  }
  return ok(`missing packages will come from ${listed(sources.map(({ title }) => title))}`);
}
