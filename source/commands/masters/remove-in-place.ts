// `masters remove` on kubeadm's cluster.
import { apiAccess } from '../../cluster/access';
import { keysLeftNote } from '../../cluster/certificates/authorities';
import type { Cluster } from '../../cluster/cluster';
import type { ExaminedMember } from '../../cluster/diagnosis';
import { answersPing, etcdAnswers } from '../../cluster/machine';
import { etcdMembers } from '../../cluster/observers/etcd-members';
import { readCandidate } from '../../cluster/record/candidate';
import { portOf } from '../../cluster/record/etcd-urls';
import { ROLE_CHANGE, readMasterHost } from '../../cluster/record/master-host';
import { readStaticPods, isRun } from '../../cluster/record/static-pods';
import { readWorkloads, type Workloads } from '../../cluster/workloads/read';
import { examineMembers } from '../../diagnosis/members';
import { discard } from '../../engine/change';
import { Failure, type FailureReport } from '../../engine/failure';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { sequence, stageSequence } from '../../engine/schedule';
import { step, type Step } from '../../engine/step';
import { hostnameOf, present } from '../../hosts/ask';
import { onNode } from '../../hosts/node';
import { PKI } from '../../hosts/paths';
import { isSilence } from '../../hosts/ssh-failures';
import { addressNumber } from '../../inputs/ipv4';
import { namesOf, type Master } from '../../inputs/master';
import { usesKeepalived } from '../../inputs/vip-mode';
import type { Reached, Work } from '../../installer';
import { runtimeOn } from '../../runtime';
import type { Runtime } from '../../runtime/runtime';
import { begin, end } from '../../steps/masters/in-place/control-plane';
import { endSchedule, podNetwork } from '../../steps/teardown/clear';
import { etcdctl } from '../../steps/etcd/etcdctl';
import { moveDataAside, stopPod } from '../../steps/masters/in-place/member';
import { authorities, ownFiles } from '../../steps/masters/in-place/model';
import { removalOf, withoutMembers, type Planned, type Removal } from '../../steps/masters/removal';
import { removeMasterMember } from '../../steps/masters/remove-master';
import { saveSnapshot } from '../../steps/masters/save';
import { discardOwnKey } from '../../steps/node/ssh-key';
import { deleteNode } from '../../steps/node/delete-node';
import { endRenewal } from '../../steps/renewal/automatic-renewal';
import { clusterStatus } from '../../steps/stored-files/cluster-status';
import { rootCredentials } from '../../steps/teardown/credentials';
import { nodeFiles } from '../../steps/teardown/node-files';
import { startRuntime, stopKeepalived, stopKubelet } from '../../steps/teardown/stop';
import { summaryOf } from '../../steps/verify/summary';
import { shareVip } from '../../steps/vip/keepalived-in-place';
import {
  readEndpoint,
  readHolding,
  releaseSitesVip,
  vipLost,
  type Endpoint,
  type Holding,
} from '../../steps/vip/sites-vip';

/** A leaving master whose host is reset. */
interface Living {
  readonly master: Master;
  readonly runtime: Runtime;
  readonly data: string | undefined;
  /** Absent unless the endpoint may be a VIP of the site's. */
  readonly holding: Holding | undefined;
  readonly hasProxyPod: boolean;
}

export interface InPlaceRemoval extends Removal {
  readonly names: readonly string[];
  readonly living: readonly Living[];
  readonly workloads: readonly Workloads[];
  readonly reach: Reached['reach'];
}

