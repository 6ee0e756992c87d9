import { apiAccess, etcdRequest } from '../../../cluster/access';
import type { Diagnosis } from '../../../cluster/diagnosis';
import { askMember } from '../../../cluster/etcd-answers';
import { dataFault } from '../../../cluster/etcd-data';
import { etcdView, type EtcdView } from '../../../cluster/etcd-view';
import { clusterName, readRecord, type ClusterRecord } from '../../../cluster/record';
import { readStored } from '../../../cluster/stored';
import type { FailureReport } from '../../../engine/failure';
import type { HostReader, HttpOutcome } from '../../../engine/host';
import { listed } from '../../../engine/words';
import type { Master } from '../../../inputs/master';
import { askApi, type Node } from '../../../kubernetes/api';
import { fullnessText, isNearlyFull, memberOf, type EtcdMember } from '../../../kubernetes/etcd-cluster';
import { hasLearners } from '../../../kubernetes/etcd-manifests';
import { swapName } from '../../../kubernetes/etcd-swap';
import { askNodes, internalAddress, isHeard, isReady, masterReport } from '../../../kubernetes/master-node';
import { MASTERS_NAMESPACE } from '../../../kubernetes/master-secret';
import { continuedBy, unfinishedAttempt, progressOf, type Attempt } from '../../restore/attempt';
import { findLivePeers, type LivePeers } from '../../restore/opened';
import { OWN, findSources } from '../../restore/sources';
import {
  examined,
  isForeign,
  type Common,
  type Seen,
  compareWhereDoubtful,
  withComparison,
  etcdWords,
} from './conditions';
import { verdictOf } from './verdict';
import type { Examined } from './verdict-parts';

/**
 * Examines etcd's members from this master, and what can be done; undefined if this host is not a master.
 * Reads only. `only` selects the masters to repair. `also` is a snapshot in another directory, which is checked if the quorum is lost.
 */
export async function examine(
  host: HostReader,
  also?: string,
  only?: readonly string[],
): Promise<Diagnosis | undefined> {
  const record = await readRecord(host);
  if (record === undefined) return undefined;
  const diagnosis = verdictOf(
    await survey(host, record),
    only?.map(name => name.toLowerCase()),
  );
  const begun = await unfinishedAttempt(host);
  const fault = begun === undefined ? await dataFault(host, record.here) : undefined;
  // Missing data can be restored. With wrong data, this host knows neither the members nor what they have.
  if (fault !== undefined && fault.code !== 'etcd-data-missing') return misled(diagnosis, fault);
  if (diagnosis.verdict !== 'quorum-lost' && begun === undefined) return diagnosis;
  const mayGiveUp = begun !== undefined && (await progressOf(host, begun)) !== 'replaced';
  if (begun?.rollsBack !== undefined) return rollingBack(diagnosis, begun, mayGiveUp);
  const there = mayGiveUp ? await findLivePeers(host, record) : undefined;
  if (there?.healthy === true || (there?.answering ?? []).length > 0) return givenUp(diagnosis, there);
  const { sources, rejected } = await findSources(host, record, also === OWN ? undefined : also);
  const unusable = rejected.map(({ id, reason }) => `${id} cannot be used: ${reason}.`).join(' ');
  const hint =
    `${begun === undefined ? (diagnosis.hint ?? '') : GO_ON}${mayGiveUp ? ` ${OR_GIVE_UP}` : ''} ${unusable}`.trim();
  const summary =
    begun === undefined ? diagnosis.summary : 'A restore of etcd was started here, and is not finished.';
  return {
    ...diagnosis,
    verdict: 'quorum-lost',
    summary,
    hint,
    readd: [],
    willDo: RESTORED,
    sources,
    ...(mayGiveUp ? { mayGiveUp: true } : {}),
  };
}

function misled(diagnosis: Diagnosis, { message, hint = '' }: FailureReport): Diagnosis {
  return { ...diagnosis, verdict: 'wait', summary: message, hint, readd: [], willDo: [] };
}

/** No source is offered: the newest one would be the data that the operator wants to discard. */
function rollingBack(diagnosis: Diagnosis, begun: Attempt, mayGiveUp: boolean): Diagnosis {
  const abort = ' Or abort it, and keep all data: `kube-el7-install readd-member --give-up-restore`.';
  return {
    ...diagnosis,
    verdict: 'wait',
    summary: `etcd is being taken back to ${begun.source}, and that is not finished.`,
    hint: `If the run was interrupted, continue it: \`${continuedBy(begun)}\`.${mayGiveUp ? abort : ''}`,
    readd: [],
    willDo: [],
    againForS: 0,
    ...(mayGiveUp ? { mayGiveUp: true } : {}),
  };
}

const GO_ON = 'Continue it, from the same source: finished steps are not repeated.';

