// Releases up to 0.2.0 wrote no record of the site's settings. Their traces on a host give one.
import { parseJournal } from '../../engine/event';
import type { HostReader } from '../../engine/host';
import { CURRENT_JOURNAL } from '../../engine/journal';
import { readText } from '../../hosts/ask';
import { KUBELET_ADDRESS_DROP_IN, STATE } from '../../hosts/paths';
import type { SiteVariables, VariableName } from '../../inputs/variables';
import { readYumConfiguration } from '../../packages/yum-configuration';

/** A journal shows these as they were given. */
const JOURNALED: readonly VariableName[] = [
  ...([
    'DOCKER_REGISTRY',
    'DOCKER_REGISTRY_PLAIN_HTTP',
    'DOCKER_REGISTRY_CA',
    'DOCKER_REGISTRY_USER',
  ] as const),
  ...(['DOCKER_REGISTRY_PASSWORD_FILE', 'PACKAGE_SOURCES', 'HELM_REPO', 'CERTIFICATE_RENEWAL'] as const),
];

export async function migratedSite(host: HostReader): Promise<SiteVariables> {
  const [journaled, yum, unit] = await Promise.all([
    inJournal(host),
    readYumConfiguration(host),
    readText(host, KUBELET_ADDRESS_DROP_IN),
  ]);
  const repository = yum.get('kube-el7-install');
  return {
    ...journaled,
    YUM_REPOSITORY: repository?.get('baseurl'),
    YUM_REPOSITORY_GPGKEY: repository?.get('gpgkey'),
    // The first argument of kubelet-address.sh.
    NODE_SUBNET: /^ExecStartPre=.* "([\d./]+)" /m.exec(unit)?.[1],
  };
}

/** From the most recent run that set up this host. One that was prepared over ssh has none. */
async function inJournal(host: HostReader): Promise<SiteVariables> {
  // The names of earlier journals begin with their time, and "-" sorts before ".".
  const earlier = ((await host.list(STATE)) ?? []).filter(name => /^journal-.+\.jsonl$/.test(name));
  for (const name of [CURRENT_JOURNAL, ...earlier.sort().reverse()]) {
    const { events } = parseJournal(await readText(host, `${STATE}/${name}`));
    const start = events.find(event => event.type === 'run-started');
    const succeeded = events.some(event => event.type === 'run-finished' && event.outcome === 'succeeded');
    if (start === undefined || !succeeded || !['install', 'prepare'].includes(start.command)) continue;
    return Object.fromEntries(
      JOURNALED.map(one => [one, start.values.find(shown => shown.name === one)?.value]),
    );
  }
  return {};
}
