import { fatal, warning, type Finding } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask } from '../hosts/ask';
import { HOST_VARIABLES } from '../hosts/paths';
import type { Settings } from '../inputs/settings';
import type { Resolved } from '../packages/transaction';
import { howToVerify, whyUnverified, type Verification } from '../packages/unverified';
import {
  isYes,
  listIn,
  LOCATIONS,
  readYumConfiguration,
  withoutPasswords,
  type YumConfiguration,
} from '../packages/yum-configuration';
import { acceptsUnsigned } from '../steps/node/site-record';
import { unwrittenRepository } from '../steps/node/yum-repository';

/** Checks that a signature or TLS verifies each package. Without both, it needs YUM_REPOSITORY_UNSIGNED=yes. */
export async function signatures(
  host: HostReader,
  settings: Settings,
  packages: readonly Resolved[],
  repositoryText: string | undefined,
): Promise<readonly Finding[]> {
  const coming = packages.filter(({ does }) => does !== 'remove' && does !== 'skip');
  const configuration = await readYumConfiguration(host, repositoryText);
  const findings: Finding[] = [];
  for (const id of new Set(coming.map(({ repository }) => repository))) {
    if (!configuration.has(id)) continue;
    const names = coming.filter(({ repository }) => repository === id).map(({ name }) => name);
    const verification = verificationOf(configuration, id);
    findings.push(...(await unverified(host, settings, id, verification)));
    if (verification.gpgcheck) findings.push(...(await missingKey(host, id, names, verification.gpgkey)));
  }
  return findings;
}

/** Checks the repository that the run will add, even if no package comes from it now: the next `yum update` uses it. */
export async function addedRepository(host: HostReader, settings: Settings): Promise<readonly Finding[]> {
  const text = await unwrittenRepository(host, settings);
  if (text === undefined) return [];
  const id = 'kube-el7-install';
  return unverified(host, settings, id, verificationOf(await readYumConfiguration(host, text), id));
}

function verificationOf(configuration: YumConfiguration, id: string): Verification {
  const options = configuration.get(id);
  const inherited = (name: string): string | undefined =>
    options?.get(name) ?? configuration.get('main')?.get(name);
  return {
    gpgcheck: isYes(inherited('gpgcheck')),
    gpgkey: listIn(options, 'gpgkey'),
    sslverify: isYes(inherited('sslverify') ?? '1'),
    urls: listIn(options, ...LOCATIONS),
  };
}

async function unverified(
  host: HostReader,
  settings: Settings,
  id: string,
  verification: Verification,
): Promise<readonly Finding[]> {
  const why = whyUnverified(id, verification);
  if (why === undefined || (await acceptsUnsigned(host, settings))) return [];
  return [
    fatal(
      `${why}: whoever controls the network can run programs as root here`,
      `${howToVerify(id)} To accept the risk, set YUM_REPOSITORY_UNSIGNED=yes: in the variables file. A command that reads none, such as upgrade, takes that line from ${HOST_VARIABLES}.`,
    ),
  ];
}

/** yum imports gpgkey itself if rpm does not have the key yet. It is unknown which key signs which package. */
async function missingKey(
  host: HostReader,
  id: string,
  names: readonly string[],
  keys: readonly string[],
): Promise<readonly Finding[]> {
  const fix = `Import the key that signs these packages: \`rpm --import FILE\`; or set gpgkey= in the configuration of ${id}.`;
  for (const key of keys) {
    const path = /^file:\/\/(\/.*)$/.exec(key)?.[1];
    if (path === undefined || path.includes('$') || (await host.stat(path)) !== undefined) return [];
  }
  const fault =
    keys.length === 0
      ? 'there is no key to check signatures with'
      : `its key ${withoutPasswords(keys.join(', '))} is not on this host`;
  const what = `repository ${id} has gpgcheck=1, but ${fault}, so yum will reject ${names.join(', ')}`;
  if ((await ask(host, 'rpm', ['-q', 'gpg-pubkey'])).code !== 0) return [fatal(what, fix)];
  return keys.length === 0 ? [] : [warning(`${what} unless rpm has that key already`, fix)];
}
