import { isMet } from '../../engine/condition';
import { answered, until, type Change, type Probe, type Condition } from '../../engine/change';
import { Failure, type FailureReport } from '../../engine/failure';
import { okBody, type HostReader } from '../../engine/host';
import { mastersText, namesOf, type Master } from '../../inputs/master';
import { type Vip, usesKeepalived, routerIdText } from '../../inputs/vip-mode';
import type { Settings } from '../../inputs/settings';
import { apiRequest } from '../../kubernetes/api/api';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { type EtcdMember, memberOf, quorumOf } from '../../kubernetes/etcd/cluster';
import { runtimeOn } from '../../runtime';
import { etcdctlText, etcdHealthy, etcdVotes, apiAccess } from '../access';
import { alarmReport, etcdView, type EtcdView } from './view';
import { answerOf } from './answers';
import { withEvidence, explain } from '../causes/evidence';

const HEALTHY_TIMEOUT_MS = 5 * 60_000;

/** The condition that etcd on a master is healthy. */
export function etcdHealthyOn(master: Master): Probe {
  return etcdHealthy(`etcd on ${master.hostname} is healthy`, master);
}

/** The condition that the etcd of all these masters is healthy, can vote and has a leader. */
export function areVoters(masters: readonly Master[]): readonly Probe[] {
  return masters.flatMap(master => [etcdHealthyOn(master), etcdVotes(master)]);
}

/** Waits until all these masters are healthy voters at the same time: before a change during which one more failure would cost the quorum, and after it. */
export function awaitVoters(masters: readonly Master[]): Change {
  const title = `etcd on ${namesOf(masters)} is healthy, can vote and has a leader`;
  return until({ kind: 'all', title, of: areVoters(masters) }, HEALTHY_TIMEOUT_MS);
}

/** The same while an alarm is raised, which makes all members unhealthy: waits until each can vote and has a leader. */
export function awaitVotersBehindAlarm(masters: readonly Master[]): Change {
  const title = `etcd on ${namesOf(masters)} can vote and has a leader`;
  return until({ kind: 'all', title, of: masters.map(etcdVotes) }, HEALTHY_TIMEOUT_MS);
}

/** Reports an alarm if there is one, otherwise the log of etcd's container. */
export async function withAlarm(
  host: HostReader,
  failure: FailureReport,
  all: readonly Master[],
): Promise<FailureReport> {
  const view = await etcdView(host, all);
  if (view.alarms.length > 0) return alarmed(failure, view, all);
  return withEvidence(host, failure, ['etcd-init', 'etcd-cluster']);
}

function alarmed(failure: FailureReport, view: EtcdView, all: readonly Master[]): FailureReport {
  const { seen = [] } = failure;
  return { ...alarmReport(view, all), ...(seen.length > 0 && { seen }) };
}

/** Reports the alarm, or the unhealthy member and its effect on the quorum, if that is why a step failed. */
export async function withQuorum(
  host: HostReader,
  failure: FailureReport,
  all: readonly Master[],
): Promise<FailureReport> {
  const view = await etcdView(host, all);
  const { members = [] } = view;
  if (view.alarms.length > 0) return alarmed(failure, view, all);
  const voters = members.filter(member => !member.learner).length;
  const unhealthy = all.filter(master => {
    const member = memberOf(members, master);
    return member?.learner === false && !answerOf(view, master).healthy;
  });
  if (unhealthy.length === 0) return failure;
  // Without a quorum all members are unhealthy: name those that do not answer.
  const silent = unhealthy.filter(master => answerOf(view, master).roundTripMs === undefined);
  const blamed = silent.length > 0 ? silent : unhealthy;
  const names = blamed.map(({ hostname }) => hostname).join(', ');
  const left = voters - blamed.length;
  const { advice } = await runtimeOn(host);
  const state =
    left >= quorumOf(voters)
      ? 'etcd keeps running, but the installer changes nothing while a member is unhealthy'
      : 'etcd accepts no writes until one more answers';
  return {
    code: 'etcd-not-healthy',
    message: `etcd on ${names} is not healthy: ${left} of ${voters} voters are left, and the quorum is ${quorumOf(voters)}, so ${state}.`,
    hint: `On ${names}, check \`${advice.all('etcd')}\` and \`${advice.logs}\` of that container, fix the cause, and run again.`,
    seen: [
      ...(failure.seen ?? []),
      ...blamed.map(master => `${master.hostname}: ${answerOf(view, master).reason ?? 'no answer'}`),
    ],
  };
}

/**
 * Refuses to continue if the address of an etcd member is not that of a master: the member counts for the quorum, but may be down.
 * Members that are about to be removed are allowed.
 */
