import { withNetworkNotes } from '../../cluster/network/network-faults';
import { etcdMembers } from '../../cluster/observers/etcd-members';
import { masters } from '../../cluster/observers/masters';
import { listed } from '../../engine/format';
import { stageSequence } from '../../engine/schedule';
import { KUBELET_CONF } from '../../hosts/paths';
import type { Work } from '../../installer';
import { spare } from '../../kubernetes/etcd/cluster';
import { apiEndpoint, localEndpoint } from '../../kubernetes/kubeadm/api-endpoint';
import { removedNotes } from '../../steps/masters/removal';
import type { MembershipPlan } from '../../steps/masters/replacement';
import { summaryOf } from '../../steps/verify/summary';
import type { AddState, RemoveState } from './examine';
import { additionStages, removalEnd, removalStages, verifyStage, vipStage } from './stages';

export function planAddition(state: AddState): Work {
  if ('refusal' in state) return { stages: [], refused: state.refusal };
  const { request, membershipPlan, notes, alone, hasVip, otherNodes, site } = state;
  const first = hasVip ? [] : [vipStage(membershipPlan)];
  const stages =
    request.masters.length === 0
      ? stageSequence(...first, verifyStage(membershipPlan))
      : additionStages(membershipPlan, alone, { site, first });
  const afterwards = kubeletNotes(membershipPlan, otherNodes);
  if (hasVip) return { stages, notes, ...reporting(membershipPlan, afterwards) };
  const pause = `The API does not answer for about a minute, because the apiserver on ${membershipPlan.here.hostname} restarts with the VIP in its certificate. Pods keep running.`;
  return {
    stages,
    notes: [...notes, pause, ...afterwards],
    ...reporting(membershipPlan, afterwards),
  };
}

export function planRemoval(state: RemoveState): Work {
  if ('refusal' in state) return { stages: [], refused: state.refusal };
  const { request, membershipPlan, notes, alive, order, renewal } = state;
  if (order.masters.length === 0) {
    const done = [`${listed(request.masters)}: already removed.`];
    return { stages: removalEnd(state), notes: done, ...reporting(membershipPlan, done) };
  }
  const afterwards = removedNotes(order.masters, alive);
  return {
    stages: removalStages(state, renewal.steps),
    notes: [...notes, ...renewal.notes, ...afterwards],
    ...reporting(membershipPlan, afterwards),
  };
}

/** What the kubelets on these nodes need after their cluster got a VIP. */
function kubeletNotes({ settings, here }: MembershipPlan, names: readonly string[]): readonly string[] {
  if (names.length === 0) return [];
  return [
    `The kubelets on ${listed(names)} connect directly to ${here.hostname}, so they lose the API if it is down. When the VIP answers, run this as root on each of them; their pods keep running:`,
    `sed -i 's|${localEndpoint(here)}|${apiEndpoint(settings, here)}|' ${KUBELET_CONF} && systemctl restart kubelet`,
  ];
}

/** What is shown during the run, and its summary with these notes. */
function reporting(
  { settings, here }: MembershipPlan,
  notes: readonly string[],
): Pick<Work, 'observers' | 'summarize'> {
  const count = settings.others.length + 1;
  const members = `etcd has ${count === 1 ? 'one member' : `${count} members`}; ${spare(count)} may fail.`;
  return {
    observers: [etcdMembers([here, ...settings.others]), masters(settings, here)],
    summarize: host =>
      withNetworkNotes(host, { settings, here }, summaryOf(host, settings, here, [members, ...notes])),
  };
}
