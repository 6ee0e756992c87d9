import { resolve } from 'node:path';
import { readRole } from '../../cluster/record/role';
import { EXIT } from '../../engine/exit-codes';
import { Failure } from '../../engine/failure';
import { LocalHost } from '../../hosts/local';
import type { Arguments } from '../../installer';
import { printResult, type ProcessContext, requireRoot } from '../../run/process-context';
import { listSnapshots, snapshotLines, statusLines, scheduleStatus } from '../../snapshots/inventory';
import { inlineShell } from '../../engine/shell';

const SECRET = 'Only root can read snapshots: all Secrets of the cluster are in them.';

function absoluteIn({ workingDirectory }: ProcessContext): (path: string) => string {
  return path => resolve(workingDirectory, path);
}

export async function list(args: Arguments, context: ProcessContext): Promise<number> {
  requireRoot(context, SECRET);
  const snapshots = await listSnapshots(new LocalHost());
  printResult(args, context, { snapshots }, snapshotLines(snapshots));
  return EXIT.done;
}

/** Verifies snapshots. Returns 1 if one of them is unusable. */
export async function verify(args: Arguments, context: ProcessContext): Promise<number> {
  requireRoot(context, SECRET);
  const [{ recordOf }, { meantSnapshots, verifiedLine, verifySnapshot }] = await Promise.all([
    import('../../cluster/record/record'),
    import('../../snapshots/verify'),
  ]);
  const host = new LocalHost();
  const record = await recordOf(host);
  const snapshots = [];
  for (const path of await meantSnapshots(host, args.words ?? [], absoluteIn(context)))
    snapshots.push(await verifySnapshot(host, record, path));
  printResult(args, context, { snapshots }, snapshots.map(verifiedLine));
  return snapshots.some(one => 'rejected' in one) ? EXIT.failed : EXIT.done;
}

export async function showSchedule(args: Arguments, context: ProcessContext): Promise<number> {
  requireRoot(context, SECRET);
  const status = await scheduleStatus(new LocalHost());
  printResult(args, context, { schedule: status ?? null }, statusLines(status));
  return EXIT.done;
}

/** The snapshot to rebuild from, which is required on a host without a cluster; undefined on other hosts. */
export async function lostCluster(
  words: readonly string[] | undefined,
  context: ProcessContext,
): Promise<string | undefined> {
  requireRoot(context, SECRET);
  const host = new LocalHost();
  const { kind, maker } = await readRole(host);
  if (maker !== 'unknown' || kind === 'worker') return undefined;
  if (words === undefined) {
    throw new Failure({
      code: 'no-cluster',
      message: 'This host is not part of a cluster.',
      hint: 'If a master of the cluster is left, run the same command there. If all are lost, copy a snapshot to this host, and name it: `kube-el7-install snapshot restore FILE`.',
    });
  }
  const [path] = await (
    await import('../../snapshots/verify')
  ).meantSnapshots(host, words, absoluteIn(context));
  return path;
}

/** The snapshot to roll back to: none is chosen for the operator. */
export async function namedSnapshot(
  words: readonly string[] | undefined,
  context: ProcessContext,
): Promise<string> {
  requireRoot(context, SECRET);
  const { meantSnapshots } = await import('../../snapshots/verify');
  const [path] = words === undefined ? [] : await meantSnapshots(new LocalHost(), words, absoluteIn(context));
  if (path !== undefined) return path;
  throw new Failure({
    code: 'no-snapshot',
    message: '--roll-back-data needs the name of a snapshot.',
    hint: 'Choose one from `kube-el7-install snapshot list`, then run `kube-el7-install snapshot restore SNAPSHOT --roll-back-data`.',
  });
}

/** The snapshot to restore from, if one is named. Throws if the local etcd has a quorum. */
export async function namedSource(
  words: readonly string[] | undefined,
  context: ProcessContext,
): Promise<string | undefined> {
  requireRoot(context, SECRET);
  const [{ recordOf }, { meantSnapshots }, { findLivePeers }] = await Promise.all([
    import('../../cluster/record/record'),
    import('../../snapshots/verify'),
    import('../../snapshots/opened'),
  ]);
  const host = new LocalHost();
  const record = await recordOf(host);
  const { healthy } = await findLivePeers(host, record);
  if (healthy) {
    throw new Failure({
      code: 'quorum-not-lost',
      message: `etcd on ${record.here.hostname} is healthy and has a quorum, so nothing is restored.`,
      hint: `To replace lost masters, use \`kube-el7-install readd-member\`. To take the cluster back to a snapshot, and lose everything that was written since: ${inlineShell`kube-el7-install snapshot restore ${words?.[0] ?? 'SNAPSHOT'} --roll-back-data`}.`,
    });
  }
  if (words === undefined) return undefined;
  const [path] = await meantSnapshots(host, words, absoluteIn(context));
  return path;
}
