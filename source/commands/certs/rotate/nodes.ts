import { apiAccess } from '../../../cluster/access';
import { notUpgraded } from '../../../cluster/record/control-plane-version';
import type { ClusterRecord } from '../../../cluster/record/record';
import { requiringApi } from '../../../cluster/required-answers';
import type { FailureReport } from '../../../engine/failure';
import { listed } from '../../../engine/format';
import type { HostReader } from '../../../engine/host';
import { askNodes, isReady } from '../../../kubernetes/masters/node';
import { editedFix, whyNotFromHere } from '../../../steps/renewal/reachable';
import type { Reach } from '../../../steps/renewal/workers';
import { whyNotInPlace } from '../kubeadm/rotation';

/** All nodes, if each of them can be given other CAs now. */
export async function nodesOrRefusal(host: HostReader, record: ClusterRecord, reach?: Reach) {
  const { here, masters, settings, kubeadm } = record;
  const nodes = await askNodes(host, apiAccess(here));
  if (nodes === undefined) return SILENT;
  const notReady = nodes.filter(node => !isReady(node)).map(({ metadata }) => metadata.name);
  if (notReady.length > 0) return nodesNotReady(notReady);
  const windows = nodes.filter(({ status }) => status.nodeInfo?.operatingSystem === 'windows');
  if (windows.length > 0) return notLinux(windows.map(({ metadata }) => metadata.name));
  if (kubeadm) return (await whyNotInPlace(host, record, nodes, reach)) ?? nodes;
  for (const other of settings.others) {
    const reason = await whyNotFromHere(host, { here }, other, requiringApi(host, { unlessDown: true }));
    if (reason !== undefined) return masterUnavailable(other.hostname, reason);
  }
  const old = await notUpgraded(host, { here, masters });
  if (old === undefined) return nodes;
  return {
    code: 'rotation-waits',
    message: `The upgrade to v${old.version} has not finished on ${listed(old.hostnames)}.`,
    hint: `Nothing was changed. Run \`kube-el7-install upgrade ${old.version}\` first.`,
  };
}

const SILENT: FailureReport = {
  code: 'cluster-silent',
  message: 'The apiserver on this host does not answer, and CAs are replaced only while everything works.',
  hint: 'Nothing was changed. See `kube-el7-install doctor`.',
};

const BETWEEN_RUNS =
  'You cannot run the installer during a CA rotation. If one has begun, only move the files away, and repeat the edit after its third run.';

function masterUnavailable(hostname: string, reason: string): FailureReport {
  const edited = editedFix(reason, BETWEEN_RUNS);
  const repair = `Repair ${hostname}, replace it (kube-el7-install readd-member), or remove it (kube-el7-install masters remove ${hostname}).`;
  return {
    code: 'rotation-waits',
    message: `${hostname} cannot receive the new CAs: ${reason}.`,
    hint: `Nothing was changed. ${edited ?? repair} Then run the same command again.`,
  };
}

function nodesNotReady(names: readonly string[]): FailureReport {
  return {
    code: 'rotation-waits',
    message: `${listed(names)}: not Ready. Each node must receive the CAs, or it loses access to the cluster.`,
    hint: 'Nothing was changed. Start these nodes, or delete them (kubectl delete node) and join them again later. Remove a lost master with kube-el7-install masters remove instead. Then run the same command again.',
  };
}

function notLinux(names: readonly string[]): FailureReport {
  return {
    code: 'rotation-waits',
    message: `${listed(names)}: the Job that gives a kubelet the CAs does not run on Windows.`,
    hint: 'Nothing was changed. Drain and delete these nodes (kubectl delete node), and join them again after the third run.',
  };
}