export async function examineInPlaceRemoval(
  host: HostReader,
  cluster: Cluster,
  names: readonly string[],
  others: Reached,
): Promise<Planned<InPlaceRemoval>> {
  const { here, masters, externalEtcd } = cluster;
  const leaving = masters.filter(({ hostname }) => names.includes(hostname));
  const examined = externalEtcd === undefined ? await examineMembers(host, cluster) : undefined;
  const removal: Planned<Removal> =
    examined !== undefined
      ? removalOf(cluster, names, examined)
      : {
          membershipPlan: withoutMembers(
            cluster,
            masters.filter(one => !leaving.includes(one)),
          ),
          ...{ record: cluster, order: { masters: leaving, voters: new Map() }, alive: [] },
          notes: ['etcd is external, and is not changed.'],
        };
  if ('refusal' in removal) return removal;
  const order = removal.order.masters;
  const endpoint = await readEndpoint(host, cluster);
  const [living, workloads] = await Promise.all([
    Promise.all(
      order.map(one =>
        livingHost(host, others.get(one.hostname), cluster, one, { endpoint, members: examined?.members }),
      ),
    ),
    Promise.all(
      order.map(({ hostname }) => readWorkloads(host, apiAccess(here), hostname, { volumes: 'all' })),
    ),
  ]);
  const hosts = {
    leaving: living.flat().flatMap(({ holding }) => holding ?? []),
    staying: masters
      .filter(one => !leaving.includes(one))
      .map(one => [one, one.hostname === here.hostname ? host : others.get(one.hostname)] as const),
  };
  const refusal =
    endpoint &&
    (endpointLost(cluster, endpoint, living.flat()) ?? (await vipLost(host, cluster, endpoint, hosts)));
  if (refusal !== undefined) return { refusal };
  return { ...removal, names, living: living.flat(), workloads, reach: others.reach };
}

/** Many sites give `kubeadm init` the first master as the endpoint. Every node depends on that one, however many have joined since. */
function endpointLost(
  { here }: Cluster,
  { server, addresses }: Endpoint,
  living: readonly Living[],
): FailureReport | undefined {
  // At another port, a load balancer on that host outlives its reset, unless it is a static pod.
  if (portOf(server) !== (apiAccess(here).port ?? 6443) && !living.some(one => one.hasProxyPod))
    return undefined;
  const isName = addressNumber(server.hostname) === undefined;
  const serving = living.map(({ master }) => master).filter(({ address }) => addresses.includes(address));
  if (serving.length === 0 || serving.length < new Set(addresses).size) return undefined;
  const names = namesOf(serving);
  const repoint = isName
    ? `Make ${server.hostname} lead to the other masters, on all nodes. Or give`
    : 'Give';
  return {
    code: 'other-settings',
    message: `The cluster's endpoint, ${server.host}, leads only to ${names}: the kubelets and kube-proxy would lose the API.`,
    hint: `Nothing was changed. ${repoint} the cluster a VIP first: on ${serving[0]?.hostname ?? ''}, remove the other masters, and add them again with \`kube-el7-install masters add --ssh --vip\`.`,
  };
}

interface Surroundings {
  readonly endpoint: Endpoint | undefined;
  /** Absent if etcd is external. */
  readonly members: readonly ExaminedMember[] | undefined;
}

/** None if the host is off, or another host has its address. One that runs and cannot be reset would keep its keys, its pods and the VIP. */
async function livingHost(
  here: HostReader,
  there: HostReader | undefined,
  { etcdData }: Cluster,
  master: Master,
  { endpoint, members = [] }: Surroundings,
): Promise<readonly Living[]> {
  const candidate = await readCandidate(here, there, master);
  if (candidate.kind === 'unreached') {
    const { why } = candidate;
    if (isSilence(why) && !etcdAnswers(members, master) && !(await answersPing(here, master))) return [];
    const message = `The host of ${master.hostname} runs, but cannot be reset. ${why.message}`;
    throw new Failure({ ...why, message, hint: `Switch it off, or make ssh work. ${why.hint ?? ''}` });
  }
  if (there === undefined) return [];
  // A half-reset host no longer shows its cluster.
  if (candidate.kind === 'foreign' && !(await isBeingReset(there, master))) return [];
  const [{ etcd }, runtime] = await Promise.all([readMasterHost(there), runtimeOn(there)]);
  const holding = endpoint?.floating.length ? await readHolding(there, master.hostname, endpoint) : undefined;
  const hasProxyPod = (await readStaticPods(there)).all.some(({ container }) =>
    /haproxy|nginx|envoy/.test(container.image),
  );
  return [{ master, runtime, data: etcd?.dataDirectory ?? etcdData, holding, hasProxyPod }];
}

async function isBeingReset(there: HostReader, { hostname }: Master): Promise<boolean> {
  return (await hostnameOf(there)) === hostname && (await there.stat(ROLE_CHANGE)) !== undefined;
}

