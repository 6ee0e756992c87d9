// The description of a repair: its actions, and the quorum at each point.
import { isMemberHealthy, type ExaminedMember, type PartialDiagnosis } from '../cluster/diagnosis';
import { listed } from '../engine/format';
import { kindsOf, quorumOf } from '../kubernetes/etcd/cluster';
import type { ExaminedCluster } from './members';

/** The diagnosis for replacing these members, of all unhealthy ones. */
export function readd(
  pending: readonly ExaminedMember[],
  unhealthy: readonly ExaminedMember[],
  examined: ExaminedCluster,
): PartialDiagnosis {
  const { voters, healthy } = examined;
  const outgoing = pending.filter(leaves);
  const left = voters - outgoing.length;
  const healthyLeft = healthy - outgoing.filter(one => one.healthy).length;
  const coming = pending.filter(
    one => outgoing.includes(one) || one.role === 'none' || one.role === 'learner',
  );
  const returning = pending.filter(one => !coming.includes(one) && !one.healthy);
  const quorum = [
    nowText(voters, healthy),
    ...(outgoing.length === 0 ? [] : [`after remove ${healthyLeft} of ${left}, quorum ${quorumOf(left)}`]),
    ...(examined.learners || coming.length === 0 ? [] : [startText(healthyLeft, left + 1)]),
    afterText(healthyLeft + coming.length + returning.length, left + coming.length),
  ];
  const hints = [
    ...(unhealthy.length === pending.length
      ? []
      : [othersHint(unhealthy.filter(one => !pending.includes(one)))]),
    ...pending.filter(({ condition }) => condition === 'wiped').map(({ name }) => mountText(name)),
  ];
  return {
    verdict: 'readd',
    summary: pending.map(summaryOf).join(' '),
    quorum,
    readd: pending.map(({ name }) => name),
    willDo: [...willDo(pending, examined), ...addition(pending, examined.learners)],
    ...(hints.length === 0 ? {} : { hint: hints.join(' ') }),
  };
}

/** Whether a voter has to be removed. */
export function leaves({ outgoing, role }: ExaminedMember): boolean {
  return outgoing !== undefined && role !== 'learner';
}

function mountText(name: string): string {
  return `If the disk of /var/lib/etcd on ${name} is just unmounted, mount it instead: etcd then starts by itself.`;
}

function startText(healthy: number, voters: number): string {
  const pause = healthy < quorumOf(voters) ? ', no writes until it runs' : '';
  return `while it starts ${healthy} of ${voters}, quorum ${quorumOf(voters)}${pause}`;
}

function afterText(healthy: number, voters: number): string {
  const may = Math.max(0, healthy - quorumOf(voters));
  return `after add ${healthy} of ${voters}, quorum ${quorumOf(voters)}, may lose ${may}`;
}

function summaryOf({ name, condition, newAddress = '' }: ExaminedMember): string {
  switch (condition) {
    case 'address-changed':
      return `${name} was replaced: same name, new address ${newAddress}.`;
    case 'wiped':
      return `${name} has an empty disk: etcd's data is gone.`;
    case 'ended':
      return `The replacement of ${name} was interrupted after its etcd had been stopped.`;
    case 'other-cluster':
      return `etcd on ${name} belongs to another cluster.`;
    case 'corrupt':
      return `The data of etcd on ${name} is damaged.`;
    case 'absent':
      return `${name} is a master, but not an etcd member.`;
    default:
      return `${name} was added to etcd, but that run was interrupted.`;
  }
}

export function nowText(voters: number, healthy: number): string {
  return voters === 0
    ? 'no member answers'
    : `now ${healthy} of ${voters} voters, quorum ${quorumOf(voters)}`;
}

export function othersHint(others: readonly ExaminedMember[]): string {
  return `${names(others)} ${others.length === 1 ? 'is' : 'are'} left unchanged: ${others.map(({ detail }) => detail).join('; ')}.`;
}

/** The repair actions before a member is added, in order. Alarms are cleared after members with different data are removed. */
export function willDo(
  pending: readonly ExaminedMember[],
  { here, members, alarms, isInPlace }: ExaminedCluster,
): readonly string[] {
  const copy = members.find(one => isMemberHealthy(one) && one.name !== here && !pending.includes(one))?.name;
  const outgoing = pending.filter(one => one.outgoing !== undefined);
  const out =
    outgoing.length === 0
      ? []
      : [`remove ${outgoing.map(({ name, outgoing: id = '' }) => `${name} (${id})`).join(', ')} from etcd`];
  const kinds = kindsOf(alarms);
  const isCopied = !isInPlace && copy !== undefined && (pending.length > 0 || kinds.includes('CORRUPT'));
  return [
    `save a snapshot of etcd on ${here}${isCopied ? ` and ${copy}` : ''}, and verify it`,
    ...(kinds.includes('CORRUPT')
      ? [...out, 'verify that the remaining members have the same data, and clear the alarm CORRUPT']
      : []),
    ...(kinds.includes('NOSPACE') ? MAKE_ROOM : []),
    ...(kinds.includes('CORRUPT') ? [] : out),
  ];
}

const MAKE_ROOM = [
  'compact etcd to its latest revision',
  'defragment its members one at a time, the leader last',
  'verify that each is smaller than its quota, and clear the alarm NOSPACE',
];

function addition(pending: readonly ExaminedMember[], learners: boolean): readonly string[] {
  const who = names(pending);
  return [
    `move old data on ${who} aside`,
    ...(learners
      ? [`add ${who} as a learner`, 'start it, and promote it to a voter once it has caught up']
      : [`add ${who}, which counts as a voter at once: this etcd has no learners`, 'start it']),
    ...(pending.some(({ newAddress }) => newAddress !== undefined)
      ? ['update the address on all masters, one at a time: certificates, keepalived']
      : []),
  ];
}

export function names(members: readonly ExaminedMember[]): string {
  return listed(members.map(({ name }) => name));
}
