import { check, fatal, ok } from '../engine/check';
import { readText } from '../hosts/ask';

/** The IDs in os-release of EL7 and its clones. Some are only like fedora, as RHEL itself is. */
const EL = [
  'rhel',
  'centos',
  'ol',
  'scientific',
  'eurolinux',
  'springdale',
  'cloudlinux',
  'virtuozzo',
  'fedora',
];
/** Systems that also identify as EL, but have other version numbers: Amazon Linux and RED OS. */
const OTHERS = ['amzn', 'redos'];

/** Requires EL7 or a clone, because of its package names, docker's unit and its SELinux policy. */
export const system = check('system', 'Operating system', async host => {
  const release = parse(await readText(host, '/etc/os-release'));
  const banner = (await readText(host, '/etc/redhat-release')).trim();
  const name = release['PRETTY_NAME'] ?? (banner === '' ? 'an unknown system' : banner);
  const family = [release['ID'] ?? '', ...(release['ID_LIKE'] ?? '').split(' ')];
  const isEl = release['ID'] === undefined ? banner !== '' : family.some(id => EL.includes(id));
  const version = release['VERSION_ID'] ?? (/release (\d[\d.]*)/.exec(banner) ?? [])[1] ?? '';
  // ostree-prepare-root creates this file at boot.
  if ((await host.stat('/run/ostree-booted')) !== undefined) {
    return fatal(
      `this host runs ${name} from a read-only image (OSTree), in which yum cannot install packages`,
      'Install on an EL7 host with packages, not on an Atomic Host.',
    );
  }
  if (isEl && /^V?7(?!\d)/.test(version) && !OTHERS.includes(release['ID'] ?? '')) return ok(name);
  return fatal(
    `this host runs ${name} (${release['ID'] ?? 'unnamed'} ${version}); the installer supports EL7 (RHEL 7, CentOS 7, Oracle Linux 7, Scientific Linux 7)`,
    'Install on an EL7 host.',
  );
});

function parse(text: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    [...text.matchAll(/^([A-Z_]+)=(["']?)(.*)\2$/gm)].map(([, name = '', , value = '']) => [name, value]),
  );
}
