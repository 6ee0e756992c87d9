import { apiAccess, etcdRequest } from '../../cluster/access';
import type { ClusterRecord } from '../../cluster/record/record';
import { okBody, type HostReader } from '../../engine/host';
import { askApi, items, type ApiAnswer, type Node, type Pod } from '../../kubernetes/api/api';
import { NODES } from '../../kubernetes/api/names';

/** The data that several examinations need. It is requested once, and awaited only by those that use it. */
export interface Cluster {
  readonly now: Date;
  readonly record: ClusterRecord;
  /** Undefined if the apiserver on this host does not answer. */
  readonly nodes: Promise<readonly Node[] | undefined>;
  readonly pods: Promise<readonly Pod[] | undefined>;
  /** Why the apiserver does not answer. */
  readonly silence: Promise<string | undefined>;
  /** The /metrics page of each etcd member that answers, by hostname. */
  readonly metrics: Promise<ReadonlyMap<string, string>>;
}

export function askCluster(host: HostReader, record: ClusterRecord, now: Date): Cluster {
  const access = apiAccess(record.here);
  const nodes = askApi(host, access, NODES);
  const namespaces = new Set(['kube-system', record.settings.facts.flannel.namespace]);
  const pods = Promise.all(
    [...namespaces].map(async name => items(await askApi(host, access, `/api/v1/namespaces/${name}/pods`))),
  );
  return {
    now,
    record,
    nodes: nodes.then(answer => items(answer) as readonly Node[] | undefined),
    pods: pods.then(lists => (lists.includes(undefined) ? undefined : (lists.flat() as readonly Pod[]))),
    // The list of a large cluster may take too long, although the apiserver answers.
    silence: askApi(host, access, `/api/v1/nodes/${record.here.hostname}`).then(silenceOf),
    metrics: etcdMetrics(host, record),
  };
}

function silenceOf(answer: ApiAnswer): string | undefined {
  return answer.kind === 'silent' ? answer.reason : undefined;
}

/** The current /metrics page of each member that answers, by hostname. */
export async function etcdMetrics(
  host: HostReader,
  { masters }: ClusterRecord,
): Promise<ReadonlyMap<string, string>> {
  const answers = await Promise.all(
    masters.map(async master => {
      const body = okBody(await host.request(etcdRequest(master, '/metrics')));
      return body === undefined ? [] : [[master.hostname, body] as const];
    }),
  );
  return new Map(answers.flat());
}
