// A master that is reverted to a state from before a rotation of the CAs runs, but cannot talk to the others.
import type { ExaminedMember } from '../cluster/diagnosis';
import { UNKNOWN_CA } from '../cluster/etcd/answers';
import { listed } from '../engine/format';

const DETAIL = 'its etcd has a certificate from another CA';
const REVERTED = 'was reverted to a state from before `certs rotate-ca`';
const RESET = '`kube-el7-install reset --accept-data-loss`';

/** Replaces OpenSSL's error for another master. Use it only if this host's own certificates are valid. */
export function withOtherCa(member: ExaminedMember, here: string): ExaminedMember {
  const { name, condition, detail } = member;
  if (name === here || condition !== 'unreachable' || !UNKNOWN_CA.test(detail)) return member;
  return {
    ...member,
    detail: DETAIL,
    advice: `If ${name} ${REVERTED}, it does not recover by itself. Run ${RESET} there, join it with the command that \`kube-el7-install join-command\` prints here, and run \`kube-el7-install readd-member\` here. If ${here} was reverted instead, reset nothing: ${name} has the newer data.`,
  };
}

/** The explanation if no member is healthy as seen from here, and some have another CA: those may have the quorum. */
export function otherCas({
  members,
  here,
}: {
  readonly members: readonly ExaminedMember[];
  readonly here: string;
}): { readonly summary: string; readonly hint: string } | undefined {
  const names = members.filter(({ detail }) => detail === DETAIL).map(({ name }) => name);
  const [first] = names;
  if (first === undefined || members.some(({ healthy }) => healthy)) return undefined;
  return {
    summary: `This host cannot tell whether etcd works, because etcd on ${listed(names)} has another CA. One side probably ${REVERTED}.`,
    hint: `Run \`kube-el7-install doctor\` on ${first}. If ${here} was reverted, follow the advice there, and restore nothing here. If ${here} has the newer data, switch ${listed(names)} off, and check again.`,
  };
}
