import { isIPv4 } from 'node:net';
import { membersRequest } from '../../cluster/access';
import { departureOf, figuresText, type Figures } from '../../cluster/etcd/departure';
import { alarmReport, listMembers } from '../../cluster/etcd/view';
import { memberAt, readMembership, type Membership } from '../../cluster/etcd/membership';
import { answerOf } from '../../cluster/etcd/answers';
import { isMachineOf } from '../../cluster/machine';
import { answered, run, until, type Change, type PlannedChanges } from '../../engine/change';
import { Failure, type FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { parsed } from '../../engine/json';
import { step, type Step } from '../../engine/step';
import { lacksAddress } from '../../hosts/ip';
import { ADMIN_CONF } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { assignedTo } from '../../inputs/own-address';
import { kubectl, type NodeObject } from '../../kubernetes/api/api';
import { heldByFinalizers } from '../../kubernetes/api/finalizers';
import { localEndpoint } from '../../kubernetes/kubeadm/api-endpoint';
import type { EtcdMember } from '../../kubernetes/etcd/cluster';
import { internalAddresses } from '../../kubernetes/masters/node';
import { giveTurn, masterSecret, parseTurn, TURN_KEY } from '../../kubernetes/masters/secret';
import { KUBE_SYSTEM } from '../../kubernetes/api/names';
import { removeMember, moveLeader } from '../etcd/member-addition';
import { noteLeft, type KeptData } from './kept';

/**
 * Removes this host's member from etcd through a remaining one,
 * after the leadership has moved there; not if that would cost the quorum.
 */
export function leaveEtcd(keptData: KeptData, membership: Membership): Step {
  const { path } = keptData;
  return step({
    id: 'leave-etcd',
    title: title(membership),
    probe: async host => {
      const left = (await host.stat(`${path}/left-etcd`)) !== undefined;
      return { left, now: left ? membership : await readMembership(host) };
    },
    plan: observed => (observed.left ? [] : leave(keptData, observed.now)),
  });
}

function title(membership: Membership): string {
  const departure = departureOf(membership);
  return 'figures' in departure
    ? `Remove ${membership.own.hostname} from etcd (${figuresText(departure.figures)})`
    : `Remove ${membership.own.hostname} from etcd`;
}

function leave(keptData: KeptData, membership: Membership): PlannedChanges {
  const departure = departureOf(membership);
  const { own, others, members, mine, access } = membership;
  if (departure.kind === 'alarm') throw new Failure(alarmReport(membership, [own, ...others]));
  if (departure.kind === 'costs-quorum') throw new Failure(quorumCost(own, departure.figures));
  const survivor = others.find(
    one => answerOf(membership, one).healthy && memberAt(members, one)?.learner === false,
  );
  if (departure.kind !== 'leaves' || mine === undefined || survivor === undefined) return noteLeft(keptData);
  const next = memberAt(members, survivor)?.id ?? '';
  return [
    answerOf(membership, own).leader === true ? moveLeader(own, survivor, next, access) : [],
    removeMember(
      `Remove ${own.hostname} from etcd's members, through ${survivor.hostname}`,
      survivor,
      mine.id,
      access,
    ),
    gone(membership, mine, survivor),
    noteLeft(keptData),
  ];
}

function gone({ own, access }: Membership, mine: EtcdMember, survivor: Master): Change {
  // The list has decimal IDs.
  const id = BigInt(`0x${mine.id}`).toString();
  const title = `${survivor.hostname} does not list ${own.hostname} as an etcd member any more`;
  const members = membersRequest(survivor.address, access);
  return until(answered(title, members, `^(?![^]*"id":\\s*${id}\\b)`), 60_000);
}

function quorumCost({ hostname }: Master, figures: Figures): FailureReport {
  return {
    code: 'quorum-needed',
    message: `${hostname} is needed: ${figuresText(figures)}. Nothing was removed.`,
    hint: `Repair etcd on ${figures.unhealthy.join(', ')}, or replace that master with readd-member; then run this again.`,
  };
}

/** After this time, the cluster counts as unreachable, and the notes say what is left to do there. */
const PATIENCE = '--request-timeout=10s';

/** Instructs the DaemonSet kube-el7-install-masters not to start etcd here again; not if the cluster does not answer, or the turn is a replacement's. */
export function keepEtcdStopped(membership: Membership): Step {
  const { hostname } = membership.own;
  return step({
    id: 'leave-turn',
    title: 'Keep etcd stopped here if the host joins again',
    probe: async host => {
      const found = await askCluster(host, membership, [
        ...['get', 'secret', masterSecret(hostname), '--namespace', KUBE_SYSTEM],
        ...['--output', `jsonpath=found:{.data.${TURN_KEY}}`],
      ]);
      const [, turn] = /^found:(.*)$/m.exec(found?.text ?? '') ?? [];
      if (turn === undefined) return undefined;
      const isNeeded = turn === '' || parseTurn(Buffer.from(turn, 'base64').toString('utf8')).kind !== 'wait';
      return isNeeded && (await askOwnNode(host, membership))?.isAnothers !== true
        ? found?.server
        : undefined;
    },
    plan: server => (server === undefined ? [] : sentTo(server, giveTurn(hostname, { kind: 'wait' }))),
  });
}

/**
 * Deletes this host's Node object after the kubelet has stopped, so that it is not created again.
 * Skips that if the cluster does not answer, or if another host has taken over the Node.
 */
export function deleteNode(membership: Membership): Step {
  const { hostname } = membership.own;
  return step({
    id: 'leave-node',
    title: `Delete the node ${hostname}, if the cluster answers`,
    probe: async host => {
      const recorded = membership.role.etcd?.address;
      // Without etcd's answer, a master with a new address cannot be distinguished from a copy of one that runs.
      if (membership.members === undefined && recorded !== undefined && (await lacksAddress(host, recorded)))
        return undefined;
      if (await isReplaced(host, membership)) return undefined;
      const [found, assigned] = await Promise.all([askOwnNode(host, membership), assignedTo(host)]);
      if (found?.node === undefined || found.isAnothers) return undefined;
      // Its node may still have the address that it had as a member.
      const own = [recorded, ...assigned.map(({ address }) => address)];
      const addresses = internalAddresses(found.node).filter(one => isIPv4(one));
      return addresses.length === 0 || addresses.some(one => own.includes(one)) ? found.server : undefined;
    },
    plan: server =>
      server !== undefined
        ? run(
            `kubectl delete node ${hostname}`,
            kubectl(...server, 'delete', 'node', hostname, '--ignore-not-found', '--timeout=60s'),
            90_000,
          )
        : [],
    diagnose: async (host, failure) => {
      const found = await askOwnNode(host, membership);
      return heldByFinalizers(failure, ['node', hostname], found?.node) ?? failure;
    },
  });
}

/** The Node of this host's name. It is another's if a replacement has registered, which may have this host's address, too. */
async function askOwnNode(host: HostReader, membership: Membership) {
  const found = await askCluster(host, membership, ['get', 'node', membership.own.hostname, '--output=json']);
  if (found === undefined) return undefined;
  const node = parsed(found.text) as NodeObject | undefined;
  return { node, server: found.server, isAnothers: (await isMachineOf(host, node)) === false };
}

/**
 * While both hosts run, their kubelets take turns in reporting the node's address, so etcd decides.
 * The other masters are asked: after a boot, a removed member may still list its old members.
 */
async function isReplaced(host: HostReader, { own, others, access, members, mine }: Membership) {
  const current = (await listMembers(host, others, access)) ?? members ?? [];
  return current.some(({ id, name }) => name === own.hostname && id !== mine?.id);
}

/**
 * The output of kubectl, and the flags for the apiserver that gave it; undefined if there is no such object, or no answer.
 * The other masters come first: a load balancer may still send requests to the apiserver here, which has lost its etcd.
 */
async function askCluster(host: HostReader, membership: Membership, args: readonly string[]) {
  if ((await host.stat(ADMIN_CONF)) === undefined) return undefined;
  const healthy = membership.others.filter(one => answerOf(membership, one).healthy);
  for (const server of [...healthy.map(one => [`--server=${localEndpoint(one)}`]), []]) {
    const command = kubectl(...server, ...args, PATIENCE);
    const { code, stdout, stderr } = await host.query(command, { timeoutMs: 20_000 });
    if (code === 0) return { text: stdout, server };
    if (stderr.includes('Error from server (NotFound)')) break;
  }
  return undefined;
}

function sentTo(server: readonly string[], change: Change): Change {
  if (change.kind !== 'run') return change;
  return { ...change, command: { ...change.command, args: [...server, ...change.command.args] } };
}
