import { apiAccess } from '../../../cluster/access';
import type { Cluster } from '../../../cluster/cluster';
import { deliveryOf } from './stages';
import type { FailureReport } from '../../../engine/failure';
import { listed } from '../../../engine/format';
import type { HostReader } from '../../../engine/host';
import { askNodes, isReady } from '../../../kubernetes/masters/node';
import type { Reach } from '../../../steps/renewal/workers';

/** All nodes, if each of them can be given other CAs now. */
export async function nodesOrRefusal(host: HostReader, record: Cluster, reach?: Reach) {
  const nodes = await askNodes(host, apiAccess(record.here));
  if (nodes === undefined) return SILENT;
  const notReady = nodes.filter(node => !isReady(node)).map(({ metadata }) => metadata.name);
  if (notReady.length > 0) return nodesNotReady(notReady);
  const windows = nodes.filter(({ status }) => status.nodeInfo?.operatingSystem === 'windows');
  if (windows.length > 0) return notLinux(windows.map(({ metadata }) => metadata.name));
  return (await deliveryOf(record).obstacle(host, record, nodes, reach)) ?? nodes;
}

const SILENT: FailureReport = {
  code: 'cluster-silent',
  message: 'The apiserver on this host does not answer, and CAs are replaced only while everything works.',
  hint: 'Nothing was changed. See `kube-el7-install doctor`.',
};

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
