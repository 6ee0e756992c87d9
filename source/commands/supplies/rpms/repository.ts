import { readdir, readFile, rm } from 'node:fs/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { Failure } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import { ask } from '../../../hosts/ask';
import { PARTS, repomdOf } from '../../../packages/rpm/metadata';

/** An RPM, as the metadata of its repository describes it. */
export interface Package {
  readonly name: string;
  /** With its release: "1.20.2-0". */
  readonly version: string;
  readonly architecture: string;
  readonly license: string;
  readonly sha256: string;
}

/** A file of the metadata, by its name in repodata/. */
type Metadata = readonly (readonly [name: string, content: Buffer])[];

/** The program that makes the metadata of a repository; undefined if there is none. */
export async function indexer(host: HostReader): Promise<string | undefined> {
  for (const name of ['createrepo_c', 'createrepo']) {
    if ((await ask(host, name, ['--version'])).code === 0) return name;
  }
  return undefined;
}

/** From 1.0 on, createrepo_c compresses with zstd, which EL7's yum cannot read (createrepo_c#383). */
export function indexerFlags(program: string): readonly string[] {
  return ['--quiet', ...(program === 'createrepo_c' ? ['--general-compress-type=gz'] : [])];
}

/** Long enough for thousands of packages. */
export const INDEXING_MS = 10 * 60_000;

/** Makes a yum repository of the RPMs in a folder: always the same metadata for the same RPMs, without times, in one order. */
export async function indexPackages(
  host: HostReader,
  folder: string,
): Promise<{ readonly packages: readonly Package[]; readonly metadata: Metadata }> {
  await rm(`${folder}/repodata`, { recursive: true, force: true });
  const program = (await indexer(host)) ?? 'createrepo';
  const { code, stderr } = await ask(
    host,
    program,
    [...indexerFlags(program), '--simple-md-filenames', folder],
    INDEXING_MS,
  );
  const made = code === 0 ? await readdir(`${folder}/repodata`) : [];
  if (!PARTS.every(name => made.includes(`${name}.xml.gz`))) {
    throw new Failure({
      code: 'packages-not-bundled',
      message: `${program} did not create a repository of the packages: ${stderr.trim().slice(-500) || made.join(', ')}`,
      hint: 'Fix that, then run the same command again: it continues.',
    });
  }
  const data = await Promise.all(
    PARTS.map(async name => {
      const text = settled(gunzipSync(await readFile(`${folder}/repodata/${name}.xml.gz`)).toString());
      return { name, text, file: gzipSync(text, { level: 9 }) };
    }),
  );
  const primary = data[0]?.text ?? '';
  // yum ignores metadata that is older than its cached copy (yumRepo.py, _groupCheckDataMDNewer).
  const built = [...primary.matchAll(/<time [^>]*build="(\d+)"/g)].map(([, time]) => Number(time));
  const index = Buffer.from(repomdOf(data, Math.max(0, ...built)));
  const metadata = data.map(({ name, file }) => [`${name}.xml.gz`, file] as const);
  return { packages: packagesIn(primary), metadata: [...metadata, ['repomd.xml', index]] };
}

/** Makes the metadata reproducible: createrepo's workers write the packages in any order, each with its download time. */
function settled(xml: string): string {
  const packages = xml.match(/<package [\s\S]*?<\/package>/g) ?? [];
  const end = '</package>';
  return [
    xml.slice(0, xml.indexOf('<package ')).trimEnd(),
    ...packages.map(one => one.replace(/<time file="\d+"/, '<time file="0"')).sort(),
    `${xml.slice(xml.lastIndexOf(end) + end.length).trim()}\n`,
  ].join('\n');
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

function packagesIn(primary: string): readonly Package[] {
  return (primary.match(/<package [\s\S]*?<\/package>/g) ?? []).map(xml => {
    const first = (pattern: RegExp): string =>
      (pattern.exec(xml)?.[1] ?? '').replace(/&(\w+);/g, (all, name: string) => ENTITIES[name] ?? all);
    return {
      name: first(/<name>(.*?)<\/name>/),
      version: `${first(/<version [^>]*ver="([^"]*)"/)}-${first(/<version [^>]*rel="([^"]*)"/)}`,
      architecture: first(/<arch>(.*?)<\/arch>/),
      license: first(/<rpm:license>(.*?)<\/rpm:license>/),
      sha256: first(/<checksum [^>]*>(.*?)<\/checksum>/),
    };
  });
}
