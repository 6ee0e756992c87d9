import { departureOf } from '../../cluster/etcd/departure';
import { vipSuccessor } from '../../cluster/network/keepalived-state';
import { readMembership, type Membership } from '../../cluster/etcd/membership';
import type { Role } from '../../cluster/record/role';
import { fatal, warning } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { sequence, stageSequence } from '../../engine/schedule';
import type { Stage } from '../../engine/step';
import { kubeletVersion } from '../../hosts/ask';
import { ETCD_DATA } from '../../hosts/paths';
import { hasRegistry } from '../../inputs/registry-access';
import type { Settings } from '../../inputs/settings';
import type { Recipe } from '../../installer';
import { runtimeOf } from '../../runtime';
import { compareVersions } from '../../versions/table';
import { otherRunOnly } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { system } from '../../preflight/system';
import { prepareSteps } from '../../steps/node';
import { endRenewal } from '../../steps/renewal/automatic-renewal';
import { etcdctl } from '../../steps/etcd/etcdctl';
import { departure, stillNeeded } from './check';
import { endKeeping, findKeeping, RESET, type Keeping, beginKeeping } from '../../steps/teardown/kept';
import { clearState, endChecks, endSchedule, podNetwork, type Networks } from '../../steps/teardown/clear';
import { rootCredentials } from '../../steps/teardown/credentials';
import { etcdData, keepEtcd, keepFiles, remainingSnapshots } from '../../steps/teardown/keep';
import { leaveEtcd, deleteNode, keepEtcdStopped } from '../../steps/teardown/leave';
import { nodeFiles } from '../../steps/teardown/node-files';
import { handVipOver, startRuntime, stopKeepalived, stopKubelet } from '../../steps/teardown/stop';

export const resetRecipe: Recipe = {
  command: 'reset',
  registry: 'optional',
  checks: (_, __, { yes, acceptDataLoss }) => [
    root,
    system,
    otherRunOnly,
    departure({ unasked: yes, acceptsLoss: acceptDataLoss === true }),
    vipSuccessor(acceptDataLoss === true ? warning : fatal),
  ],
  async work(settings, host, { keepNothing, acceptDataLoss }) {
    const membership = await readMembership(host);
    const found = await findKeeping(host, RESET, {
      now: new Date(),
      keeps: keepNothing !== true,
      membership,
    });
    const keeping = found.keeps ? found : { ...found, remaining: await remainingSnapshots(host, found) };
    const refused = keeping.left ? undefined : stillNeeded(membership, acceptDataLoss);
    if (refused !== undefined) return { stages: [], refused };
    // Otherwise, the run would fail when the cluster is already gone.
    const problem = hasRegistry(settings)
      ? ((await runtimeOf(settings).configuration.read(host, settings)).problem ??
        (await newerKubelet(host, settings)))
      : undefined;
    const stages = resetStages(settings, membership, keeping, problem === undefined);
    const unprepared =
      problem &&
      `The host is not prepared again: ${problem.message} ${problem.hint ?? ''} Then run \`kube-el7-install prepare\`.`;
    const notes = resetNotes(settings, membership, keeping).concat(unprepared ?? []);
    return { stages, notes };
  },
};

/** An upgrade changes no variables file. With older packages, the host might not be able to join its cluster again. */
async function newerKubelet(host: HostReader, { kubeVersion }: Settings) {
  const version = await kubeletVersion(host);
  if (version === undefined || compareVersions(version, kubeVersion) <= 0) return undefined;
  return {
    message: `KUBE_VERSION is ${kubeVersion}, which is older than the kubelet here.`,
    hint: `To keep that kubelet, set KUBE_VERSION=${version}.`,
  };
}

/** The host is prepared again only if the site's settings are available, and the runtime's configuration allows it. */
export function resetStages(
  settings: Settings,
  membership: Membership,
  keeping: Keeping,
  prepares = true,
): readonly Stage[] {
  const prepare = prepares && hasRegistry(settings) ? prepareSteps(settings) : [];
  return stageSequence(
    ...takeDown(settings, membership, keeping, RESET),
    // The steps run one at a time, even if they are independent: only one thing is removed at any moment.
    { id: 'prepare', title: 'Prepare host', steps: sequence(...prepare.map(one => ({ ...one, after: [] }))) },
    { id: 'end', title: 'End', steps: [endKeeping(keeping)] },
  );
}

