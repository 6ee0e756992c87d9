import { rm } from 'node:fs/promises';
import { posix } from 'node:path';
import { Failure } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import { ask, lines } from '../../../hosts/ask';
import type { Settings } from '../../../inputs/settings';
import { keyDownload } from '../../../packages/downloads';
import type { Repository } from '../../../packages/effective-repositories';
import { howToVerify, whyUnverified } from '../../../packages/unverified';
import { withoutPasswords } from '../../../packages/yum-configuration';
import { acceptsUnsigned } from '../../../steps/node/site-record';

/** For reading some hundred packages. */
const CHECK_MS = 10 * 60_000;
const KEY_MS = 120_000;

interface Downloaded {
  readonly path: string;
  readonly repository: string;
}

/** Throws a Failure for packages that neither a signature nor TLS protects, unless the site accepts those: hosts trust a bundle's packages. */
export async function requireVerified(
  host: HostReader,
  settings: Settings,
  repositories: ReadonlyMap<string, Repository>,
  packages: readonly Downloaded[],
): Promise<void> {
  const faults = [...repositories].flatMap(([id, repository]) => {
    const why = whyUnverified(id, repository);
    return why !== undefined && packages.some(one => one.repository === id) ? [{ id, why }] : [];
  });
  if (faults.length === 0 || (await acceptsUnsigned(host, settings))) return;
  // yum does not download a file again that it finds there.
  for (const { path, repository } of packages)
    if (faults.some(({ id }) => id === repository)) await rm(path, { force: true });
  throw new Failure({
    code: 'packages-not-bundled',
    message: `${faults.map(({ why }) => why).join('; ')}: whoever controls the network can put programs into the bundle.`,
    hint: `${faults.map(({ id }) => howToVerify(id)).join(' ')} To accept the risk, set YUM_REPOSITORY_UNSIGNED=yes in the variables file.`,
  });
}

/**
 * Checks the signatures of packages unless yum says that their repository has gpgcheck=0: yum checks only when it installs,
 * and hosts trust a bundle's packages.
 * The keys that rpm has on this host count, and the repository's, which are imported below `root`. Throws a Failure for others.
 */
export async function verifySignatures(
  host: HostReader,
  repositories: ReadonlyMap<string, Repository>,
  packages: readonly Downloaded[],
  root: string,
): Promise<void> {
  for (const id of new Set(packages.map(({ repository }) => repository))) {
    const known = repositories.get(id);
    if (known?.gpgcheck === false) continue;
    const paths = packages.filter(({ repository }) => repository === id).map(({ path }) => path);
    const unknown = await unverified(host, paths, []);
    if (unknown.length === 0) continue;
    const keys = `${root}/keys-${id}`;
    const faults = known === undefined ? [] : await importKeys(host, known, keys);
    const refused = await unverified(host, unknown, ['--root', keys]);
    if (refused.length > 0) throw unsigned(id, refused, faults);
  }
}

/** Imports a repository's keys into rpm's database below `root`. Returns why some could not be imported. */
async function importKeys(host: HostReader, { gpgkey, access }: Repository, root: string) {
  const faults: string[] = [];
  for (const [at, url] of gpgkey.entries()) {
    const path = `${root}/key-${at}`;
    const key = `Its key ${withoutPasswords(url)}`;
    const { code } = await host.query(keyDownload(url, access, path), { timeoutMs: KEY_MS });
    // curl's messages may quote a part of the password.
    if (code !== 0) faults.push(`${key} cannot be read: curl exited with code ${code}.`);
    else if ((await ask(host, 'rpm', ['--root', root, '--import', path], KEY_MS)).code !== 0)
      faults.push(`${key} is not one that rpm can import.`);
  }
  return faults;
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

function unsigned(repository: string, paths: readonly string[], faults: readonly string[]): Failure {
  const names = paths.map(path => posix.basename(path));
  const more = names.length > 3 ? ` and ${names.length - 3} more` : '';
  return new Failure({
    code: 'packages-not-bundled',
    message: [
      `The repository ${repository} does not have gpgcheck=0, but neither its keys nor this host's keys signed ${names.slice(0, 3).join(', ')}${more}.`,
      ...faults,
    ].join(' '),
    hint: `If the key could not be read, import it: \`rpm --import FILE\`. Otherwise, do not trust these packages: delete them in ${posix.dirname(paths[0] ?? '')}, and check the repository. Then run the same command again.`,
  });
}
