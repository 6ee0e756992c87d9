import { fatal, warning, type Finding } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask } from '../hosts/ask';
import { isYes, readYumConfiguration, withoutPasswords } from '../packages/yum-configuration';
import type { Settings } from '../inputs/settings';
import type { Resolved } from '../packages/transaction';

/** Checks how packages are verified: by a signature, or by TLS. Without both there is a warning, as for images over plain HTTP. */
export async function signatures(
  host: HostReader,
  settings: Settings,
  packages: readonly Resolved[],
  repositoryText: string | undefined,
): Promise<readonly Finding[]> {
  const coming = packages.filter(({ does }) => does !== 'remove' && does !== 'skip');
  const configuration = await readYumConfiguration(host, repositoryText);
  const main = configuration.get('main');
  const findings: Finding[] = [];
  for (const id of new Set(coming.map(({ repository }) => repository))) {
    const options = configuration.get(id);
    if (options === undefined) continue;
    const names = coming.filter(({ repository }) => repository === id).map(({ name }) => name);
    if (isYes(options.get('gpgcheck') ?? main?.get('gpgcheck'))) {
      findings.push(
        ...(await keyFindings(host, settings, { id, names, gpgkey: options.get('gpgkey') ?? '' })),
      );
      continue;
    }
    // Without it, anybody can answer for the server.
    const verifies = isYes(options.get('sslverify') ?? main?.get('sslverify') ?? '1');
    const url = ['baseurl', 'mirrorlist', 'metalink']
      .flatMap(option => (options.get(option) ?? '').split(/[\s,]+/))
      .find(one => /^(http|ftp):/i.test(one) || (!verifies && /^https:/i.test(one)));
    if (url === undefined || settings.yumUnsigned === true) continue;
    findings.push(
      warning(
        `yum downloads ${names.join(', ')} ${url.startsWith('https') ? 'without verifying the server' : 'unencrypted'} from ${withoutPasswords(url)}, and does not check signatures (gpgcheck=0 for ${id}): whoever controls the network can replace packages`,
        id === 'kube-el7-install'
          ? 'Set YUM_REPOSITORY_GPGKEY to the key that signs them, or YUM_REPOSITORY to an https URL. If this is intended, set YUM_REPOSITORY_UNSIGNED=yes.'
          : `Set gpgcheck=1 and gpgkey= in the configuration of ${id}. If this is intended, set YUM_REPOSITORY_UNSIGNED=yes.`,
      ),
    );
  }
  return findings;
}

/** yum imports gpgkey itself if rpm does not have the key yet. It is unknown which key signs which package. */
async function keyFindings(
  host: HostReader,
  { yumUnsigned }: Settings,
  { id, names, gpgkey }: { readonly id: string; readonly names: readonly string[]; readonly gpgkey: string },
): Promise<readonly Finding[]> {
  const keys = gpgkey.split(/[\s,]+/).filter(key => key !== '');
  const fix = `Import the key that signs these packages: \`rpm --import FILE\`; or set gpgkey= in the configuration of ${id}.`;
  const open = keys.find(key => /^(http|ftp):/i.test(key));
  if (open !== undefined && yumUnsigned !== true) {
    return [
      warning(
        `yum downloads the key of ${id} unencrypted from ${withoutPasswords(open)}: whoever controls the network can replace it, and then ${names.join(', ')}`,
        'Copy the key to the host and name it with file://, or use an https URL.',
      ),
    ];
  }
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