const OR_GIVE_UP =
  'Nothing has been replaced yet: you can abort it as soon as another master is back, or at once with --give-up-restore.';

/** The other members are back: the files that the restore has hidden are restored, and nothing is created again. */
function givenUp(
  diagnosis: Diagnosis,
  { answering = [], elsewhere = [], healthy = false }: Partial<LivePeers> = {},
): Diagnosis {
  const who = healthy
    ? 'etcd here has its quorum again'
    : `${listed(answering)} ${answering.length === 1 ? 'is' : 'are'} back${elsewhere.length === 0 ? '' : `, with another cluster on ${listed(elsewhere)}`}`;
  return {
    ...diagnosis,
    verdict: 'give-up',
    mayGiveUp: true,
    summary: `A restore of etcd was started here and has replaced nothing, and ${who}.`,
    hint: 'Aborting it loses no data, and what it has saved is kept. Afterwards, check whether all members are healthy.',
    readd: [],
    willDo: GIVEN_UP,
    againForS: 0,
  };
}

const GIVEN_UP = [
  "restore etcd's manifest, which was hidden, with the data that etcd has here",
  'start the control plane here again, unchanged',
  'remove the copies that the restore has made, and its record',
];

/** The actions of a restore, for people. */
const RESTORED = [
  "keep etcd's data on this host: it is moved aside, never deleted",
  'create a cluster of one member from the source, with a new identity',
  'make the apiserver here use only that member',
  'start the control plane, and verify that it works',
  'afterwards, replace each lost master: a new disk, join it, then this again',
];

/** The input of the diagnosis. */
export async function survey(host: HostReader, record: ClusterRecord): Promise<Examined> {
  const { here, masters } = record;
  const order = [here, ...masters.filter(one => one !== here)];
  const asked = askNodes(host, apiAccess(here));
  const [view, nodes = [], before] = await Promise.all([
    etcdView(host, order),
    asked,
    asked.then(all => identitiesBefore(host, masters, all ?? [])),
  ]);
  const members = view.members ?? [];
  const [own, looked] = await Promise.all([
    askIdentity(host, here),
    Promise.all(masters.map(master => look(host, record, { view, nodes, before }, master))),
  ]);
  const { alarms } = view;
  // The list of members is from the first one that answers.
  const clusterId = own.clusterId ?? looked.find(one => one.clusterId !== undefined)?.clusterId;
  const common: Common = {
    here,
    members,
    full: alarms.filter(({ kind }) => kind === 'NOSPACE').map(({ member }) => member),
    ...(clusterId === undefined ? {} : { clusterId }),
  };
  const voters = members.filter(({ learner }) => !learner);
  const voting = masters.filter(master => memberOf(voters, master) !== undefined);
  const compared = await compareWhereDoubtful(host, record, alarms, looked, voting);
  const clock = commonClock(looked);
  const seen = looked.map(({ clockMs = clock, ...one }) =>
    withComparison({ ...one, clockMs: clockMs - clock }, compared, voters.length),
  );
  const found = seen.map(one => examined(one, common));
  // Members list each other at the port for peers: if a firewall blocks it everywhere, they may all run without a leader.
  const isListed = members.length > 0;
  const answers = seen.flatMap(one => {
    const { master, answer, node } = one;
    const member =
      memberOf(voters, master) ??
      (node === undefined ? undefined : memberOf(voters, { ...master, address: node.address }));
    return (isListed && member === undefined) || isForeign(one, common) ? [] : [answer];
  });
  const alive = answers.filter(({ roundTripMs }) => roundTripMs !== undefined).length;
  const known = found.flatMap(({ name, id, outgoing, newAddress }) => [
    id,
    outgoing,
    newAddress && memberOf(members, { hostname: name, address: newAddress })?.id,
  ]);
  return {
    cluster: clusterName(record),
    here: here.hostname,
    members: found,
    ready: nodes.filter(isReady).map(({ metadata }) => metadata.name),
    heard: nodes.filter(isHeard).map(({ metadata }) => metadata.name),
    ...(isListed || alive === 0 ? { voters: voters.length } : { voters: masters.length, unlisted: true }),
    alive,
    healthy: answers.filter(({ healthy }) => healthy).length,
    led: answers.filter(({ hasLeader }) => hasLeader === true).length,
    strangers: members.filter(({ id }) => !known.includes(id)),
    rivals: seen.flatMap(one =>
      isForeign(one, common) && (one.answer.healthy || isMissed(one, members)) ? [one.master.hostname] : [],
    ),
    alarms,
    nearlyFull: new Map(
      seen
        .filter(({ answer }) => isNearlyFull(answer))
        .map(({ master, answer }) => [master.hostname, fullnessText(answer)] as const),
    ),
    ...(compared === undefined ? {} : { compared }),
    learners: hasLearners(record.settings),
  };
}

