import { write } from '../../../engine/change';
import { desiredStep } from '../../../changes/desired';
import { EXCLUDES } from '../../../changes/yum';
import type { HostReader } from '../../../engine/host';
import type { Step } from '../../../engine/step';
import { readText } from '../../../hosts/ask';
import { REPOSITORY_FILE } from '../../../hosts/paths';
import { addressesOf, addressNumber } from '../../../inputs/ipv4';
import { isIn } from '../../../inputs/own-address';
import type { Settings } from '../../../inputs/settings';

/**
 * Configures the site's own repository, if YUM_REPOSITORY is set. Google's repository for Kubernetes up to 1.23 is gone, so the signing key can only be the site's own.
 * yum's metadata expires after a minute instead of six hours, so that a new package in a mirror is found.
 */
export function yumRepository(settings: Settings, url: string): Step {
  return desiredStep({ id: 'yum-repository', title: 'Configure the yum repository' }, async host => [
    write(REPOSITORY_FILE, await repositoryText(host, settings, url), 0o644),
  ]);
}

/** The text of the .repo file that the installation will write; undefined if there is none. */
export async function unwrittenRepository(host: HostReader, settings: Settings): Promise<string | undefined> {
  const { yumRepository: url } = settings;
  if (url === undefined) return undefined;
  const text = await repositoryText(host, settings, url);
  return (await readText(host, REPOSITORY_FILE)) === text ? undefined : text;
}

/** The private networks (RFC 1918). */
const PRIVATE = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'];

/** Whether yum would use the hosts' proxy for a server of the site itself: yum has no exceptions like NO_PROXY. */
async function isBehindProxy(host: HostReader, url: string): Promise<boolean> {
  const proxy = (await readYumConfiguration(host)).get('main')?.get('proxy') ?? '';
  const { hostname } = new URL(url);
  if (hostname === '' || proxy === '' || proxy === '_none_') return false;
  const addresses = addressNumber(hostname) === undefined ? await addressesOf(host, hostname) : [hostname];
  return addresses.length > 0 && addresses.every(address => PRIVATE.some(network => isIn(address, network)));
}

async function repositoryText(host: HostReader, { yumGpgKey }: Settings, url: string): Promise<string> {
  return [
    '# Written by kube-el7-install from YUM_REPOSITORY.',
    '[kube-el7-install]',
    'name=Packages for Kubernetes nodes',
    `baseurl=${url}`,
    'enabled=1',
    ...(yumGpgKey === undefined
      ? [
          '# The signatures of these packages are not checked: YUM_REPOSITORY_GPGKEY names no key.',
          'gpgcheck=0',
        ]
      : ['gpgcheck=1', `gpgkey=${yumGpgKey}`]),
    'repo_gpgcheck=0',
    '# So that yum update leaves them as they are. To install them by hand, use --disableexcludes=all.',
    EXCLUDES,
    'metadata_expire=60',
    ...((await isBehindProxy(host, url)) ? ['proxy=_none_'] : []),
    '',
  ].join('\n');
}

/** The options of a section, by name. */
type Options = ReadonlyMap<string, string>;

const MAIN = '/etc/yum.conf';
const DIRECTORIES = ['/etc/yum.repos.d', '/etc/yum/repos.d'];

/** yum's configuration, parsed like yum 3 does: sections by name, including [main]. `more` is the text of a .repo file that is not written yet. */
export async function readYumConfiguration(
  host: HostReader,
  more = '',
): Promise<ReadonlyMap<string, Options>> {
  const sections = new Map<string, Map<string, string>>();
  addSections(sections, await readText(host, MAIN));
  for (const directory of DIRECTORIES) {
    for (const name of (await host.list(directory)) ?? []) {
      if (name.endsWith('.repo')) addSections(sections, await readText(host, `${directory}/${name}`));
    }
  }
  addSections(sections, more);
  return sections;
}

/** Options are "name = value" or "name: value", in any case; a line that starts with a blank continues the previous value (yum: iniparse, ini.py). */
function addSections(sections: Map<string, Map<string, string>>, text: string): void {
  let options: Map<string, string> | undefined;
  let last: string | undefined;
  for (const line of text.split(/\r?\n/)) {
    const [, section] = /^\[([^\]]+)\]/.exec(line) ?? [];
    const [, name, value = ''] = /^([^\s#;:=[][^:=]*?)\s*[:=]\s*(.*)$/.exec(line) ?? [];
    if (section !== undefined) {
      options = new Map(sections.get(section));
      sections.set(section, options);
      last = undefined;
    } else if (name !== undefined) {
      last = name.toLowerCase();
      options?.set(last, value.replace(/\s;.*$/, '').trim());
    } else if (/^\s+\S/.test(line) && last !== undefined) {
      options?.set(last, `${options.get(last) ?? ''}\n${line.trim()}`.trim());
    }
  }
}

/** The values that yum treats as true. */
export function isYes(value: string | undefined): boolean {
  return /^(1|yes|true|on)$/i.test(value ?? '');
}
