import { apiAccess } from '../../cluster/access';
import { kindOf } from '../../cluster/cluster';
import { aliveReport, answersPing, etcdAnswers } from '../../cluster/machine';
import { newestOf, runningVersions } from '../../cluster/record/control-plane-version';
import { membershipCluster } from '../../cluster/record/membership-cluster';
import { clusterOf } from '../../cluster/record/read-cluster';
import { recordOf } from '../../cluster/record/record';
import { hasRecord, storedFor } from '../../cluster/record/stored';
import { examineMembers, type ExaminedCluster } from '../../diagnosis/members';
import type { Findings } from '../../engine/check';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { isReporting } from '../../kubernetes/masters/node';
import { silentKubelets } from '../../steps/masters/kubelets';
import {
  additionOf,
  outdatedRecord,
  recordWith,
  removalOf,
  type Planned,
  type Removal,
} from '../../steps/masters/removal';
import { withHolder, type MembershipPlan } from '../../steps/masters/replacement';
import { takeOverRenewal } from '../../steps/renewal/automatic-renewal';
import { examineEndpoint, type EndpointChange } from '../../steps/vip/endpoint';
import { readKubelets, type Kubelets } from '../../steps/vip/kubelets';
import type { Reached } from '../../installer';
import { examineInPlaceAddition, type InPlaceAddition } from './add-in-place';
import { examineInPlaceRemoval, type InPlaceRemoval } from './remove-in-place';
import { namedIn, type AddRequest, type RemoveRequest } from './settings';
import { enrolledOnly } from './steps/enroll';
import { isSitesRunning } from '../../cluster/workloads/classify';
import { readWorkloads, type Workloads } from '../../cluster/workloads/read';
import { withHosts } from '../../steps/node/host-settings';

/** A change of the masters that etcd's quorum allows. */
export interface AllowedChange {
  readonly membershipPlan: MembershipPlan;
  /** The findings about remaining masters whose kubelet does not report. */
  readonly kubelets: Findings;
}

export type AddState =
  | Planned<
      AllowedChange & {
        readonly request: AddRequest;
        /** The cluster has never had several masters. */
        readonly alone: boolean;
        readonly hasVip: boolean;
        /** With --ssh, the settings that prepare the new masters. */
        readonly site: Settings | undefined;
        /** Read only if the request has a VIP. */
        readonly toVip: Kubelets | undefined;
      }
    >
  | Planned<InPlaceAddition>
  | EndpointChange;

export type RemoveState =
  | Planned<InPlaceRemoval>
  | Planned<
      AllowedChange &
        Removal & {
          readonly request: RemoveRequest;
          /** Those of the masters that are removed. */
          readonly workloads: readonly Workloads[];
          /** What this host needs in order to renew the certificates in place of a removed master. */
          readonly renewal: Awaited<ReturnType<typeof takeOverRenewal>>;
        }
    >;

/** Examines the cluster for the addition of the masters that are new in the settings. */
export async function examineAddition(
  settings: Settings,
  host: HostReader,
  request: AddRequest,
  others: Reached,
): Promise<AddState> {
  const { reach } = others;
  if (!kindOf({ settings }).followsSettings && request.masters.length === 0)
    return examineEndpoint(host, { ...(await clusterOf(host)), settings }, reach);
  if (kindOf({ settings }).delivery === 'in-place')
    return examineInPlaceAddition(host, await membershipCluster(host), { settings, request, others });
  const found = await recordOf(host);
  const refusal = outdatedRecord(found, newestOf(await runningVersions(host, found.masters)));
  if (refusal !== undefined) return { refusal };
  const { vip, images } = settings;
  const record = {
    ...found,
    settings: { ...found.settings, images, ...(vip === undefined ? {} : { vip }) },
  };
  const added = namedIn(settings, request);
  const known = new Set(record.masters.map(({ hostname }) => hostname));
  const all = [...record.masters, ...added.filter(({ hostname }) => !known.has(hostname))];
  const addition = additionOf(record, added, await examineMembers(host, recordWith(record, all)));
  if ('refusal' in addition) return addition;
  const { here } = record;
  const change = await examineRemaining(host, addition.membershipPlan);
  const [stored, toVip] = await Promise.all([
    storedFor(host, apiAccess(here), here.hostname),
    request.vip === undefined ? undefined : readKubelets(host, record, reach),
  ]);
  return {
    ...addition,
    ...change,
    request,
    alone: stored === undefined || !hasRecord(stored),
    site: settings.ssh === undefined ? undefined : await withHosts(settings, host, others, added),
    hasVip: found.settings.vip !== undefined,
    toVip,
  };
}

/** Examines the cluster for the removal of masters, and of hosts whose addition was abandoned. */
export async function examineRemoval(
  host: HostReader,
  request: RemoveRequest,
  others: Reached = new Map(),
): Promise<RemoveState> {
  const found = await membershipCluster(host);
  const names = request.masters.map(name => name.toLowerCase());
  if (kindOf(found).delivery === 'in-place') return examineInPlaceRemoval(host, found, names, others);
  const record = recordWith(found, [...found.masters, ...(await enrolledOnly(host, found, request.masters))]);
  const examined = await examineMembers(host, record);
  const removal = removalOf(record, names, examined);
  if ('refusal' in removal) return removal;
  const { membershipPlan, order } = removal;
  const workloads = await Promise.all(
    order.masters.map(({ hostname }) =>
      readWorkloads(host, apiAccess(membershipPlan.here), hostname, { volumes: 'all' }),
    ),
  );
  for (const [at, master] of order.masters.entries()) {
    const refusal = await stillAlive(host, master, workloads[at], examined);
    if (refusal !== undefined) return { refusal };
  }
  const change = await examineRemaining(host, membershipPlan);
  const renewal =
    order.masters.length === 0
      ? { steps: [], notes: [] }
      : await takeOverRenewal(host, membershipPlan.settings, membershipPlan.here);
  return { ...removal, ...change, request, renewal, workloads };
}

/** Nothing stops the site's pods on a master whose kubelet is silent, and the deletion of its node starts them elsewhere. */
async function stillAlive(
  host: HostReader,
  master: Master,
  workloads: Workloads | undefined,
  { members }: ExaminedCluster,
): Promise<FailureReport | undefined> {
  const { hostname, address } = master;
  if (workloads?.node === undefined || isReporting(workloads.node) || !workloads.pods.some(isSitesRunning))
    return undefined;
  const hasEtcd = etcdAnswers(members, master);
  if (!hasEtcd && !(await answersPing(host, master))) return undefined;
  const evidence = hasEtcd ? 'Its etcd answers.' : `${address} answers a ping.`;
  return aliveReport(hostname, evidence, 'start its kubelet, or run `kube-el7-install reset` on it.');
}

/** The VIP's holder is read last, because the VIP may move during the wait for a kubelet. */
async function examineRemaining(host: HostReader, membershipPlan: MembershipPlan): Promise<AllowedChange> {
  const kubelets = await silentKubelets(host, membershipPlan);
  return { kubelets, membershipPlan: await withHolder(host, membershipPlan) };
}
