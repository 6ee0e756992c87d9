import { answerOf } from '../../cluster/etcd/answers';
import { isMachineOf } from '../../cluster/machine';
import { type Membership, readMembership } from '../../cluster/etcd/membership';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { kubeletVersion } from '../../hosts/ask';
import { hasRegistry } from '../../inputs/registry-access';
import type { Settings } from '../../inputs/settings';
import { runtimeOf } from '../../runtime';
import { type KeptData, findKeptData, RESET } from '../../steps/teardown/kept';
import { compareVersions } from '../../versions/table';
import { stillNeeded } from './check';
import { remainingSnapshots } from '../../steps/teardown/keep';
import { ownWorkloads } from '../../cluster/workloads/leaving';
import type { Workloads } from '../../cluster/workloads/read';

export interface ResetRequest {
  /** Whether this host may leave although no other master can take the VIP. */
  readonly mayLoseVip: boolean;
  /** Whether the cluster's keys and etcd's data are kept. */
  readonly keepsData: boolean;
}

export interface ResetState {
  readonly settings: Settings;
  readonly membership: Membership;
  readonly keptData: KeptData;
  /** Absent if this host is no node. */
  readonly workloads?: Workloads | undefined;
  /** Another machine has registered the Node of this host's name. Its pods, and its member of etcd, are not this host's. */
  readonly isReplaced?: boolean;
  /** Why the cluster still needs this member. */
  readonly refused?: FailureReport;
  /** Why the host cannot be prepared again. The run would otherwise fail when the cluster is already gone. */
  readonly unprepared?: Pick<FailureReport, 'message' | 'hint'> | undefined;
}

export async function examineReset(
  settings: Settings,
  host: HostReader,
  { keepsData }: ResetRequest,
): Promise<ResetState> {
  const seen = await readMembership(host);
  const found = await findKeptData(host, RESET, { now: new Date(), isKept: keepsData, membership: seen });
  const keptData = found.isKept ? found : { ...found, remaining: await remainingSnapshots(host, found) };
  const workloads = await ownWorkloads(host, seen, keptData);
  // A member that answers here is this host's, whatever its Node says.
  const isReplaced =
    hasNamesake(seen) ||
    ((await isMachineOf(host, workloads?.node)) === false && !answerOf(seen, seen.own).healthy);
  // etcd's list has only addresses: the member at this one is the replacement's.
  const membership = isReplaced ? { ...seen, mine: undefined } : seen;
  const refused = keptData.left ? undefined : stillNeeded(membership);
  if (refused !== undefined) return { settings, membership, keptData, refused };
  const unprepared = hasRegistry(settings)
    ? ((await runtimeOf(settings).configuration.read(host, settings)).problem ??
      (await newerKubelet(host, settings)))
    : undefined;
  return {
    settings,
    membership,
    keptData,
    unprepared,
    isReplaced,
    workloads: isReplaced ? undefined : workloads,
  };
}

/** While both hosts run, their kubelets take turns in reporting the node's machine, so etcd's list counts too. */
function hasNamesake(seen: Membership): boolean {
  const { own, others, mine } = seen;
  return (
    mine === undefined && others.some(one => one.hostname === own.hostname && answerOf(seen, one).healthy)
  );
}

/** An upgrade changes no variables file. With older packages, the host might not be able to join its cluster again. */
async function newerKubelet(host: HostReader, { kubeVersion }: Settings) {
  const version = await kubeletVersion(host);
  if (version === undefined || compareVersions(version, kubeVersion) <= 0) return undefined;
  return {
    message: `KUBE_VERSION is ${kubeVersion}, which is older than the kubelet here.`,
    hint: `To keep that kubelet, set KUBE_VERSION=${version}.`,
  };
}
