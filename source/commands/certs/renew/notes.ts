import { apiAccess } from '../../../cluster/access';
import { hasQuorum, peerStates, wayOn } from '../../../cluster/certificates/peers';
import type { ClusterRecord } from '../../../cluster/record/record';
import type { Summary } from '../../../engine/event';
import { listed } from '../../../engine/format';
import type { HostReader } from '../../../engine/host';
import { askApi } from '../../../kubernetes/api/api';
import { askNodes, isReady, reportsContainerd } from '../../../kubernetes/masters/node';
import { RUNTIMES } from '../../../runtime';
import type { Renewal } from '../../../steps/renewal/due';
import { summarize } from '../../../steps/verify/summary';
import { compareVersions } from '../../../versions/table';
import { whySkipped } from '../../../steps/renewal/reachable';

/** What the operator must do on the masters that this run cannot renew, in this order. */
export async function otherMasterNotes(host: HostReader, renewal: Renewal): Promise<readonly string[]> {
  const { settings, blocked, here } = renewal;
  if (settings.others.length === 0) return [];
  const peers = blocked ? await peerStates(host, renewal) : undefined;
  if (peers !== undefined && !hasQuorum(peers)) return wayOn(peers, here);
  const answer = await askApi(host, apiAccess(here), `/api/v1/nodes/${here.hostname}`);
  if (answer.kind === 'silent') {
    return [
      `The other masters and the files that the cluster stores were not checked, because the apiserver on ${here.hostname} does not answer (${answer.reason}). Run "kube-el7-install certs renew" here again when it does.`,
    ];
  }
  const why = await Promise.all(
    settings.others.map(async other => ({ other, reason: await whySkipped(host, renewal, other) })),
  );
  return why.flatMap(({ other: { hostname }, reason }) =>
    reason === undefined
      ? []
      : [
          `${hostname} cannot be renewed from this host: ${reason}. Run "kube-el7-install certs renew" there, as root.`,
        ],
  );
}

/**
 * A kubelet with an expired certificate registers again with a token;
 * its pods keep running (cmd/kubeadm/app/cmd/phases/join/kubelet.go).
 */
export async function workerNotes(
  host: HostReader,
  { here, masters, settings, kubeadm }: ClusterRecord,
): Promise<readonly string[]> {
  const nodes = (await askNodes(host, apiAccess(here))) ?? [];
  const workers = nodes.filter(
    node => !isReady(node) && !masters.some(({ hostname }) => hostname === node.metadata.name),
  );
  return [false, true].flatMap(containerd => {
    const names = workers
      .filter(node => reportsContainerd(node) === containerd)
      .map(({ metadata }) => metadata.name);
    if (names.length === 0) return [];
    const what = `${listed(names)}: not Ready. If this does not change, the kubelet's certificate has expired there, too: "kube-el7-install certs renew --ssh" renews it from here.`;
    // kubeadm join has phases from 1.14 on.
    if (compareVersions(settings.kubeVersion, '1.14.0') < 0)
      return [`${what} Without ssh, reset each of these workers, and join it again.`];
    return [
      `${what} Without ssh, this command prints the one to run on each of these workers:`,
      workerCommand(
        kubeadm ? 'kubeadm token create --print-join-command' : 'kube-el7-install join-command',
        containerd,
      ),
    ];
  });
}

/** Only the kubelet's part of the join command. An existing kubeconfig would be used as it is, so it is removed first. */
function workerCommand(printsJoin: string, containerd: boolean): string {
  // The phase writes the kubelet's flags again. Up to 1.23, kubeadm prefers docker if that runs, too.
  const socket = containerd ? ` --cri-socket=${RUNTIMES.containerd.criSocket}` : '';
  return `${printsJoin} | sed 's|^kubeadm join|rm -f /etc/kubernetes/kubelet.conf; kubeadm join phase kubelet-start${socket}|'`;
}

export async function summarizeRenewal(host: HostReader, renewal: Renewal): Promise<Summary> {
  const { settings, here } = renewal;
  const [summary, masters, workers] = await Promise.all([
    summarize(host, settings, here),
    otherMasterNotes(host, renewal),
    workerNotes(host, renewal),
  ]);
  return { ...summary, notes: [...masters, ...workers] };
}

/** The run has seen to the workers itself. */
export async function summarizeOverSsh(host: HostReader, renewal: Renewal): Promise<Summary> {
  const summary = await summarize(host, renewal.settings, renewal.here);
  return { ...summary, notes: await otherMasterNotes(host, { ...renewal, blocked: false }) };
}