/** A Node is deleted last: by its role, the same command finds a master that etcd has already forgotten. */
export function planInPlaceRemoval(state: InPlaceRemoval & { readonly notes: readonly string[] }): Work {
  const { record: cluster, membershipPlan: plan, order, living, names, reach } = state;
  const { settings, here, externalEtcd } = cluster;
  const leave = (master: Master): readonly Step[] => {
    const host = living.find(one => one.master === master);
    const member = externalEtcd ? [] : removeMasterMember({ ...state, alive: [] }, master);
    if (host === undefined) return sequence(member);
    return sequence(onNode(master, stopSteps(host)), member, onNode(master, resetSteps(cluster, host)));
  };
  const staying = { ...cluster, settings: plan.settings };
  const saves = externalEtcd === undefined && order.masters.length > 0;
  const left = names.map(hostname => ({ hostname, address: '' }));
  const stages = stageSequence(
    {
      id: 'save',
      title: 'Save a snapshot',
      steps: saves ? sequence(etcdctl(settings), saveSnapshot(plan)) : [],
    },
    {
      id: 'remove',
      title: `Remove ${listed(names)}`,
      steps: sequence(...order.masters.map(leave)),
    },
    {
      id: 'tell',
      title: 'Update all masters',
      steps: sequence(
        settings.facts.clusterStatus ? clusterStatus({ ...settings, others: [] }, here, left) : [],
        shareVip({ cluster: staying, masters: [here, ...plan.settings.others], reach }, plan.healthyMasters),
        ...order.masters.map(({ hostname }) =>
          deleteNode(
            { id: `masters-forget-${hostname}`, title: `Delete the node ${hostname}` },
            apiAccess(here),
            hostname,
          ),
        ),
      ),
    },
  );
  const afterwards =
    order.masters.length === 0 ? [`${listed(names)}: already removed.`] : removedNotes(state);
  return {
    stages,
    notes: [...state.notes, ...afterwards],
    observers: externalEtcd ? [] : [etcdMembers([here, ...plan.settings.others])],
    summarize: host => summaryOf(host, settings, here, afterwards),
  };
}

/** Its apiserver uses only the etcd beside it, so the VIP and the clients leave first. */
function stopSteps({ runtime, holding }: Living): readonly Step[] {
  return sequence(
    begin,
    endSchedule(),
    endRenewal(),
    stopKubelet(),
    startRuntime(runtime),
    stopKeepalived(runtime),
    holding === undefined ? [] : releaseSitesVip(holding, runtime),
    stopPod('kube-apiserver', runtime),
  );
}

function resetSteps({ settings, pki = PKI }: Cluster, { runtime, data }: Living): readonly Step[] {
  const keys = { pki, etcd: { manifest: '', data: '' } };
  // `nodeFiles` knows only kubeadm's usual directories.
  const elsewhere = step({
    id: 'master-files',
    title: "Remove the master's other files",
    probe: async host => {
      const pods = await readStaticPods(host);
      const manifests = pods.all.map(({ container }) => container).filter(isRun(pods));
      const paths = [...manifests.map(({ path }) => path), ...authorities(keys), ...ownFiles(keys)];
      return present(host, [...new Set(paths)]);
    },
    plan: found => found.map(discard),
  });
  return sequence(
    rootCredentials(),
    discardOwnKey,
    stopPod('etcd', runtime),
    data === undefined ? [] : moveDataAside(data),
    elsewhere,
    nodeFiles(runtime),
    podNetwork(settings),
    end,
  );
}

function removedNotes({ order, living, record }: InPlaceRemoval): readonly string[] {
  const dead = order.masters.filter(one => living.every(({ master }) => master !== one));
  return [
    ...living.map(
      ({ master, data }) =>
        `${master.hostname} is reset.${data === undefined ? '' : ` etcd's data there, if any, stays in ${data}/member.before-….`}`,
    ),
    ...(dead.length === 0
      ? []
      : [
          `${namesOf(dead)} cannot be reached, and must not come back with the old disk: the kubelet there would register again.`,
        ]),
    ...(usesKeepalived(record.settings.vip)
      ? []
      : [
          `Take ${namesOf(order.masters)} out of what serves the cluster's endpoint, such as your load balancer.`,
        ]),
    keysLeftNote(namesOf(order.masters)),
  ];
}
