import { apiAccess } from '../../cluster/access';
import { awaitVoters, withQuorum } from '../../cluster/etcd/health';
import { etcdView } from '../../cluster/etcd/view';
import { answerOf } from '../../cluster/etcd/answers';
import { Failure } from '../../engine/failure';
import { step, type Step } from '../../engine/step';
import type { Master } from '../../inputs/master';
import { memberOf, quorumText, spare } from '../../kubernetes/etcd/cluster';
import { masterSecret, masterSecretPath } from '../../kubernetes/masters/secret';
import { KUBE_SYSTEM } from '../../kubernetes/api/names';
import { deleteNode } from '../node/delete-node';
import { handVipOver } from '../vip/hand-vip-over';
import { awaitMembers, removeMember, moveLeader } from '../etcd/member-addition';
import { tooFewWithout, type Removal } from './removal';

/** Removes a master's member from etcd. Before that, another master takes the VIP and the leadership, if that master has them. */
export function removeMasterMember(removal: Removal, master: Master): Step {
  const { record, order } = removal;
  const earlier = order.masters.slice(0, order.masters.indexOf(master));
  const { here, healthyMasters } = removal.membershipPlan;
  const { hostname } = master;
  return step({
    id: `masters-leave-${hostname}`,
    title: title(removal, master),
    probe: host => etcdView(host, record.masters),
    plan: view => {
      const { members } = view;
      if (members === undefined) return awaitMembers({ all: [here] });
      const member = memberOf(members, master);
      if (member === undefined) return [];
      // While the plan is shown, those that leave before this one are still members.
      const left = members.filter(one => earlier.every(gone => memberOf(members, gone) !== one));
      const refusal = tooFewWithout({ ...view, members: left }, record.masters, master);
      if (refusal !== undefined) throw new Failure(refusal);
      const answer = answerOf(view, master);
      return [
        awaitVoters(healthyMasters),
        answer.healthy && removal.alive.includes(master)
          ? handVipOver({ ...record, masters: [...healthyMasters, master] }, master, { permanent: true })
          : [],
        answer.leader === true ? moveLeader(master, here, memberOf(members, here)?.id ?? '') : [],
        removeMember(`Remove ${hostname}'s member ${member.id} from etcd`, here, member.id),
      ];
    },
    diagnose: (host, failure) => withQuorum(host, failure, healthyMasters),
  });
}

function title({ order }: Removal, { hostname }: Master): string {
  const text = `Remove ${hostname} from etcd`;
  const voters = order.voters.get(hostname);
  if (voters === undefined) return text;
  const left = voters - 1;
  return `${text} (quorum ${quorumText(voters)} becomes ${quorumText(left)}, may lose ${spare(left)})`;
}

/** Deletes the node of a removed master, and the files that the cluster stores for it. */
export function forget(here: Master, { hostname }: Master): Step {
  const names = {
    id: `masters-forget-${hostname}`,
    title: `Delete the node ${hostname} and its stored files`,
  };
  const words = ['secret', masterSecret(hostname), '--namespace', KUBE_SYSTEM];
  return deleteNode(names, apiAccess(here), hostname, [{ path: masterSecretPath(hostname), words }]);
}
