import { type Membership, readMembership } from '../../cluster/etcd/membership';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { kubeletVersion } from '../../hosts/ask';
import { hasRegistry } from '../../inputs/registry-access';
import type { Settings } from '../../inputs/settings';
import { runtimeOf } from '../../runtime';
import { type Keeping, findKeeping, RESET } from '../../steps/teardown/kept';
import { compareVersions } from '../../versions/table';
import { stillNeeded, type ResetFlags } from './check';
import { remainingSnapshots } from '../../steps/teardown/keep';
import { ownWorkloads } from '../../cluster/workloads/leaving';
import type { Workloads } from '../../cluster/workloads/read';

export interface ResetRequest extends ResetFlags {
  /** Whether the cluster's keys and etcd's data are kept. */
  readonly keepsData: boolean;
}

export interface ResetState {
  readonly settings: Settings;
  readonly membership: Membership;
  readonly keeping: Keeping;
  /** Absent if this host is no node. */
  readonly workloads?: Workloads | undefined;
  /** Why the cluster still needs this member. */
  readonly refused?: FailureReport;
  /** Why the host cannot be prepared again. The run would otherwise fail when the cluster is already gone. */
  readonly unprepared?: Pick<FailureReport, 'message' | 'hint'> | undefined;
}

export async function examineReset(
  settings: Settings,
  host: HostReader,
  { keepsData, acceptsLoss }: ResetRequest,
): Promise<ResetState> {
  const membership = await readMembership(host);
  const found = await findKeeping(host, RESET, { now: new Date(), keeps: keepsData, membership });
  const keeping = found.keeps ? found : { ...found, remaining: await remainingSnapshots(host, found) };
  const refused = keeping.left ? undefined : stillNeeded(membership, acceptsLoss);
  if (refused !== undefined) return { settings, membership, keeping, refused };
  const unprepared = hasRegistry(settings)
    ? ((await runtimeOf(settings).configuration.read(host, settings)).problem ??
      (await newerKubelet(host, settings)))
    : undefined;
  return { settings, membership, keeping, unprepared, workloads: await ownWorkloads(host, membership) };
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
