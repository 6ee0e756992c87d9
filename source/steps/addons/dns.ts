import { difference } from '../../changes/desired';
import { apiAccess } from '../../cluster/access';
import { run, until, type Change } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import { step, type Step } from '../../engine/step';
import { APISERVER_MANIFEST } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import {
  askApi,
  CHANGED_SINCE,
  kubectl,
  KUBECTL_TIMEOUT_MS,
  WHILE_UNANSWERED,
} from '../../kubernetes/api/api';
import {
  hasRoom,
  PATCH_TO_COME,
  readPlacement,
  enoughNodes,
  type Placement,
  imageOf,
  changeCoredns,
  type Deployment,
} from '../../kubernetes/addons/coredns';
import { COREFILE_TO_COME, isMarked, withUpstream } from '../../kubernetes/addons/corefile';
import { DNS_JOB, DNS_JOB_PATH, dnsJobObjects, ROOM_TO_COME } from '../../kubernetes/addons/dns-job';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { COREDNS, COREDNS_MAP } from '../../kubernetes/kubeadm/kubeadm-config';
import { marked } from '../../kubernetes/api/objects';
import { readResolver, upstreamOf, type Resolver } from '../../kubernetes/addons/resolver';
import { toYaml } from '../../formats/yaml';
import { apply, manifestFile } from '../shared/manifest-step';
import { jobState, type JobState } from '../etcd/swap-job';
import { deleteJob } from '../../kubernetes/masters/job';

const ID = 'dns-apart';
/** The time for a node that has just joined, until it has pulled its images and has its network. */
const READY_TIMEOUT_MS = 20 * 60_000;

interface Observed {
  readonly placement: Placement;
  /** Whether there may be a cluster that does not answer at the moment. */
  readonly started: boolean;
  readonly job: {
    readonly file: readonly Change[];
    readonly state: JobState;
  };
}

/**
 * Spreads CoreDNS, which kubeadm leaves on the first master (kubernetes/kubeadm#1931). With one node, the rule would keep
 * a replica Pending: if no other node is expected during this run, a Job waits for one and sets the rule.
 */
export function spreadDns(settings: Settings, master: Master): Step {
  const access = apiAccess(master);
  const masters = allMasters(settings, master);
  return step({
    id: ID,
    title: 'Spread CoreDNS over different hosts',
    probe: async host => {
      const [placement, manifest] = await Promise.all([
        readPlacement(host, access),
        host.stat(APISERVER_MANIFEST),
      ]);
      return {
        placement,
        started: manifest !== undefined,
        job: await jobOf(host, settings, master, placement),
      };
    },
    plan: ({ placement, started, job }) => {
      if (placement.kind === 'left' || placement.kind === 'spread') return [];
      // The Job runs only on masters, which it chooses in the same way.
      if (!settings.facts.severalMasters) return [];
      // The Job is created last, after everything that it needs, and does the rest itself.
      if (job.state === 'active') return [];
      if (placement.kind === 'together' && hasRoom(placement.room)) return [spread(placement.patch)];
      if (placement.kind === 'unknown' && started) return putJob(job);
      const { room, patch } = roomAndPatch(placement);
      // Other masters will join: this run waits for them anyway.
      if (room.replicas + room.spare > expected(placement, masters).size) return putJob(job);
      return [until(enoughNodes(access, room), READY_TIMEOUT_MS), spread(patch)];
    },
  });
}

/** Until the cluster shows its own Deployment, kubeadm's is assumed. */
function roomAndPatch(placement: Placement) {
  return placement.kind === 'together' ? placement : { room: ROOM_TO_COME, patch: PATCH_TO_COME };
}

/** The nodes that can run a replica, or will soon. */
function expected(placement: Placement, masters: readonly Master[]): ReadonlySet<string> {
  const names = masters.map(({ hostname }) => hostname);
  if (placement.kind !== 'together') return new Set(names);
  const { room, refusing } = placement;
  return new Set([...room.usable, ...names.filter(name => !refusing.includes(name))]);
}

function spread(patch: string): Change {
  return run(
    'Schedule the replicas of CoreDNS on different hosts, one by one',
    kubectl(
      ...['patch', 'deployment', 'coredns', '--namespace', 'kube-system'],
      ...['--type', 'strategic', '--patch', patch],
    ),
    60_000,
    { retry: WHILE_UNANSWERED },
  );
}

async function jobOf(host: HostReader, settings: Settings, master: Master, placement: Placement) {
  const { room, patch } = roomAndPatch(placement);
  const objects = dnsJobObjects(settings, master, room, patch).map(marked);
  const [file, state] = await Promise.all([
    difference(host, [manifestFile(ID, toYaml(...objects))]),
    jobState(host, master, DNS_JOB_PATH),
  ]);
  return { file, state };
}

/** A finished Job has no effect any more, for example if kubeadm has created the Deployment again since, so delete it to make way for another one. */
function putJob({ file, state }: Observed['job']): readonly Change[] {
  return [...file, ...(state === 'ended' ? [deleteJob(DNS_JOB)] : []), apply(ID)];
}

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
