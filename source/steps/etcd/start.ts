import { apiAccess, etcdctlCommand, etcdHealthy } from '../../cluster/access';
import { awaitVoters, withQuorum } from '../../cluster/etcd/health';
import { isVoter } from '../../cluster/etcd/view';
import { answerOf } from '../../cluster/etcd/answers';
import { countVoters, missingQuorum } from '../../cluster/etcd/quorum';
import { podLines } from '../../cluster/causes/evidence';
import { run, until, type Change } from '../../engine/change';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { quorumOf, quorumText, spare } from '../../kubernetes/etcd/cluster';
import { nodeReports } from '../../kubernetes/masters/node';
import { attemptOf, giveTurn } from '../../kubernetes/masters/secret';
import { staticPodName } from '../../kubernetes/api/names';
import { runtimeOn } from '../../runtime';
import { databaseReceived, failedTransfer, withMetrics } from './transfer';
import {
  awaitMembers,
  awaitTurn,
  ID_TO_COME,
  newMember,
  observeAddition,
  votersBefore,
  type MemberAddition,
  type ObservedAddition,
  MEMBER_PROMOTE,
  removeMember,
} from './member-addition';
import { evidenceOn } from '../shared/master-condition';

/** For the images that a new master pulls, and for copying the data from the leader. */
const START_TIMEOUT_MS = 20 * 60_000;

/** Starts the new member's pod and waits until it runs. If it does not, it is removed from etcd again, and its pod is stopped. */
export function etcdStart(addition: MemberAddition): Step {
  const { other, before } = addition;
  const voters = votersBefore(addition);
  return step({
    id: `etcd-start-${other.hostname}`,
    title: addition.learners
      ? `Start etcd on ${other.hostname} (quorum ${quorumText(voters)} stays)`
      : `Wait for etcd on ${other.hostname} (quorum ${quorumText(voters + 1)})`,
    probe: async host => {
      const observed = await observeAddition(host, addition);
      const runs = answerOf(observed.view, other).healthy;
      return runs ? observed : { ...observed, view: await withMetrics(host, observed.view, addition.all) };
    },
    plan: observed => {
      const { started, members } = observed.view;
      if (started && members === undefined) return awaitMembers(addition);
      const member = newMember(observed, addition);
      // A member that can vote and has run is complete; the step that verifies etcd checks its health.
      const grown = member !== undefined && !member.learner && member.name !== '';
      if (grown || (member !== undefined && answerOf(observed.view, other).healthy)) return [];
      const title = `etcd on ${other.hostname} runs and is healthy`;
      const healthy = etcdHealthy(title, other.address);
      // Without learners, the API may not answer until it runs.
      const of = [
        ...(addition.learners ? [nodeReports(apiAccess(addition.master), other.hostname)] : []),
        ...databaseReceived(observed.view, other),
        healthy,
      ];
      const condition = of.length > 1 ? ({ kind: 'all', title, of } as const) : healthy;
      return [
        ...start(observed, addition),
        until(condition, START_TIMEOUT_MS),
        ...(addition.learners ? [] : [awaitVoters([...before, other])]),
      ];
    },
    rollback: observed => rollBackMember(observed, addition),
    diagnose: (host, failure) => withMember(host, failure, addition),
  });
}

/** Only for a member that has not run yet, or cannot vote: a new attempt moves its data aside. */
function start(observed: ObservedAddition, addition: MemberAddition): readonly Change[] {
  const member = newMember(observed, addition);
  const storedAttempt = attemptOf(observed.turn);
  // A voter was told to start before it was added. Without a quorum that cannot be read, and a new attempt would arrive once it runs.
  if (member?.learner === false && (storedAttempt !== undefined || observed.turn === undefined)) return [];
  // Each `member add` returns another id, so the data of an earlier attempt is never used for this one.
  const attempt = member?.id ?? ID_TO_COME;
  if (storedAttempt === attempt) return [];
  const options = { clusterId: observed.clusterId, access: apiAccess(addition.master) };
  return [giveTurn(addition.other.hostname, { kind: 'start', attempt }, options)];
}

/** Restores the previous members, if the quorum allows it and no voter is lost. */
function rollBackMember(observed: ObservedAddition, addition: MemberAddition): readonly Change[] {
  const { other, before, master } = addition;
  const { members } = observed.view;
  const waiting = giveTurn(other.hostname, { kind: 'wait' });
  const member = newMember(observed, addition);
  if (members === undefined) return [];
  if (member === undefined) return attemptOf(observed.turn) === undefined ? [] : [waiting];
  // The new member does not count as healthy, so this is the quorum that its removal needs.
  const after = countVoters(observed.view, before);
  const removable = member.learner || member.name === '';
  if (!removable || missingQuorum({ after }) !== undefined) return [];
  return [
    removeMember(
      `Remove ${other.hostname} from etcd again (quorum ${quorumText(votersBefore(addition))} as before)`,
      master,
      member.id,
    ),
    waiting,
  ];
}

