import { Failure, type FailureReport } from '../../engine/failure';
import { listed } from '../../engine/format';
import { step, type Step } from '../../engine/step';
import type { MembershipPlan } from './replacement';

/** The last step of a run that cannot repair all that it was asked to: it fails after the other repairs are made. */
export function failIfUnfinished(membershipPlan: MembershipPlan): readonly Step[] {
  const report = unfinished(membershipPlan);
  if (report === undefined) return [];
  return [
    step({
      id: 'masters-finished',
      title: 'Check that no master was left out',
      probe: () => Promise.resolve(),
      plan: () => [],
      conclude: () => Promise.reject(new Failure(report)),
    }),
  ];
}

function unfinished({ pending, postponed, leftOut = [] }: MembershipPlan): FailureReport | undefined {
  const code = 'hosts-left-out';
  const names = listed(pending.map(({ master }) => master.hostname));
  if (postponed !== undefined)
    return {
      code,
      message: `etcd accepts writes again, but the repair of ${names} is left.`,
      hint: postponed,
    };
  if (leftOut.length === 0) return undefined;
  const left = listed(leftOut.map(({ name }) => name));
  return {
    code,
    message: `${pending.length === 0 ? 'The alarm is cleared' : `The repair of ${names} is done`}, but that of ${left} is not.`,
    hint: `When \`kubectl get nodes\` shows ${left} as Ready, run \`kube-el7-install readd-member\` again.`,
    seen: leftOut.map(({ name, detail }) => `${name}: ${detail}`),
  };
}
