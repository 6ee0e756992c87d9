import { transferLimitMs } from '../cluster/etcd/etcdctl';
import type { QueryOptions } from '../engine/host';

/** The least time for the verification of a snapshot, which reads it several times. */
const VERIFY_MS = 10 * 60_000;

/** The restore screen looks for sources every five seconds, and a run three times. Each file is read only the first time. */
export function wholeFile(
  path: string,
  bytes: number,
): Required<Pick<QueryOptions, 'timeoutMs' | 'cachedFor'>> {
  return { timeoutMs: Math.max(VERIFY_MS, transferLimitMs(4 * bytes)), cachedFor: path };
}
