import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { readText } from '../../hosts/ask';
import { APISERVER_MANIFEST } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import { askApi, items, type ApiAccess, type Pod } from '../../kubernetes/api/api';
import { FLANNEL_NAMESPACES } from '../../kubernetes/addons/flannel';
import { apiAccess } from '../access';
import { admitHint, isRefusal, tryAdmission, type Refusal } from './admission';
import { kubeletErrors } from './evidence';
import { readRecord } from '../record/record';
import { allFlagsIn } from '../../formats/static-pod';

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

const OURS = /^(?:kube-(?:proxy$|flannel-ds$|el7-install-)|(?:coredns|tiller-deploy)-[a-z0-9]+$)/;

/** The workloads that still want pods, and that have got no pod since their controller's last refused request. None without an answer. */
export async function refusedPods(host: HostReader, access: ApiAccess): Promise<readonly Refusal[]> {
  const list = async (path: string) => items(await askApi(host, access, path)) ?? [];
  const lists = await Promise.all(
    FLANNEL_NAMESPACES.map(name =>
      list(`/api/v1/namespaces/${name}/events?fieldSelector=reason%3DFailedCreate`),
    ),
  );
  const events = (lists.flat() as readonly Event[])
    .filter(({ involvedObject, message = '' }) => OURS.test(involvedObject.name) && isRefusal(message))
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
      return wants && !admitted ? [{ pods: `the pods of the ${kind} ${namespace}/${name}`, reason }] : [];
    }),
  );
  return found.flat();
}

/** Whether this host's apiserver has PodSecurityPolicy, or a file that may set a default Pod Security level. */
async function hasPolicy(host: HostReader): Promise<boolean> {
  return allFlagsIn(await readText(host, APISERVER_MANIFEST)).some(
    ({ name, value }) => name === 'admission-control-config-file' || value.includes('PodSecurityPolicy'),
  );
}

/** Also this host's mirror pods, by which a run sees that a static pod has restarted. Without a dry run, only the kubelet's log has their refusals. */
async function allRefusals(host: HostReader, own: Settings['own']): Promise<readonly Refusal[]> {
  const record = await readRecord(host);
  const master = own ?? record?.here;
  if (master === undefined) return [];
  const [refused, tried] = await Promise.all([
    refusedPods(host, apiAccess(master)),
    record && tryAdmission(host, record),
  ]);
  if (tried !== undefined) return [...refused, ...tried];
  const mirrors = (await kubeletErrors(host, /creating a mirror pod/)).filter(isRefusal);
  return [...refused, ...mirrors.map(reason => ({ pods: `the mirror pods of ${master.hostname}`, reason }))];
}

const refuses = ({ pods }: Refusal): string => `The cluster refuses to create ${pods}.`;

/**
 * Lines for a wait that is still running, if the cluster refuses pods. The wait continues, because it may not need these pods.
 * `existed`: the cluster was there before this run. A new one has no quotas or webhooks yet, and no CPU time for dry runs.
 */
export async function policyRefusal(
  host: HostReader,
  { own }: Pick<Settings, 'own'>,
  { existed }: { readonly existed: boolean },
): Promise<readonly string[]> {
  const mayRefuse = existed || (await hasPolicy(host));
  const [first] = mayRefuse ? await allRefusals(host, own) : [];
  return first === undefined ? [] : [refuses(first), first.reason, admitHint(first.reason)];
}

/** Adds refused pods to a wait that has timed out: the wait itself sees only that there is no pod. */
export async function withRefusals(
  host: HostReader,
  { own }: Pick<Settings, 'own'>,
  failure: FailureReport,
): Promise<FailureReport> {
  const refusals = await allRefusals(host, own);
  const [first] = refusals;
  if (first === undefined) return failure;
  return {
    ...failure,
    message: `${failure.message} ${refuses(first)}`,
    hint: `${admitHint(first.reason)} ${failure.hint ?? 'Then try again.'}`,
    seen: [...(failure.seen ?? []), ...new Set(refusals.map(({ reason }) => reason))],
  };
}
