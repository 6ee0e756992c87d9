import { posix } from 'node:path';
import { Failure } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import { ask, lines, readText } from '../../../hosts/ask';
import { isYes, type YumConfiguration } from '../../../packages/yum-configuration';

/** For reading some hundred packages. */
const CHECK_MS = 10 * 60_000;

interface Downloaded {
  readonly path: string;
  readonly repository: string;
}

/**
 * Checks the signatures of packages from repositories with gpgcheck=1: yum does that only when it installs, and hosts trust a bundle's
 * packages. The keys that rpm has on this host count, and the repository's, which are imported below `root`. Throws a Failure for others.
 */
export async function verifySignatures(
  host: HostReader,
  configuration: YumConfiguration,
  packages: readonly Downloaded[],
  root: string,
): Promise<void> {
  for (const id of new Set(packages.map(({ repository }) => repository))) {
    const options = configuration.get(id);
    if (options === undefined) continue;
    if (!isYes(options.get('gpgcheck') ?? configuration.get('main')?.get('gpgcheck'))) continue;
    const paths = packages.filter(({ repository }) => repository === id).map(({ path }) => path);
    const unknown = await unverified(host, paths, []);
    if (unknown.length === 0) continue;
    const own = ['--root', `${root}/keys-${id}`];
    for (const key of await urlsIn(host, options.get('gpgkey')))
      await ask(host, 'rpm', [...own, '--import', key], 120_000);
    const refused = await unverified(host, unknown, own);
    if (refused.length > 0) throw unsigned(id, refused);
  }
}

/** The addresses in an option of a repository. */
export async function urlsIn(host: HostReader, value = ''): Promise<readonly string[]> {
  let expanded = '';
  // Every second part is the name of a variable.
  for (const [at, part] of value.split(/\$\{?(\w+)\}?/).entries())
    expanded += at % 2 === 0 ? part : await yumVariable(host, part.toLowerCase());
  return expanded.split(/[\s,]+/).filter(one => one !== '');
}

/** The release is 7Server on RHEL (yum: config.py, _getsysver). */
async function yumVariable(host: HostReader, name: string): Promise<string> {
  const [own] = lines(await readText(host, `/etc/yum/vars/${name}`));
  if (own !== undefined) return own.trim();
  if (name !== 'releasever') return name === 'basearch' ? 'x86_64' : `$${name}`;
  const { stdout } = await ask(host, 'rpm', ['-q', '--provides', '--whatprovides', 'redhat-release']);
  return /^system-release\(releasever\) = (\S+)/m.exec(stdout)?.[1] ?? '7';
}

/**
 * rpm 4.11 prints "rsa sha1 (md5) pgp md5 OK", without pgp if only the header is signed, and 4.14 "digests signatures OK".
 * Both also print OK for a package without a signature.
 */
async function unverified(host: HostReader, paths: readonly string[], flags: readonly string[]) {
  const { stdout } = await ask(host, 'rpm', [...flags, '--checksig', ...paths], CHECK_MS);
  const verified = lines(stdout).flatMap(
    line =>
      /^(.*): (?:[a-z0-9()]+ )*(?:[rd]sa|pgp|gpg|signatures) (?:[a-z0-9()]+ )*OK$/.exec(line)?.[1] ?? [],
  );
  return paths.filter(path => !verified.includes(path));
}

function unsigned(repository: string, paths: readonly string[]): Failure {
  const names = paths.map(path => posix.basename(path));
  const more = names.length > 3 ? ` and ${names.length - 3} more` : '';
  return new Failure({
    code: 'packages-not-bundled',
    message: `The repository ${repository} has gpgcheck=1, but neither its keys nor this host's keys signed ${names.slice(0, 3).join(', ')}${more}.`,
    hint: `If the key could not be read, import it: \`rpm --import FILE\`. Otherwise, do not trust these packages: delete them in ${posix.dirname(paths[0] ?? '')}, and check the repository. Then run the same command again.`,
  });
}