type Identity = Pick<Seen, 'clusterId' | 'clockMs'>;

/** What was asked first, all at the same time. */
interface Overview {
  readonly view: EtcdView;
  readonly nodes: readonly Node[];
  /** By hostname: what answers at the recorded address of a master whose node has another address, or that has no node. */
  readonly before: ReadonlyMap<string, Identity>;
}

function nodeOf(nodes: readonly Node[], master: Master) {
  const node = nodes.find(({ metadata }) => metadata.name === master.hostname);
  // A node with only IPv6 addresses does not show where its etcd is.
  return { node, address: node && (internalAddress(node, master.address) ?? master.address) };
}

/** Such an address usually has no host any more, so each request waits for its timeout. */
async function identitiesBefore(host: HostReader, masters: readonly Master[], nodes: readonly Node[]) {
  const moved = masters.filter(master => nodeOf(nodes, master).address !== master.address);
  return new Map(
    await Promise.all(moved.map(async one => [one.hostname, await askIdentity(host, one)] as const)),
  );
}

async function look(
  host: HostReader,
  { here }: ClusterRecord,
  { view, nodes, before }: Overview,
  master: Master,
): Promise<Seen> {
  const { members = [] } = view;
  const { node, address } = nodeOf(nodes, master);
  const now = address === undefined ? master : { ...master, address };
  // It was already replaced at its new address, before the record was updated.
  const answers = memberOf(members, now) === undefined ? master : now;
  const asked =
    answers === master || answers.address === master.address
      ? view.answers.get(master.hostname)
      : await askMember(host, answers);
  const answer = asked ?? { healthy: false };
  const known = answers.address === master.address ? before.get(master.hostname) : undefined;
  const isSilent = answer.roundTripMs === undefined && address === master.address;
  const [identity, stored, said] = await Promise.all([
    // Only the port for health may be closed.
    known ?? (isSilent ? {} : askIdentity(host, answers)),
    nodes.length === 0 ? undefined : readStored(host, apiAccess(here), master.hostname),
    etcdWords(host, here, master, { answer, node }),
  ]);
  const swapping =
    answer.healthy && stored?.turn.kind === 'cluster' && (await isSwapping(host, here, answers));
  const report = node && masterReport(node);
  return {
    master,
    answer,
    ...identity,
    ...(address === undefined
      ? {}
      : { node: { address, ready: isReady(node as Node), ...(report === undefined ? {} : { report }) } }),
    ...(stored === undefined ? {} : { turn: stored.turn }),
    ...(swapping ? { swapping } : {}),
    ...(said === undefined ? {} : { said }),
  };
}

/** Whether the replacement of a master's etcd pod is not finished. The init pod accepts clients only from its own host, so nothing listens on that address. */
async function isSwapping(host: HostReader, here: Master, master: Master): Promise<boolean> {
  const path = `/apis/batch/v1/namespaces/${MASTERS_NAMESPACE}/jobs/${swapName(master)}`;
  const [clients, job] = await Promise.all([
    host.request(etcdRequest(master.address, '/health', { port: 'clients' })),
    askApi(host, apiAccess(here), path),
  ]);
  return job.kind === 'found' || ('error' in clients && clients.error.includes('ECONNREFUSED'));
}

/** The cluster ID of a member, and the offset of its clock: both are in the headers of any answer from the peer port. */
async function askIdentity(host: HostReader, { address }: Master): Promise<Identity> {
  const answer = await host.request(etcdRequest(address, '/members', { port: 'peers' }));
  if (!('status' in answer)) return {};
  const clusterId = answer.headers['x-etcd-cluster-id'];
  const clockMs = clockAhead(answer);
  return {
    ...(clusterId === undefined ? {} : { clusterId }),
    ...(clockMs === undefined ? {} : { clockMs }),
  };
}

/** How far the clock of most masters is ahead of this host's, whose own clock may be the wrong one. With two masters, this host's counts. */
function commonClock(seen: readonly Seen[]): number {
  const clocks = seen.flatMap(({ clockMs }) => clockMs ?? []).sort((one, other) => one - other);
  return clocks.length < 3 ? 0 : (clocks[Math.floor(clocks.length / 2)] ?? 0);
}

/** Whether the cluster's data has this master as a member, but etcd does not: somebody has restored it by hand. After `readd-member`, the lost masters are out. */
function isMissed({ master, turn }: Seen, members: readonly EtcdMember[]): boolean {
  return turn?.kind === 'cluster' && memberOf(members, master) === undefined;
}

/** The Date header has whole seconds; undefined without it. */
function clockAhead(answer: Extract<HttpOutcome, { readonly status: number }>): number | undefined {
  const date = Date.parse(answer.headers['date'] ?? '');
  return Number.isNaN(date) ? undefined : date + 500 - (Date.now() - answer.roundTripMs / 2);
}
