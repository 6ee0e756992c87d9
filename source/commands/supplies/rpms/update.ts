import { existsSync } from 'node:fs';
import { mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { HostReader } from '../../../engine/host';
import { inlineShell } from '../../../engine/shell';
import { ask } from '../../../hosts/ask';
import { packageListFiles, withPackageLists } from '../../../packages/rpm/repomd';
import type { Report } from '../images/progress';
import { indexer, indexerFlags, INDEXING_MS } from './repository';

const REPOMD = 'repodata/repomd.xml';

/**
 * Adds the packages of a repository to its metadata for yum. createrepo drops what it has not written, such as groups and
 * updateinfo (createrepo_c#287), so it writes to `work`. The repository changes with one rename, of repomd.xml.
 */
export async function updateMetadata(
  host: HostReader,
  folder: string,
  work: string,
  report: Pick<Report, 'problem' | 'warning'>,
): Promise<void> {
  const program = await indexer(host);
  if (program === undefined) {
    const fix = 'Install it (`yum install createrepo`), and run the same command again.';
    report.problem({
      message: 'createrepo is not installed here, so yum does not see the packages yet.',
      fix,
    });
    return;
  }
  const path = join(folder, REPOMD);
  await rm(work, { recursive: true, force: true });
  await mkdir(work, { recursive: true });
  const reuse = existsSync(path) ? ['--update', '--update-md-path', folder] : [];
  const args = [...indexerFlags(program), '--unique-md-filenames', ...reuse, '--outputdir', work, folder];
  const { code, stderr } = await ask(host, program, args, INDEXING_MS);
  if (code !== 0) {
    const fix = 'The metadata is unchanged. Fix that, and run it again.';
    report.problem({ message: `${program} failed: ${stderr.trim()}`, fix });
    return;
  }
  // latin1 keeps every byte.
  const made = await readFile(join(work, REPOMD), 'latin1');
  const before = existsSync(path) ? await readFile(path, 'latin1') : undefined;
  const after = before === undefined ? made : withPackageLists(before, made);
  if (after === undefined) {
    report.problem({
      message: `${path} is damaged, so it is unknown which other metadata the repository has.`,
      fix: 'It is unchanged. Restore it, or move it away to index only the packages. Then run the same command again.',
    });
    return;
  }
  await mkdir(join(folder, 'repodata'), { recursive: true });
  const mode = before === undefined ? undefined : (await stat(path)).mode & 0o666;
  for (const file of packageListFiles(made))
    await replace(join(folder, file), await readFile(join(work, file)), mode);
  await replace(path, Buffer.from(after, 'latin1'), mode);
  for (const file of packageListFiles(before ?? ''))
    if (!after.includes(file)) await rm(join(folder, file), { force: true });
  for (const name of await readdir(join(folder, 'repodata'))) {
    if (!/^repomd\.xml\.(?:asc|sig|gpg)$/.test(name)) continue;
    const signature = join(folder, 'repodata', name);
    report.warning({
      message: `${signature} is the signature of an earlier repomd.xml, so hosts with repo_gpgcheck=1 refuse the repository.`,
      fix: `Sign it again: ${inlineShell`gpg --yes --detach-sign --armor --output ${signature} ${path}`}`,
    });
  }
}

/** After an interruption or a power cut, the file has its earlier content or all of the new one. */
async function replace(path: string, content: Buffer, mode: number | undefined): Promise<void> {
  const file = await open(`${path}.partial`, 'w');
  try {
    await file.writeFile(content);
    if (mode !== undefined) await file.chmod(mode);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(`${path}.partial`, path);
}
