import { etcdctlCommand } from '../../cluster/access';
import { awaitVoters, refuseUnknownMembers, withQuorum } from '../../cluster/etcd/health';
import { refuseAlarms, type EtcdView } from '../../cluster/etcd/view';
import { run, until, type Change } from '../../engine/change';
import { Failure } from '../../engine/failure';
import { sequence } from '../../engine/schedule';
import { step, type Step } from '../../engine/step';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { kubectl } from '../../kubernetes/api/api';
import { memberOf, peerUrl, quorumText } from '../../kubernetes/etcd/cluster';
import { attemptOf, giveTurn, MASTER_ANNOTATION } from '../../kubernetes/masters/secret';
import { KUBE_SYSTEM, staticPodName } from '../../kubernetes/api/names';
import { etcdSnapshot } from './snapshot';
import { etcdPromote, etcdStart } from './start';
import { noRoomForMember, withMetrics } from './transfer';
import {
  MEMBER_ADD,
  awaitMembers,
  newMember,
  observeAddition,
  votersBefore,
  type MemberAddition,
  memberAdditionOf,
} from './member-addition';

/** A new member does not start if its manifest lists other members than etcd has (etcdserver/api/membership, ValidateClusterAndAssignIDs). */
function refuseOutOfOrder({ members = [] }: EtcdView, { all, before, other, inOrder }: MemberAddition): void {
  const named = new Set([...before, other].map(({ hostname }) => hostname));
  const later = all.filter(one => !named.has(one.hostname) && memberOf(members, one) !== undefined);
  const [first] = later;
  if (inOrder !== true || first === undefined) return;
  throw new Failure({
    code: 'etcd-out-of-order',
    message: `${other.hostname} is not a member of etcd, but ${first.hostname}, a later master, is one: ${other.hostname} was a member before, and was reset or lost.`,
    hint: `To replace a former member, run: \`kube-el7-install readd-member ${other.hostname}\``,
  });
}

/** Adds a master to etcd as a member, as a learner if etcd supports that. If an interrupted run has already added it, it is used. */
export function etcdAdd(addition: MemberAddition): Step {
  const { other, all, before, learners } = addition;
  return step({
    id: `etcd-add-${other.hostname}`,
    title: title(addition),
    probe: async host => {
      const observed = await observeAddition(host, addition);
      const isDue = newMember(observed, addition) === undefined;
      const lack = isDue
        ? await noRoomForMember(host, await withMetrics(host, observed.view, all), other)
        : undefined;
      return { ...observed, lack, now: new Date() };
    },
    plan: observed => {
      const { started, members } = observed.view;
      if (started && members === undefined) return awaitMembers(addition);
      if (newMember(observed, addition) !== undefined) return [];
      refuseUnknownMembers(observed.view, all, addition.leaving);
      if (addition.clearing !== true) refuseAlarms(observed.view, all);
      refuseOutOfOrder(observed.view, addition);
      if (observed.lack !== undefined) throw new Failure(observed.lack);
      return [
        ...(learners ? [] : stage(addition, observed.now, observed.clusterId)),
        awaitVoters(before),
        run(
          `Add ${other.hostname} to etcd${learners ? ' as a learner' : ''}`,
          etcdctlCommand(
            addition.master,
            ...['member', 'add', other.hostname, `--peer-urls=${peerUrl(other)}`],
            ...(learners ? ['--learner'] : []),
          ),
          60_000,
          MEMBER_ADD,
        ),
      ];
    },
    // If etcd does not have it as a voter, its pod is stopped again.
    rollback: observed => {
      const staged = observed.view.members !== undefined && attemptOf(observed.turn) !== undefined;
      return staged && newMember(observed, addition) === undefined
        ? [giveTurn(other.hostname, { kind: 'wait' })]
        : [];
    },
    diagnose: (host, failure) => withQuorum(host, failure, before),
  });
}

function title(addition: MemberAddition): string {
  const { other, learners } = addition;
  const voters = votersBefore(addition);
  const now = quorumText(voters);
  return learners
    ? `Add ${other.hostname} to etcd as a learner (quorum ${now} stays)`
    : `Add ${other.hostname} to etcd (quorum ${now} becomes ${quorumText(voters + 1)}; writes stop for a second or two)`;
}

/**
 * Without learners, the new member counts for the quorum as soon as it is added, so its container must already run and wait for that.
 * If the quorum needs all members, the API does not work in between, so everything is configured beforehand.
 */
function stage({ other: { hostname } }: MemberAddition, now: Date, clusterId?: string): readonly Change[] {
  const attempt = String(now.getTime());
  const annotation = `go-template={{index .metadata.annotations "${MASTER_ANNOTATION}"}}`;
  const running = 'go-template={{range .status.containerStatuses}}{{if .state.running}}running{{end}}{{end}}';
  return [
    giveTurn(hostname, { kind: 'start', attempt }, { clusterId }),
    until(
      {
        kind: 'command',
        title: `${hostname} has prepared its etcd`,
        command: kubectl('get', 'node', hostname, '--output', annotation),
        matches: `"etcd": ?"start ${attempt}"`,
        unmet: `${hostname} has not reported it yet`,
      },
      5 * 60_000,
    ),
    until(
      {
        kind: 'command',
        title: `the container of etcd on ${hostname} runs, and waits to become a member`,
        command: kubectl(
          ...[
            'get',
            'pod',
            staticPodName('etcd-init', hostname),
            '--namespace',
            KUBE_SYSTEM,
            '--output',
            running,
          ],
        ),
        matches: '^running$',
      },
      5 * 60_000,
    ),
  ];
}

/** How one master's etcd becomes a member: snapshot, add, start, promote. */
export function memberAdditionSteps(settings: Settings, master: Master, other: Master): readonly Step[] {
  const addition = memberAdditionOf(settings, master, other);
  return sequence(etcdSnapshot(addition), addSteps(addition));
}

/** The part after the snapshot. */
export function addSteps(addition: MemberAddition): readonly Step[] {
  return sequence(etcdAdd(addition), etcdStart(addition), etcdPromote(addition));
}