/** The last log lines of the new member's container, or why its host has none yet, and the effect on the others. */
async function withMember(host: HostReader, timeout: FailureReport, addition: MemberAddition) {
  const { master, other, before, learners } = addition;
  const lines = await podLines(host, staticPodName('etcd-init', other.hostname));
  const failure =
    lines.length > 0
      ? { ...timeout, seen: [...(timeout.seen ?? []), ...lines] }
      : await evidenceOn(host, timeout, master, other.hostname);
  const report = await withQuorum(host, failure, before);
  if (report.code === 'etcd-not-healthy' && (learners || before.length > 1)) return report;
  if (failure.code !== 'timed-out') return report;
  const transfer = await failedTransfer(host, other);
  const message = `etcd on ${other.hostname} did not start as a member: ${(transfer ?? failure).message}`;
  const fix = transfer?.hint ?? `Fix the cause that the last lines show on ${other.hostname}.`;
  if (learners || quorumOf(votersBefore(addition) + 1) <= before.length) {
    return {
      ...report,
      code: 'etcd-member-not-started',
      message: `${message} The other members are unchanged.`,
      hint: `${fix} Then run again.`,
    };
  }
  const { advice } = await runtimeOn(host);
  return {
    ...report,
    code: 'etcd-member-not-started',
    message: `${message} It counts for the quorum since it was added, so etcd accepts no writes until it runs.`,
    hint: `${fix} Its etcd then starts by itself, and nothing is lost. See \`${advice.all('etcd')}\` there. Run again once \`kube-el7-install status\` shows it as healthy.`,
  };
}

/**
 * Promotes the new member to a voter once it has caught up, and waits until all members have the same leader. Then lets its master's
 * control plane start, which uses only this member. An interrupted run continues from the state in the Secret.
 */
export function etcdPromote(addition: MemberAddition): Step {
  const { other, before } = addition;
  const masters = [...before, other];
  return step({
    id: `etcd-promote-${other.hostname}`,
    title: title(addition),
    probe: host => observeAddition(host, addition),
    plan: observed => {
      const { started, members } = observed.view;
      if (started && members === undefined) return awaitMembers(addition);
      const voter = isVoter(observed.view, other) && newMember(observed, addition) !== undefined;
      if (voter && observed.turn === undefined) return awaitTurn(addition.master, other);
      if (voter && observed.turn?.kind === 'wait') return forgotten(observed, addition);
      if (voter && observed.turn?.kind !== 'start') return [];
      const attempt = attemptOf(observed.turn) ?? newMember(observed, addition)?.id ?? ID_TO_COME;
      return [
        ...promote(observed, addition),
        awaitVoters(masters),
        giveTurn(other.hostname, { kind: 'vote', attempt }, { access: apiAccess(addition.master) }),
      ];
    },
    rollback: observed => rollBackMember(observed, addition),
    diagnose: (host, failure) => withMember(host, failure, addition),
  });
}

/**
 * If the Secret was lost and created again, the attempt of a running voter is unknown, and its control plane would wait forever.
 * The instruction `cluster` keeps everything running until its pods are replaced.
 */
function forgotten({ view }: ObservedAddition, { other }: MemberAddition): readonly Change[] {
  return answerOf(view, other).healthy ? [giveTurn(other.hostname, { kind: 'cluster' })] : [];
}

function title(addition: MemberAddition): string {
  const { other, learners } = addition;
  const count = votersBefore(addition) + 1;
  const quorum = `quorum ${quorumText(count)}, may lose ${spare(count)}`;
  return learners
    ? `Make ${other.hostname} a voter in etcd (${quorum})`
    : `Wait until ${count} members of etcd agree (${quorum})`;
}

function promote(observed: ObservedAddition, addition: MemberAddition): readonly Change[] {
  const { master, other, learners } = addition;
  const member = newMember(observed, addition);
  if (!learners || member?.learner === false) return [];
  return [
    run(
      `Promote ${other.hostname} from learner to voter`,
      etcdctlCommand(master, 'member', 'promote', member?.id ?? ID_TO_COME),
      60_000,
      MEMBER_PROMOTE,
    ),
  ];
}