export function refuseUnknownMembers(
  { members = [] }: EtcdView,
  all: readonly Master[],
  leaving: readonly string[] = [],
): void {
  const known = [...leaving, ...all.map(master => memberOf(members, master)?.id)];
  const unknown = members.find(({ id }) => !known.includes(id));
  if (unknown === undefined) return;
  throw new Failure({
    code: 'etcd-other-member',
    message: unknownMemberText(unknown, namesOf(all)),
    hint: `Add that host to --masters. ${unknownMemberFix(unknown, all[0])}`,
  });
}

/** A member that none of the masters runs, in one or two sentences. */
export function unknownMemberText({ name, peerUrls, learner }: EtcdMember, masters: string): string {
  const who = name === '' ? 'a member that has never run' : `the member "${name}"`;
  const counts = learner ? '' : ' It counts for the quorum.';
  return `etcd has ${who} at ${peerUrls.join(', ')}, which is not one of the masters ${masters}.${counts}`;
}

/** How it is removed, through the etcd of a master. */
export function unknownMemberFix({ id }: EtcdMember, through: Master | undefined): string {
  const command = through === undefined ? '' : `: \`${etcdctlText(through, 'member', 'remove', id)}\``;
  return `If it is lost for good, or was left over, remove it from etcd first${command}.`;
}

/** The condition that one apiserver is healthy, at its own address or through another one. */
export function apiserverHealthy(title: string, master: Master, address = master.address): Probe {
  return answered(title, apiRequest({ ...apiAccess(master), address }, '/healthz'), '^ok');
}

export function apiserverHealthyOn(master: Master): Probe {
  return apiserverHealthy(`the apiserver on ${master.hostname} is healthy`, master);
}

/** The condition that the API answers at the VIP; undefined without a VIP. */
export function endpointHealthy({ vip }: Settings, master: Master): Condition | undefined {
  return vip && apiserverHealthy(`the API answers at ${vip.endpoint}`, master, vip.endpoint);
}

/**
 * The report on a VIP that does not work although this host's apiserver is healthy: kubeadm and the kubelets only report a timeout.
 * Undefined if the VIP is not the problem.
 */
export async function silentEndpoint(
  host: HostReader,
  settings: Settings,
  master: Master,
  failure: FailureReport,
): Promise<FailureReport | undefined> {
  const { vip } = settings;
  const endpoint = endpointHealthy(settings, master);
  if (vip === undefined || endpoint?.kind !== 'request') return undefined;
  const [own, through] = await Promise.all([
    isMet(host, apiserverHealthy('', master)),
    host.request(endpoint.request),
  ]);
  if (!own || okBody(through) !== undefined) return undefined;
  const reason = 'error' in through ? through.error : `it answers ${through.status}`;
  const line = `${endpoint.request.url}: ${reason}`;
  return usesKeepalived(vip)
    ? silentKeepalived(host, vip, master, failure, line)
    : silentLoadBalancer(vip, allMasters(settings, master), failure, line);
}

function silentLoadBalancer(vip: Vip, masters: readonly Master[], failure: FailureReport, line: string) {
  const targets = mastersText(masters);
  return {
    code: 'endpoint-silent',
    message: `The apiserver on ${masters[0]?.hostname ?? 'this host'} is healthy, but the load balancer ${vip.endpoint} does not forward to it.`,
    hint: `Make it forward TCP 6443 to port 6443 of ${targets}, with a health check by HTTPS to /healthz. A master must be able to reach itself through it: on an AWS network load balancer, turn client IP preservation off. Then run again.`,
    seen: [...(failure.seen ?? []), line],
  };
}

async function silentKeepalived(
  host: HostReader,
  vip: Vip,
  master: Master,
  failure: FailureReport,
  line: string,
): Promise<FailureReport> {
  const report: FailureReport = {
    code: 'endpoint-silent',
    message: `The apiserver on ${master.hostname} is healthy, but does not answer at the VIP ${vip.endpoint}, which keepalived should have set on this host.`,
    hint: `Check keepalived's log below, whether \`ip addr\` shows the VIP on one master, and whether another VRRP router on this network uses the ${routerIdText(vip)} (VIP_ROUTER_ID). Then run again.`,
    seen: [line],
  };
  const { seen = [] } = await withEvidence(host, { ...report, seen: [] }, ['keepalived']);
  // The kubelet also logs failed connections to the VIP; those are the symptom, not the cause.
  const cause = explain(
    seen.filter(one => !/dial tcp|i\/o timeout/.test(one)),
    await runtimeOn(host),
  );
  return { ...report, ...cause, seen: [...(failure.seen ?? []), ...seen, line] };
}
