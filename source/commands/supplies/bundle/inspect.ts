import { resolve } from 'node:path';
import { EXIT } from '../../../engine/exit-codes';
import { object, parseObject, text } from '../../../engine/json';
import { LocalHost } from '../../../hosts/local';
import { BUNDLE_KEY } from '../../../hosts/paths';
import { table } from '../../../engine/format';
import { type PrintRequest, printResult, type ProcessContext } from '../../../run/process-context';
import {
  BILL,
  componentsOf,
  inArchive,
  kubernetesIn,
  SUMS,
  sumsOf,
  unlisted,
  signatureFault,
} from './contents';

export interface BundleRequest extends PrintRequest {
  /** The bundle, as an absolute path. */
  readonly file: string;
  /** The public key to verify with, as given. */
  readonly key: string | undefined;
}

/** Lists the contents of a bundle. */
export async function inspect(request: BundleRequest, context: ProcessContext): Promise<number> {
  const { images, bill } = await inArchive(request.file, async archive => ({
    images: archive.images.map(({ role, name }) => ({ role, image: name })),
    bill: parseObject(await archive.read(BILL)) ?? {},
  }));
  const kubernetes = kubernetesIn(bill);
  const { name, version } = object(object(bill['metadata'])['component']);
  const program = `${text(name)} ${text(version)}`;
  const packages = componentsOf(bill).flatMap(one =>
    one['type'] === 'library' ? [[text(one['name']), text(one['version'])] as const] : [],
  );
  printResult(request, context, { program, kubernetes, images, packages: Object.fromEntries(packages) }, [
    `${program}, with Kubernetes ${kubernetes}`,
    '',
    ...table([['RUNS', 'IMAGE'], ...images.map(({ role, image }) => [role, image])]),
    '',
    ...table([['PACKAGE', 'VERSION'], ...packages]),
  ]);
  return EXIT.done;
}

/** Compares every file of a bundle with its digest, and its signature with the given key, or that of this host. */
export async function verify(request: BundleRequest, context: ProcessContext): Promise<number> {
  const host = new LocalHost();
  const own = (await host.stat(BUNDLE_KEY)) && BUNDLE_KEY;
  const key = request.key === undefined ? own : resolve(context.workingDirectory, request.key);
  const { files, damaged, fault } = await inArchive(request.file, async archive => {
    const listing = await archive.read(SUMS);
    const fault = key === undefined ? undefined : await signatureFault(archive, listing, host, key);
    const sums = sumsOf(listing);
    const damaged = [...unlisted(archive, sums)];
    for (const [name, sum] of sums) {
      if ((await archive.digest(name)) !== `sha256:${sum}`) damaged.push(name);
    }
    return { files: sums.size, damaged, fault };
  });
  const isIntact = damaged.length === 0;
  const signature = key === undefined ? {} : { key, signature: fault?.message ?? 'valid' };
  printResult(request, context, { files, damaged, ...signature }, [
    ...damaged.map(name => `DAMAGED  ${name}`),
    isIntact ? `ok       ${files} files` : '         Copy the bundle here again, or create it again.',
    ...(fault === undefined ? [] : [`FAILED   ${fault.message}`, `         ${fault.fix}`]),
    ...(key === undefined || fault !== undefined
      ? []
      : [`ok       signed with the key that belongs to ${key}`]),
  ]);
  return isIntact && fault === undefined ? EXIT.done : EXIT.failed;
}