/** Notes for the operator, in addition to the steps. */
export function resetNotes(
  settings: Settings,
  { own, role, others, external }: Membership,
  keeping: Keeping,
): readonly string[] {
  const runtime = runtimeOf(settings);
  const { hostname } = own;
  const { remaining = [] } = keeping;
  return [
    ...(role.kind === 'nothing' || role.kind === 'prepared'
      ? ['This host is not part of a cluster: only what an earlier one has left is removed.']
      : []),
    keeping.keeps
      ? `${keeping.path} keeps, for root only: keys and configuration, and on a master a verified snapshot of etcd, or etcd's data if etcd here does not answer or cannot leave its cluster.`
      : keeping.filled === true
        ? `Nothing more is kept. What an interrupted reset has kept in ${keeping.path} stays: delete it if you do not need it.`
        : "Nothing is kept: neither etcd's data nor the cluster's keys.",
    ...(remaining.length === 0
      ? []
      : [
          `Scheduled snapshots with Secrets remain: ${remaining.join(', ')}. They may be from this cluster before a restore, or from another cluster. Delete them if you do not need them.`,
        ]),
    ...(role.kind === 'worker'
      ? [
          `${hostname} is a worker and cannot delete its own Node object: run \`kubectl delete node ${hostname}\` on a master afterwards. Its pods are stopped, not drained; to move them, run \`kubectl drain ${hostname} --ignore-daemonsets\` first.`,
        ]
      : []),
    ...(role.kind !== 'worker' && others.length + external.length > 0
      ? [
          `If the cluster does not answer, ${hostname} stays there as a NotReady node: remove it with \`kubectl delete node ${hostname}\` on another master, unless this host is a clone of it.`,
        ]
      : []),
    ...(hasRegistry(settings)
      ? []
      : [
          `DOCKER_REGISTRY is not set, so the host is not prepared again: ${runtime.name} and the settings of earlier runs stay, and the kubelet is stopped. To prepare it, set a registry and run \`kube-el7-install prepare\`.`,
        ]),
    `Images that ${runtime.name} has pulled stay, and so do journals and logs of earlier runs.`,
  ];
}

/** How a host leaves its cluster: first its data is kept, then the other hosts forget it, then everything here is deleted. */
export function takeDown(
  settings: Settings,
  membership: Membership,
  keeping: Keeping,
  purpose: string,
): readonly Stage[] {
  const runtime = runtimeOf(settings);
  const { others, role, external } = membership;
  const data = keeping.data ?? dataOf(role);
  const etcdImage = role.etcd?.image ?? '';
  const effect = keeping.left ? undefined : departureOf(membership).kind;
  const leaves = effect === 'leaves';
  // A member that cannot leave may accept writes after a snapshot, so its data is kept instead.
  const saves = keeping.keeps && role.kind === 'master' && effect !== 'costs-quorum';
  const withImage = { ...settings, images: { ...settings.images, etcd: etcdImage } };
  const asksEtcd = etcdImage !== '' && (leaves || saves);
  return [
    {
      id: 'keep',
      title: 'Keep',
      steps: sequence(
        beginKeeping(keeping, purpose, data),
        endSchedule(),
        endChecks(),
        endRenewal(),
        startRuntime(runtime),
        asksEtcd ? etcdctl(withImage) : [],
        asksEtcd && saves ? keepEtcd(keeping, membership) : [],
        keeping.keeps ? keepFiles(keeping) : [],
      ),
    },
    {
      id: 'leave',
      title: 'Leave the cluster',
      // An etcd that has just started stops when it is instructed to wait, so it must leave first.
      steps:
        leaves || keeping.left
          ? sequence(handVipOver(runtime), leaveEtcd(keeping, membership), keepEtcdStopped(membership))
          : [],
    },
    {
      id: 'take-down',
      title: 'Remove the node',
      steps: sequence(
        stopKubelet(),
        stopKeepalived(runtime),
        others.length + external.length === 0 ? [] : deleteNode(membership),
        rootCredentials(),
        nodeFiles(runtime),
        data === undefined ? [] : etcdData(keeping, data),
        podNetwork(networksOf(settings, role)),
        clearState(keeping.clusterId, runtime),
      ),
    },
  ];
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
