// The settings that prepare a host, as a master has them. The cluster's record lacks the site's registry and repositories.
import { withAddonImages } from '../../cluster/record/addon-images';
import type { ClusterRecord } from '../../cluster/record/record';
import { parseJournal } from '../../engine/event';
import type { HostReader } from '../../engine/host';
import { CURRENT_JOURNAL } from '../../engine/journal';
import { readText } from '../../hosts/ask';
import { dropInsOf, STATE } from '../../hosts/paths';
import { registryHost } from '../../inputs/images';
import type { Registry, Settings } from '../../inputs/settings';
import type { VariableName } from '../../inputs/variables';
import { packageSourcesOn } from '../../packages/sources';
import { readYumConfiguration } from '../../packages/yum-configuration';
import { runtimeOf } from '../../runtime';
import { registryOf } from './registry-login';

/** The value that a variable had in the most recent run that set up this host, if its journal is still there. */
export type Given = (name: VariableName) => string | undefined;

export async function givenOn(host: HostReader): Promise<Given> {
  // The names of earlier journals begin with their time, and "-" sorts before ".".
  const earlier = ((await host.list(STATE)) ?? []).filter(name => /^journal-.+\.jsonl$/.test(name));
  for (const name of [CURRENT_JOURNAL, ...earlier.sort().reverse()]) {
    const { events } = parseJournal(await readText(host, `${STATE}/${name}`));
    const start = events.find(event => event.type === 'run-started');
    const succeeded = events.some(event => event.type === 'run-finished' && event.outcome === 'succeeded');
    if (start === undefined || !succeeded || !['install', 'prepare'].includes(start.command)) continue;
    return variable => start.values.find(one => one.name === variable)?.value;
  }
  return () => undefined;
}

/** The cluster's settings, with this master's access to images and packages. */
export async function siteOf(host: HostReader, record: ClusterRecord, given: Given): Promise<Settings> {
  const { settings } = await withAddonImages(host, record);
  const repository = (await readYumConfiguration(host)).get('kube-el7-install');
  const [yumRepository, yumGpgKey] = [repository?.get('baseurl'), repository?.get('gpgkey')];
  const subnet = await nodeSubnet(host);
  return {
    ...settings,
    registry: await registryOn(host, settings, given),
    // A host that had all packages has no file of a public source.
    packageSources: await packageSourcesOn(host, given('PACKAGE_SOURCES') === 'public'),
    ...(yumRepository !== undefined && { yumRepository }),
    ...(yumGpgKey !== undefined && { yumGpgKey }),
    ...(yumGpgKey === undefined && given('YUM_REPOSITORY_UNSIGNED') === 'yes' && { yumUnsigned: true }),
    ...(subnet !== undefined && { nodeSubnet: subnet }),
  };
}

/** The same, for the steps that prepare other hosts over ssh. */
export async function siteForOthers(host: HostReader, record: ClusterRecord): Promise<Settings> {
  const given = await givenOn(host);
  const site = await siteOf(host, record, given);
  const { caFile } = site.registry;
  if (caFile === undefined || caFile === given('DOCKER_REGISTRY_CA')) return site;
  // Steps there read the CA's path from this host, so it must differ from that of the runtime's copy, which they write.
  return { ...site, registry: { ...site.registry, caFile: `/proc/self/root${caFile}` } };
}

/** The container runtime has the CA and the login; only a journal has the path that the CA came from. */
async function registryOn(host: HostReader, settings: Settings, given: Given): Promise<Registry> {
  const address = given('DOCKER_REGISTRY') ?? settings.registry.address;
  const runtime = runtimeOf(settings);
  const [found, { files }] = await Promise.all([
    registryOf(host, { address, plainHttp: false }, runtime),
    runtime.images.certificates(host, registryHost({ address })),
  ]);
  const named = given('DOCKER_REGISTRY_CA');
  const caFile = named !== undefined && (await host.stat(named)) !== undefined ? named : files[0];
  if (caFile !== undefined) return { ...found, plainHttp: false, caFile };
  const plain = given('DOCKER_REGISTRY_PLAIN_HTTP');
  return { ...found, plainHttp: plain === undefined ? found.plainHttp : plain === 'yes' };
}

/** The first argument of kubelet-address.sh, in the kubelet's unit. */
async function nodeSubnet(host: HostReader): Promise<string | undefined> {
  const unit = await readText(host, `${dropInsOf('kubelet.service')}/10-kube-el7-install-address.conf`);
  return /^ExecStartPre=.* "([\d./]+)" /m.exec(unit)?.[1];
}
