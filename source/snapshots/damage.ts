import { etcdLogCause } from '../cluster/causes/etcd-log';
import type { Runtime } from '../runtime/runtime';

/** Why etcd's data cannot be used now. `untested`: the attempt failed, so the data may be good. */
export interface Unusable {
  readonly unusable: string;
  readonly untested?: true;
}

/** What etcdctl says of a damaged file (bbolt's errors.go; etcd's snapshot/v3_snapshot.go). */
const OF_FILE =
  /^Error: +(?:invalid database|version mismatch|checksum error|file size too small|snapshot file integrity|snapshot missing hash|expected sha256|cannot get hash of bucket)/m;

/** etcd has stopped by itself, with no sign of a fault of the host. */
const REFUSALS = ['etcd-ended', 'etcd-removed'];

/**
 * Whether etcd or etcdctl has refused the data itself. Only their own words prove that:
 * they also end if the runtime stops, the disk is full or the kernel kills them.
 */
export function showsDamage(output: string): boolean {
  const cause = etcdLogCause(output);
  return cause === undefined ? OF_FILE.test(output) : cause.damaged || REFUSALS.includes(cause.code);
}

/** The line of a failed program's output that says why. */
export function causeIn(output: string, runtime: Runtime): string | undefined {
  const lines = output.split('\n').filter(line => line.trim() !== '');
  const why = lines.find(line => runtime.complaint.test(line)) ?? etcdLogCause(output)?.line ?? lines.at(-1);
  return why?.slice(0, 200).replace(/\.$/, '');
}

/** The fix for data that was not checked. */
export const CHECK_AGAIN = 'The snapshot may be good. Fix that cause, and run the same command again.';

/** "cannot be used: …", or "was not checked: …" */
export function unusableText({ unusable, untested }: Unusable): string {
  return `${untested === true ? 'was not checked' : 'cannot be used'}: ${unusable}`;
}
