import type { Undoing } from '../../changes/undo/read';
import { readMembership, type Membership } from '../../cluster/etcd/membership';
import type { HostReader } from '../../engine/host';
import { findKeeping, type Keeping } from '../../steps/teardown/kept';
import { LARGE } from '../../changes/undo/look';

export async function resetStateOf(host: HostReader, undoing: Undoing) {
  const membership = await readMembership(host);
  const options = { now: new Date(), keeps: true, membership };
  return { membership, keeping: await findKeeping(host, undoPurpose(undoing), options) };
}

/** Whether the latest run upgraded the cluster, which has its own way back. */
export function isUpgrade({ runs }: Undoing): boolean {
  return runs[0]?.command === 'upgrade';
}

/** The purpose of the kept data when undo removes a cluster. */
export function undoPurpose({ runs }: Undoing): string {
  return `undo ${runs[0]?.run ?? ''}`;
}

/** A cluster that a run created on this host. */
export interface ResetState {
  readonly membership: Membership;
  readonly keeping: Keeping;
}

/** Also undefined if it is too large for memory: then programs compare and restore it. */
export async function bytesOf(host: HostReader, path: string): Promise<Buffer | undefined> {
  const size = (await host.stat(path))?.size ?? 0;
  return size > LARGE ? undefined : host.read(path);
}
