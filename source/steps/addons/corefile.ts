import { apiAccess } from '../../cluster/access';
import { run, type Change } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import { step, type Step } from '../../engine/step';
import { toYaml } from '../../formats/yaml';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { imageOf, changeCoredns, type Deployment } from '../../kubernetes/addons/coredns';
import { COREFILE_TO_COME, isMarked, withUpstream } from '../../kubernetes/addons/corefile';
import { readResolver, upstreamOf, type Resolver } from '../../kubernetes/addons/resolver';
import {
  askApi,
  CHANGED_SINCE,
  kubectl,
  KUBECTL_TIMEOUT_MS,
  WHILE_UNANSWERED,
} from '../../kubernetes/api/api';
import { COREDNS, COREDNS_MAP } from '../../kubernetes/kubeadm/kubeadm-config';

export interface CorefileMap {
  readonly data: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

/** kubeadm 1.21.0 and 1.21.1 add this to any repository (kubernetes#102502). */
const OTHER_NAME = '/coredns/coredns:';

interface ObservedCorefile {
  /** Whether kubeadm has given CoreDNS an image with another name than that in the site's registry. */
  readonly misnamed: boolean;
  /** The ConfigMap of CoreDNS; undefined before there is a cluster, 'absent' if the cluster has another DNS. */
  readonly found: CorefileMap | 'absent' | undefined;
  readonly resolver: Resolver;
}

/** Configures the servers to which CoreDNS forwards, or that there are none, if it would exit with the host's own configuration. */
export function corefile(settings: Settings, master: Master): Step {
  const wanted = settings.images.coredns;
  return step({
    id: 'corefile',
    title: 'Configure the upstream DNS servers of CoreDNS',
    probe: async host => {
      const deployment = await askApi(host, apiAccess(master), COREDNS);
      const image = deployment.kind === 'found' ? imageOf(deployment.body as Deployment) : undefined;
      return {
        misnamed: image !== wanted && image === wanted.replace('/coredns:', OTHER_NAME),
        found: await readCorefile(host, master),
        resolver: await readResolver(host, settings.clusterDns),
      };
    },
    plan: observed => [
      ...(observed.misnamed
        ? [changeCoredns(`Make CoreDNS use ${wanted}`, 'set image', `coredns=${wanted}`)]
        : []),
      ...plan(observed),
    ],
  });
}

function plan({ found, resolver }: ObservedCorefile): readonly Change[] {
  if (found === 'absent') return [];
  const text = found?.data['Corefile'] ?? COREFILE_TO_COME;
  // Never back to /etc/resolv.conf: running pods and other nodes may still have the earlier one, with which CoreDNS exits.
  const upstream = isMarked(text) ? resolver.usable : upstreamOf(resolver);
  if (upstream === undefined) return [];
  const wanted = withUpstream(text, upstream);
  if (wanted === text) return [];
  const title =
    upstream.length > 0
      ? `Make CoreDNS forward names outside of the cluster to ${upstream.join(', ')}`
      : "Make CoreDNS resolve only the cluster's names: this host has no DNS server that pods can use";
  return [replaceCorefile(title, found, wanted)];
}

/** Through standard input: an operator's Corefile may contain keys, for example those of the plugin route53. */
export function replaceCorefile(title: string, found: CorefileMap | undefined, wanted: string): Change {
  const input = new Secret(toYaml({ ...found, data: { ...found?.data, Corefile: wanted } }));
  const command = { ...kubectl('replace', '--filename', '-'), input };
  return run(title, command, KUBECTL_TIMEOUT_MS, { retry: WHILE_UNANSWERED, already: CHANGED_SINCE });
}

/** The ConfigMap of CoreDNS. */
export async function readCorefile(host: HostReader, master: Master): Promise<ObservedCorefile['found']> {
  const answer = await askApi(host, apiAccess(master), COREDNS_MAP);
  if (answer.kind !== 'found') return answer.kind === 'silent' ? undefined : 'absent';
  const { data, ...rest } = answer.body as Partial<CorefileMap>;
  return { apiVersion: 'v1', kind: 'ConfigMap', ...rest, data: data ?? {} };
}
