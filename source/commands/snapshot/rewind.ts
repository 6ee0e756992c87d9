import type { ClusterRecord } from '../../cluster/record';
import { namesOf } from '../../inputs/master';
import { runtime } from '../../runtime';

/** What takes a running cluster back to a snapshot. The operator ends the quorum, so that no single command discards a healthy cluster's data. */
export function rewindSteps({ here, masters }: ClusterRecord, snapshot: string): string {
  const others = masters.filter(({ hostname }) => hostname !== here.hostname);
  const restore = `run \`kube-el7-install snapshot restore ${snapshot}\` here: it shows the loss before it changes anything.`;
  const verify = `First run \`kube-el7-install snapshot verify ${snapshot}\`.`;
  return others.length === 0
    ? `${verify} Stop the kubelet, then etcd's container (\`${runtime.advice.running('etcd')}\` shows it), and ${restore}`
    : `${verify} Switch off ${namesOf(others)}, and ${restore} Then switch them on, each when the one before has stopped its old etcd, and run \`kube-el7-install readd-member\` here.`;
}
