import type { FailureReport } from '../engine/failure';
import type { HostReader } from '../engine/host';
import type { Settings } from '../inputs/settings';
import { askApi, items, type ApiAccess, type Pod } from '../kubernetes/api';
import { FLANNEL_NAMESPACES } from '../kubernetes/flannel';
import { apiAccess } from './access';
import { readRecord } from './record';

/** A workload of the cluster's own whose pods the apiserver does not admit. */
export interface Refusal {
  /** "the DaemonSet kube-proxy" */
  readonly workload: string;
  /** The apiserver's answer to the controller. */
  readonly reason: string;
}

interface Event {
  readonly involvedObject: {
    readonly kind: string;
    readonly namespace: string;
    readonly name: string;
    readonly uid: string;
  };
  readonly message?: string;
  readonly lastTimestamp?: string | null;
}

interface Workload {
  readonly metadata: { readonly uid: string };
  /** Only a ReplicaSet has these. An old DaemonSet controller does not update its status while pods are refused. */
  readonly spec?: { readonly replicas?: number };
  readonly status?: { readonly replicas?: number };
}

/** Other requests fail only for a moment. */
const REFUSED = /is forbidden|webhook/;
const OURS = /^(?:kube-(?:proxy$|flannel-ds$|el7-install-)|(?:coredns|tiller-deploy)-[a-z0-9]+$)/;

/** What to do about a refusal. */
export const ADMIT =
  'Change the webhook, quota or policy so that it admits these pods. They need the host network, host paths and root.';

/** The workloads that still want pods, and that have got no pod since their controller's last refused request. None without an answer. */
export async function refusedPods(host: HostReader, access: ApiAccess): Promise<readonly Refusal[]> {
  const list = async (path: string) => items(await askApi(host, access, path)) ?? [];
  const lists = await Promise.all(
    FLANNEL_NAMESPACES.map(name =>
      list(`/api/v1/namespaces/${name}/events?fieldSelector=reason%3DFailedCreate`),
    ),
  );
  const events = (lists.flat() as readonly Event[])
    .filter(({ involvedObject, message = '' }) => OURS.test(involvedObject.name) && REFUSED.test(message))
    .sort((one, other) => (one.lastTimestamp ?? '').localeCompare(other.lastTimestamp ?? ''));
  const latest = new Map(events.map(event => [event.involvedObject.uid, event]));
  const found = await Promise.all(
    [...latest.values()].map(async ({ involvedObject, message = '', lastTimestamp }) => {
      const { kind, namespace, name, uid } = involvedObject;
      const path = `/apis/${kind === 'Job' ? 'batch' : 'apps'}/v1/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`;
      const [now, pods] = await Promise.all([
        askApi(host, access, path),
        list(`/api/v1/namespaces/${namespace}/pods`),
      ]);
      if (now.kind !== 'found') return [];
      const { metadata, spec, status } = now.body as Workload;
      const wants = metadata.uid === uid && (status?.replicas ?? 0) < (spec?.replicas ?? Infinity);
      const admitted = (pods as readonly Pod[]).some(
        ({ metadata: { ownerReferences, creationTimestamp = '' } }) =>
          ownerReferences?.some(one => one.name === name) === true &&
          creationTimestamp >= (lastTimestamp ?? ''),
      );
      const reason = message.replace(/^(?:\(combined from similar events\): )?Error creating: /, '');
      return wants && !admitted ? [{ workload: `the ${kind} ${namespace}/${name}`, reason }] : [];
    }),
  );
  return found.flat();
}

/** Adds refused pods to a wait that has timed out: the wait itself sees only that there is no pod. */
export async function withRefusals(
  host: HostReader,
  { own }: Pick<Settings, 'own'>,
  failure: FailureReport,
): Promise<FailureReport> {
  const master = own ?? (await readRecord(host))?.here;
  const refusals = master === undefined ? [] : await refusedPods(host, apiAccess(master));
  const [first] = refusals;
  if (first === undefined) return failure;
  return {
    ...failure,
    message: `${failure.message} The cluster refuses to create the pods of ${first.workload}.`,
    hint: `${ADMIT} ${failure.hint ?? 'Then try again.'}`,
    seen: [...(failure.seen ?? []), ...new Set(refusals.map(({ reason }) => reason))],
  };
}
