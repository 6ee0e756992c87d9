import { isDeepStrictEqual } from 'node:util';
import type { MemberStatus } from '../../engine/event';
import type { HostReader } from '../../engine/host';
import type { Observer } from '../../engine/watch';
import type { Master } from '../../inputs/master';
import { kindsOf, memberOf } from '../../kubernetes/etcd/cluster';
import { answerOf, type MemberAnswer } from '../etcd/answers';
import { etcdView, type EtcdView } from '../etcd/view';

/** The interval: long enough not to cause load, short enough for a screen. */
const INTERVAL_MS = 5000;

/** How many rounds may show the leader and the sizes from earlier metrics, while the members and their health stay the same. */
const ROUNDS_WITHOUT_METRICS = 3;

/** Observes etcd's members for the screens; the first one is this host. Health is read in every round. */
export function etcdMembers(masters: readonly Master[]): Observer {
  let last: { readonly view: EtcdView; rounds: number } | undefined;
  const look = async (host: HostReader): Promise<EtcdView> => {
    if (last !== undefined && last.rounds < ROUNDS_WITHOUT_METRICS && areAllHealthy(last.view)) {
      const now = await etcdView(host, masters, 'unhealthy');
      last.rounds += 1;
      if (areAllHealthy(now) && isDeepStrictEqual(healthOf(now), healthOf(last.view)))
        return withEarlierMetrics(now, last.view);
    }
    last = { view: await etcdView(host, masters), rounds: 0 };
    return last.view;
  };
  return {
    intervalMs: INTERVAL_MS,
    observe: async host => {
      const view = await look(host);
      return masters.map(master => ({ type: 'member', member: memberStatusOf(view, masters, master) }));
    },
  };
}

/** Whether every member is a healthy voter. A learner's lag changes all the time. */
function areAllHealthy({ members, answers, alarms }: EtcdView): boolean {
  const healthy = [...answers.values()].filter(answer => answer.healthy);
  return (
    alarms.length === 0 && healthy.length === members?.length && members.every(({ learner }) => !learner)
  );
}

function healthOf({ members, answers }: EtcdView) {
  return { members, healthy: [...answers.values()].map(({ healthy }) => healthy) };
}

function withEarlierMetrics(now: EtcdView, earlier: EtcdView): EtcdView {
  const answers = [...now.answers].map(
    ([address, one]) => [address, { ...earlier.answers.get(address), ...one }] as const,
  );
  return { ...now, answers: new Map(answers) };
}

/** The current state of one member. If it does not answer, etcd's list shows whether it is absent, added and about to start, or unhealthy. */
export function memberStatusOf(view: EtcdView, masters: readonly Master[], master: Master): MemberStatus {
  const { hostname, address } = master;
  const { healthy, reason, roundTripMs, databaseBytes, ...answer } = answerOf(view, master);
  const lag = lagOf(view, answer);
  const role = roleOf(view, masters, master, answer);
  const alarms = alarmsOf(view, master);
  return {
    name: hostname,
    address,
    role,
    healthy,
    // Screens show tenths of a millisecond at most.
    ...(roundTripMs === undefined ? {} : { roundTripMs: Math.round(roundTripMs * 10) / 10 }),
    ...(databaseBytes === undefined ? {} : { databaseBytes }),
    ...(alarms.length === 0 ? {} : { alarms }),
    ...(lag === undefined ? {} : { lag }),
    ...(reason === undefined || healthy || role === 'absent' ? {} : { lastError: reason }),
  };
}

/** The types of a member's alarms; alarms without a member are shown at each. */
function alarmsOf({ alarms, members = [] }: EtcdView, master: Master): readonly string[] {
  const id = memberOf(members, master)?.id;
  return kindsOf(alarms.filter(({ member }) => member === '0' || member === id));
}

function roleOf(
  { started, members }: EtcdView,
  masters: readonly Master[],
  master: Master,
  answer: Partial<MemberAnswer>,
): MemberStatus['role'] {
  if (answer.learner === true) return 'learner';
  const listed = members && memberOf(members, master);
  // A new learner's own metric is 0 until it has applied its addition, and stays 0 if it starts from a snapshot.
  if (answer.learner === false && listed?.learner !== true)
    return answer.leader === true ? 'leader' : 'voter';
  if (listed !== undefined) {
    if (listed.name === '') return 'starting';
    return listed.learner ? 'learner' : 'voter';
  }
  return started && master === masters[0] ? 'starting' : 'absent';
}

/** How far a learner is behind the leader. */
function lagOf({ answers }: EtcdView, answer: Partial<MemberAnswer>): number | undefined {
  if (answer.learner !== true) return undefined;
  const leader = [...answers.values()].find(one => one.leader === true);
  if (leader?.committed === undefined || answer.applied === undefined) return undefined;
  return Math.max(0, leader.committed - answer.applied);
}
