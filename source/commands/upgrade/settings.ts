import type { Cluster } from '../../cluster/cluster';
import { withAddonImages } from '../../cluster/record/addon-images';
import { recordOf } from '../../cluster/record/record';
import type { Node } from '../../hosts/node';
import { packageSourcesOn } from '../../packages/sources';
import { onlyBundleOn } from '../../packages/yum';
import { runningVersions } from '../../cluster/record/control-plane-version';
import type { HostReader } from '../../engine/host';
import { listed } from '../../engine/format';
import type { Loaded } from '../../inputs/load';
import type { NodeObject } from '../../kubernetes/api/api';
import { kubeletVersionOf, internalAddress, ofMasters } from '../../kubernetes/masters/node';
import { runtimeOf } from '../../runtime';
import { targetFault, targetFor } from '../../versions/skew';
import type { VersionFacts } from '../../versions/facts';
import { compareVersions, factsFor } from '../../versions/table';
import type { UpgradeRequest } from './request';
import { isSetAside } from './steps/drain';
import { versionsAtSite } from '../../preflight/offer';
import { apiHost, nodesOf } from '../../steps/upgrade/api';
import { upgradedRunning } from '../../steps/upgrade/images';
import { acceptsUnsigned } from '../../steps/node/site-record';
import { registryOf } from '../../steps/node/registry-login';

/** The cluster's recorded settings at the target version, with the workers to upgrade. */
export async function upgradedSettings(
  host: HostReader,
  { version: given, external, maxUnavailable }: UpgradeRequest,
): Promise<Loaded> {
  const record = await recordOf(host);
  const onlyBundle = await onlyBundleOn(host);
  const sources = {
    packageSources: await packageSourcesOn(host, external),
    ...((await acceptsUnsigned(host, {})) && { yumUnsigned: true }),
  };
  const [found, nodes, offered] = await Promise.all([
    runningVersions(host, record.masters),
    nodesOf(host, record),
    versionsAtSite(host, { ...record.settings, ...sources }, { fresh: true }),
  ]);
  const { kubeVersion, others } = record.settings;
  const [oldest = kubeVersion, ...newer] = found.map(({ version }) => version).sort(compareVersions);
  const running = [oldest, ...newer] as const;
  const kubelets = nodes.map(kubeletVersionOf).filter(version => version !== '');
  const target = given?.replace(/^v/, '') ?? targetFor(running, offered, onlyBundle.length > 0);
  const fault = targetFault(target, running, kubelets, offered);
  if (fault !== undefined) {
    return { problems: [{ field: 'version', value: target.slice(0, 60), where: 'command line', ...fault }] };
  }
  const api = await apiHost(host);
  const recorded = await withAddonImages(api, record);
  const settings = await upgradedRunning(api, recorded, target, startedWith(record, nodes));
  const left = nodes.filter(({ status }) => status.nodeInfo?.containerRuntimeVersion?.startsWith('docker:'));
  if (!settings.facts.dockershim && (left.length > 0 || settings.runtime === 'docker')) {
    const names = left.length > 0 ? listed(left.map(({ metadata }) => metadata.name)) : record.here.hostname;
    const wrong = `needs containerd on all nodes, but docker is used by ${names}`;
    const right =
      'a version up to 1.23; or first `kube-el7-install runtime migrate --ssh --all` here, or `kube-el7-install runtime migrate` on each of them';
    return { problems: [{ field: 'version', value: target, where: 'command line', wrong, right }] };
  }
  const masters = [record.here, ...others].map(({ hostname }) => hostname);
  return {
    settings: {
      ...settings,
      ...sources,
      registry: await registryOf(host, settings.registry, runtimeOf(settings)),
      workers: nodes.flatMap((node): readonly Node[] => {
        const { name: hostname } = node.metadata;
        const address = internalAddress(node, '');
        return masters.includes(hostname) || address === undefined || isSetAside(node)
          ? []
          : [{ hostname, address }];
      }),
      values: [
        ...settings.values.filter(({ name }) => name !== 'KUBE_VERSION'),
        {
          name: 'KUBE_VERSION',
          value: target,
          source:
            given !== undefined
              ? 'command line'
              : onlyBundle.length > 0
                ? 'the bundle'
                : 'the newest patch release on offer',
        },
        ...(maxUnavailable === undefined
          ? []
          : [{ name: '--max-unavailable', value: maxUnavailable, source: 'flag' }]),
      ],
    },
  };
}

/**
 * The facts of the oldest kubelet on a master, if that is older than the record. An upgrade records its version on the other masters
 * before it upgrades etcd and flannel, and leaves etcd out while a master is lost. The kubelets come after all of that.
 */
export function startedWith(
  { masters, settings }: Cluster,
  nodes: readonly NodeObject[],
): VersionFacts | undefined {
  const [oldest] = ofMasters(nodes, masters)
    .map(kubeletVersionOf)
    .filter(version => version !== '' && compareVersions(version, settings.kubeVersion) < 0)
    .sort(compareVersions);
  return oldest === undefined ? undefined : factsFor(oldest);
}
