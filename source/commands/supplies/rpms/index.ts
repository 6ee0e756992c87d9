import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { EXIT } from '../../../engine/exit-codes';
import { LocalHost } from '../../../hosts/local';
import { supportedVersion } from '../../../inputs/load';
import { shownProblem } from '../../../inputs/variables-file';
import { problemsText } from '../../../renderers/texts';
import { reported } from '../images/copies';
import { ownDirectory } from '../images/own-files';
import type { Report } from '../images/progress';
import { either } from '../../../run/interruptions';
import type { PrintRequest, ProcessContext } from '../../../run/process-context';
import { findPrograms } from './binaries';
import { packagesOf, type PackageInputs } from '../../../packages/rpm/specifications';
import { fileNameOf, rpmOf } from '../../../packages/rpm/format';
import { updateMetadata } from './update';

export interface RpmsRequest extends PrintRequest {
  /** The directory with the official binaries, as an absolute path. */
  readonly binaries: string;
  /** The directory to write to, as an absolute path. */
  readonly repository: string;
  readonly version: string | undefined;
}

/** Builds the Kubernetes packages and adds them to a yum repository, which may contain other packages. */
export function build(request: RpmsRequest, context: ProcessContext): Promise<number> {
  const value = request.version;
  const fault = value === undefined ? undefined : supportedVersion(value);
  if (value !== undefined && fault !== undefined) {
    context.complain(
      problemsText([shownProblem({ field: '--kube-version', value, where: 'flag', ...fault })]),
    );
    return Promise.resolve(EXIT.invalid);
  }
  return reported({ request, context }, async report => {
    const host = new LocalHost({ signal: either(context.signal, context.hangUp) });
    const { binaries: from, repository: to } = request;
    // It is deleted, so it needs a name that no directory of the operator has.
    const work = `${to}.kube-el7-install-work`;
    await ownDirectory(work);
    const found = await findPrograms(host, from, `${work}/unpacked`, value);
    if ('programs' in found) {
      await writePackages(found, to, report);
      await updateMetadata(host, to, `${work}/metadata`, report);
    } else for (const problem of found) report.problem(problem);
    await rm(work, { recursive: true, force: true });
  });
}

/** Writes the packages to a folder. Keeps an existing file with the same name: it may be signed, or installed on hosts. */
export async function writePackages(
  found: PackageInputs,
  folder: string,
  report: Pick<Report, 'package'>,
): Promise<void> {
  await mkdir(folder, { recursive: true });
  for (const rpm of packagesOf(found)) {
    const file = fileNameOf(rpm);
    const path = join(folder, file);
    const content = await rpmOf(rpm);
    const there = await readFile(path).catch(() => undefined);
    if (there === undefined) {
      await writeFile(`${path}.partial`, content);
      await rename(`${path}.partial`, path);
    }
    report.package(file, there?.equals(content) === false ? 'kept' : 'saved');
  }
}
