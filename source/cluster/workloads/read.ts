import type { HostReader } from '../../engine/host';
import {
  askApi,
  askList,
  LONG_LIST,
  type ApiAccess,
  type NodeObject,
  type Pod,
} from '../../kubernetes/api/api';
import { NODES } from '../../kubernetes/api/names';
import { podsPath } from '../../kubernetes/masters/node';
import type { Volume } from './classify';

/** What the site runs and stores on a node. */
export interface Workloads {
  readonly hostname: string;
  /** Undefined if the cluster has no such node. */
  readonly node: NodeObject | undefined;
  readonly pods: readonly Pod[];
  readonly volumes: readonly Volume[];
  /** What the API did not tell, and why. */
  readonly unanswered: readonly { readonly subject: string; readonly cause: string }[];
}

const VOLUMES = '/api/v1/persistentvolumes';

/**
 * `volumes: 'all'` also finds those that no pod uses now, but needs an administrator.
 * With its own identity, a node may read only the claims and volumes of its pods (the Node authorizer).
 */
export async function readWorkloads(
  host: HostReader,
  access: ApiAccess,
  hostname: string,
  { volumes: which }: { readonly volumes: 'all' | 'claimed' },
): Promise<Workloads> {
  const found = await askApi(host, access, `${NODES}/${hostname}`);
  const none = { hostname, node: undefined, pods: [], volumes: [], unanswered: [] };
  if (found.kind === 'absent') return none;
  if (found.kind === 'silent')
    return { ...none, unanswered: [{ subject: `the pods and volumes of ${hostname}`, cause: found.reason }] };
  const pods = await askList<Pod>(host, access, podsPath(hostname, { cached: true }), LONG_LIST);
  const volumes = await (which === 'all'
    ? askList<Volume>(host, access, VOLUMES, LONG_LIST)
    : claimedVolumes(host, access, pods.items));
  return {
    hostname,
    node: found.body as NodeObject,
    pods: pods.items,
    volumes: volumes.items,
    unanswered: Object.entries({ pods, PersistentVolumes: volumes }).flatMap(([what, { cause }]) =>
      cause === undefined ? [] : { subject: `the ${what} of ${hostname}`, cause },
    ),
  };
}

async function claimedVolumes(host: HostReader, access: ApiAccess, pods: readonly Pod[]) {
  const claims = pods.flatMap(({ metadata: { namespace = '' }, spec }) =>
    (spec?.volumes ?? []).flatMap(({ persistentVolumeClaim: claim }) =>
      claim
        ? `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${encodeURIComponent(claim.claimName)}`
        : [],
    ),
  );
  const items: Volume[] = [];
  for (const path of new Set(claims)) {
    const claim = await askApi(host, access, path);
    if (claim.kind === 'silent') return { items, cause: claim.reason };
    const name =
      claim.kind === 'found' && (claim.body as { spec?: { volumeName?: string } }).spec?.volumeName;
    if (!name) continue;
    const volume = await askApi(host, access, `${VOLUMES}/${encodeURIComponent(name)}`);
    if (volume.kind === 'silent') return { items, cause: volume.reason };
    if (volume.kind === 'found') items.push(volume.body as Volume);
  }
  return { items, cause: undefined };
}
