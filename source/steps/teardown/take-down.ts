import { departureOf } from '../../cluster/etcd/departure';
import type { Membership } from '../../cluster/etcd/membership';
import type { Role } from '../../cluster/record/role';
import { sequence } from '../../engine/schedule';
import type { Stage } from '../../engine/step';
import { ETCD_DATA } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import { runtimeOf } from '../../runtime';
import { endRenewal } from '../renewal/automatic-renewal';
import { etcdctl } from '../etcd/etcdctl';
import { type KeptData, beginKeeping } from './kept';
import { clearState, endChecks, endSchedule, podNetwork, type Networks } from './clear';
import { rootCredentials } from './credentials';
import { etcdData, keepEtcd, keepFiles } from './keep';
import { leaveEtcd, deleteNode, keepEtcdStopped } from './leave';
import { nodeFiles } from './node-files';
import { handVipOver, startRuntime, stopKeepalived, stopKubelet } from './stop';
import { loss, type Finding } from '../../engine/check';

/** How a host leaves its cluster: first its data is kept, then the other hosts forget it, then everything here is deleted. */
export function takeDown(
  settings: Settings,
  membership: Membership,
  keptData: KeptData,
  purpose: string,
): readonly Stage[] {
  const runtime = runtimeOf(settings);
  const { others, role, external } = membership;
  const data = keptData.data ?? dataOf(role);
  const etcdImage = role.etcd?.image ?? '';
  const effect = keptData.left ? undefined : departureOf(membership).kind;
  const leaves = effect === 'leaves';
  // A member that cannot leave may accept writes after a snapshot, so its data is kept instead.
  const saves = keptData.isKept && role.kind === 'master' && effect !== 'costs-quorum';
  const withImage = { ...settings, images: { ...settings.images, etcd: etcdImage } };
  const asksEtcd = etcdImage !== '' && (leaves || saves);
  return [
    {
      id: 'keep',
      title: 'Keep',
      steps: sequence(
        beginKeeping(keptData, purpose, data),
        endSchedule(),
        endChecks(),
        endRenewal(),
        startRuntime(runtime),
        asksEtcd ? etcdctl(withImage) : [],
        asksEtcd && saves ? keepEtcd(keptData, membership) : [],
        keptData.isKept ? keepFiles(keptData) : [],
      ),
    },
    {
      id: 'leave',
      title: 'Leave the cluster',
      // An etcd that has just started stops when it is instructed to wait, so it must leave first.
      steps:
        leaves || keptData.left
          ? sequence(handVipOver(runtime), leaveEtcd(keptData, membership), keepEtcdStopped(membership))
          : [],
    },
    {
      id: 'take-down',
      title: 'Remove the node',
      steps: sequence(
        { ...stopKubelet(), lease: 'left' },
        stopKeepalived(runtime),
        others.length + external.length === 0 ? [] : deleteNode(membership),
        rootCredentials(),
        nodeFiles(runtime),
        data === undefined ? [] : etcdData(keptData, data),
        podNetwork(networksOf(settings, role)),
        clearState(keptData.clusterId, runtime),
      ),
    },
  ];
}

/** What is given up with the last master. */
export function clusterLoss({ own }: Membership, { isKept, path }: KeptData): Finding {
  return loss(
    `${own.hostname} is the cluster's only master: the cluster and all its data are deleted`,
    isKept
      ? `A copy of etcd's data is kept in ${path}.`
      : 'If you need the data, save a snapshot to another host first.',
  );
}

/** The data directory of the removed etcd; those of other etcds on this host stay. */
function dataOf({ kind, maker, etcd, data, strays }: Role): string | undefined {
  if (kind !== 'master' && kind !== 'incomplete') return undefined;
  if (maker !== 'ours') return etcd?.dataDirectory ?? data?.directory;
  return strays.some(({ directory }) => directory === ETCD_DATA) ? undefined : ETCD_DATA;
}

/** The pod network of another tool's cluster is known only if its configuration shows it. */
function networksOf({ podSubnet, serviceSubnet }: Settings, role: Role): Networks {
  const network = role.podSubnet === undefined ? {} : { podSubnet: role.podSubnet };
  return role.maker === 'other' ? network : { podSubnet, serviceSubnet, ...network };
}
