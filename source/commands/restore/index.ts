import { resolve } from 'node:path';
import { isKubeadms, readRole } from '../../cluster/record/role';
import { Failure } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { inlineShell } from '../../engine/shell';
import { LocalHost } from '../../hosts/local';
import type { Arguments } from '../../installer';
import { requireRoot, type ProcessContext } from '../../run/process-context';
import { ROOT_ONLY } from '../../snapshots/inventory';
import type { CommandTable } from '../command';

/**
 * Chooses the kind of restore. A cluster that has lost its quorum is restored by readd-member; one that has it needs
 * --roll-back-data. On a host without a cluster, the named snapshot is that of a cluster that has lost all masters.
 */
export async function restore(
  { words: [name] = [], ...args }: Arguments,
  context: ProcessContext,
  table: CommandTable,
  host: HostReader = new LocalHost(),
): Promise<number> {
  requireRoot(context, ROOT_ONLY);
  const start = async (command: string): Promise<number> => {
    if (name === undefined) return table.start({ ...args, command }, context);
    const { meantSnapshots } = await import('../../snapshots/verify');
    const [snapshot = name] = await meantSnapshots(host, [name], path =>
      resolve(context.workingDirectory, path),
    );
    return table.start({ ...args, command, snapshot }, context);
  };
  if (args.rollBackData === true) {
    // No snapshot is chosen for the operator.
    if (name === undefined) throw unnamedRollBack();
    return start(args.command);
  }
  const role = await readRole(host);
  if (isKubeadms(role)) return start(args.command);
  const { kind, maker } = role;
  if (maker === 'unknown' && kind !== 'worker') {
    if (name === undefined) throw noCluster();
    return start(args.command);
  }
  await refuseWithQuorum(host, name);
  return start('readd-member');
}

function unnamedRollBack(): Failure {
  return new Failure({
    code: 'no-snapshot',
    message: '--roll-back-data needs the name of a snapshot.',
    hint: 'Choose one from `kube-el7-install snapshot list`, then run `kube-el7-install snapshot restore SNAPSHOT --roll-back-data`.',
  });
}

function noCluster(): Failure {
  return new Failure({
    code: 'no-cluster',
    message: 'This host is not part of a cluster.',
    hint: 'If a master of the cluster is left, run the same command there. If all are lost, copy a snapshot to this host, and name it: `kube-el7-install snapshot restore FILE`.',
  });
}

async function refuseWithQuorum(host: HostReader, name = 'SNAPSHOT'): Promise<void> {
  const [{ recordOf }, { findLivePeers }] = await Promise.all([
    import('../../cluster/record/record'),
    import('../../snapshots/live-peers'),
  ]);
  const record = await recordOf(host);
  const { healthy } = await findLivePeers(host, record);
  if (healthy) {
    throw new Failure({
      code: 'quorum-not-lost',
      message: `etcd on ${record.here.hostname} is healthy and has a quorum, so nothing is restored.`,
      hint: `To replace lost masters, use \`kube-el7-install readd-member\`. To take the cluster back to a snapshot, and lose everything that was written since: ${inlineShell`kube-el7-install snapshot restore ${name} --roll-back-data`}.`,
    });
  }
}
