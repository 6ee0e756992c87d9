import { nearlyFullFix, ownEtcdctl } from '../cluster/access';
import { isMemberHealthy, type Diagnosis, type ExaminedMember } from '../cluster/diagnosis';
import { strangerRemoval, strangerText } from '../cluster/etcd/health';
import { listed } from '../engine/format';
import { type EtcdMember, quorumOf, quorumText, spare, kindsOf } from '../kubernetes/etcd/cluster';
import { runtimeOf } from '../runtime';
import type { Runtime } from '../runtime/runtime';
import type { Examined } from './survey';

/** An unknown member blocks additions and replacements: it may be the second learner, or the voter that costs the quorum. */
export function unknownMember(stranger: EtcdMember, { members, here }: Examined): Ruling {
  const own = members.find(({ name }) => name === here);
  return {
    verdict: 'wait',
    summary: strangerText(stranger, names(members)),
    hint: `If \`masters add\` was interrupted, run it again. ${strangerRemoval(stranger, own && { hostname: here, address: own.address })} Then check again.`,
  };
}

/** The part of the diagnosis that depends on the verdict. */
export type Ruling = Pick<Diagnosis, 'verdict' | 'summary'> & Partial<Diagnosis>;

export function nowText(voters: number, healthy: number): string {
  return voters === 0
    ? 'no member answers'
    : `now ${healthy} of ${voters} voters, quorum ${quorumOf(voters)}`;
}

export function allHealthy({ members, nearlyFull }: Examined): Ruling {
  const count = members.length;
  const all =
    count === 1
      ? 'The only etcd member is healthy.'
      : `All ${count} etcd members are healthy: quorum ${quorumText(count)}, may lose ${spare(count)}.`;
  const first = members.find(({ name }) => nearlyFull.has(name));
  if (first === undefined) return { verdict: 'whole', summary: all };
  const full = [...nearlyFull].map(([name, text]) => `${name}: ${text}`).join('; ');
  const hint = nearlyFullFix({ hostname: first.name, address: first.address });
  return { verdict: 'whole', summary: `${all} Its quota is almost used up: ${full}.`, hint };
}

function names(members: readonly ExaminedMember[]): string {
  return listed(members.map(({ name }) => name));
}

export function quorumLost(examined: Examined): Ruling {
  const { members, voters, alive, here } = examined;
  const own = members.find(({ name }) => name === here);
  const ownDetail = own?.advice === undefined ? '' : ` On ${here}: ${own.detail}.`;
  const summary =
    voters === 0
      ? 'No etcd member answers: nothing can be read or written.'
      : `${alive} of etcd's ${voters} voters ${alive === 1 ? 'is' : 'are'} left, and the quorum is ${quorumOf(voters)}: etcd accepts no writes until more are back.`;
  return {
    verdict: 'quorum-lost',
    summary: `${summary}${ownDetail}`,
    hint: lostHints(examined, runtimeOf(examined)).join(' '),
  };
}

/** A member is healthy only with a quorum, so others run that this host does not reach, for example because of a firewall. */
export function unreachable({ members, here }: Examined): Ruling {
  const silent = members.filter(one => !takesPart(one));
  return {
    verdict: 'wait',
    summary: `etcd has its quorum, but ${names(silent)} ${silent.length === 1 ? 'does' : 'do'} not answer to ${here}: ${listed([...new Set(silent.map(({ detail }) => detail))])}.`,
    retryForS: LED_WITHIN_S,
    hint: `Nothing has to be restored. Allow TCP 2379-2381 between the masters, in their firewalls and in the network, and check again.`,
  };
}

const LAST = 'Only if that is not possible, restore the cluster from the remaining data.';

/** What may restore the quorum without any loss; to be tried before a restore. */
function lostHints({ members, here }: Examined, runtime: Runtime): readonly string[] {
  const own = members.find(({ name }) => name === here);
  const damaged = own?.condition === 'corrupt';
  const mend = own?.advice === undefined || damaged ? [] : [own.advice];
  if (members.length === 1) {
    if (damaged)
      return ['etcd cannot open its data, so the cluster can only be restored from the remaining data.'];
    const look = `See etcd's log: \`${runtime.advice.all('etcd')}\`, \`${runtime.advice.logs}\`. Once the cause is fixed, etcd starts by itself, and nothing is lost.`;
    return [...(mend.length === 0 ? [look] : mend), LAST];
  }
  const gone = members.filter(one => !takesPart(one) && one.name !== here);
  const others = gone.length === 0 ? 'the others' : names(gone);
  const [disks, them, they] =
    gone.length === 1 ? ['its disk', 'it', 'it is'] : ['their disks', 'them', 'they are'];
  return [
    ...mend,
    `If ${others} can come back with ${disks}, bring ${them} back: then nothing is lost. Only if ${they} lost for good, restore the cluster from the remaining data.`,
  ];
}

export function noLeader(alive: number, voters: number, runtime: Runtime): Ruling {
  return {
    verdict: 'wait',
    summary:
      voters === 1
        ? 'The only etcd member answers, but is not healthy yet: it has no leader.'
        : `${alive} of ${voters} voters answer, which is enough, but they have not elected a leader yet.`,
    retryForS: LED_WITHIN_S,
    hint:
      voters === 1
        ? `Check again in a few seconds. If this persists, check the disk with /var/lib/etcd, and etcd's log: \`${runtime.advice.running('etcd')}\`, \`${runtime.advice.logs}\`.`
        : 'Check again in a few seconds. If this persists, check that the masters reach each other on port 2380, and check their disks.',
  };
}

export function otherMaster(own: ExaminedMember, members: readonly ExaminedMember[]): Ruling {
  const well = members.filter(takesPart);
  return {
    verdict: 'wait',
    summary: `This host itself is unhealthy: ${own.detail}.`,
    hint:
      own.condition === 'clock-off'
        ? 'Set its clock (chronyd, or date), and check again.'
        : `Run this on a healthy master: ${names(well)}.`,
  };
}

/** How long a new host may take until it is Ready and has reported: it pulls images first. */
const COMES_WITHIN_S = 180;
/** How long the cluster may take to notice a joining host. */
const HEARD_WITHIN_S = 20;
/** How long voters may take to elect a leader: a few elections, of a second each, on a busy host. */
const LED_WITHIN_S = 30;

export function waitForHosts(
  ill: readonly ExaminedMember[],
  heard: readonly string[],
  runtime: Runtime,
): Ruling {
  const clocks = ill.filter(({ condition }) => condition === 'clock-off');
  if (clocks.length === ill.length) {
    return {
      verdict: 'wait',
      summary: `The clock of ${names(ill)} is wrong; etcd is healthy otherwise.`,
      hint: 'Set it (chronyd, or date). Otherwise, certificates that one host issues are not valid yet on another.',
    };
  }
  const gone = ill.filter(one => one.condition !== 'clock-off' && !takesPart(one));
  if (gone.length === 0) return reportsAnother(ill.filter(takesPart));
  const advised = gone.flatMap(({ advice }) => advice ?? []);
  const coming = gone.filter(({ name }) => heard.includes(name));
  if (coming.length > 0 && advised.length === 0) return comes(coming, runtime);
  return {
    verdict: 'wait',
    summary: `${names(gone)} ${gone.length === 1 ? 'is' : 'are'} unavailable: ${gone.map(({ name, detail }) => (gone.length === 1 ? detail : `${name}: ${detail}`)).join('; ')}. The other masters keep running.`,
    retryForS: HEARD_WITHIN_S,
    hint:
      advised.length > 0
        ? [...new Set(advised)].join(' ')
        : `If the host comes back with its disk, there is nothing to do. If it is lost for good, set up a new one with the same name, run \`kube-el7-install prepare\` there, join it with the command that \`kube-el7-install join-command\` prints here, and check again.`,
  };
}

/** The member has its recorded address and keeps it; the kubelet must be configured to report that address. */
function reportsAnother(misplaced: readonly ExaminedMember[]): Ruling {
  const [first] = misplaced;
  const [is, their] = misplaced.length === 1 ? ['is', 'its'] : ['are', 'their'];
  return {
    verdict: 'wait',
    summary: `${names(misplaced)} ${is} not replaced, because etcd there is healthy: ${misplaced.map(({ name, detail }) => (misplaced.length === 1 ? detail : `${name}: ${detail}`)).join('; ')}.`,
    hint: `etcd needs no repair. If a replaced host runs again at the reported address, switch it off. Otherwise, make ${their} kubelet report the recorded address: add --node-ip=${first?.address ?? ''} to KUBELET_EXTRA_ARGS in /etc/sysconfig/kubelet${misplaced.length === 1 ? ` on ${first?.name ?? ''}` : ', on each with its own address'}, then run \`systemctl restart kubelet\`. Check /etc/hosts too: without the flag, a kubelet reports the address that the host's name resolves to.`,
  };
}

/** Whether etcd itself works normally, whatever other problems its host has. */
export function takesPart(one: ExaminedMember): boolean {
  return isMemberHealthy(one) || one.condition === 'node-address';
}

/** The host has just joined or failed, or is slow. What to do is known only once it is Ready and has reported its state. */
function comes(coming: readonly ExaminedMember[], runtime: Runtime): Ruling {
  const who = names(coming);
  return {
    verdict: 'wait',
    summary: `The host of ${who} seems to be up, but its etcd is not ready: ${coming.map(({ detail }) => detail).join('; ')}. The other masters keep running.`,
    retryForS: COMES_WITHIN_S,
    hint: `A host that has just joined takes a minute or two, and one that has just failed still counts as running for 40 s. If this persists, check there: \`dmesg\` for a disk that hangs or fails, \`journalctl -u kubelet\`, and \`${runtime.advice.all()}\` for etcd.`,
  };
}

export function needsNoRepair(only: readonly string[], ill: readonly ExaminedMember[]): Ruling {
  return {
    verdict: 'whole',
    summary: `${only.join(', ')} ${only.length === 1 ? 'needs' : 'need'} no repair.`,
    hint: othersHint(ill),
  };
}

export function notYet(
  due: readonly ExaminedMember[],
  silent: readonly ExaminedMember[],
  heard: readonly string[],
): Ruling {
  const [is, again] = silent.length === 1 ? ['is', 'it is'] : ['are', 'they are'];
  return {
    verdict: 'wait',
    ...(silent.every(({ name }) => heard.includes(name)) ? { retryForS: COMES_WITHIN_S } : {}),
    summary: `${names(due)} cannot be replaced yet: etcd accepts no new member while another one does not answer or cannot vote: ${silent.map(({ name, detail }) => `${name} (${detail})`).join(', ')}.`,
    hint: `This is possible as soon as ${names(silent)} ${is} healthy again, or if ${again} replaced in the same run: for that, a new host with that name has to join. Then check again.`,
  };
}

export function quorumAtRisk(
  due: readonly ExaminedMember[],
  ill: readonly ExaminedMember[],
  examined: Examined,
): Ruling {
  const { voters, healthy } = examined;
  const others = ill.filter(one => !due.includes(one));
  const [first] = due;
  const help =
    others.length === 0
      ? `Save a snapshot (\`kube-el7-install snapshot save\`), and remove it while it still answers (${ownEtcdctl(examined, 'member', 'remove', first?.outgoing ?? '')}). Then check again.`
      : `This is possible as soon as ${names(others)} ${others.length === 1 ? 'is' : 'are'} healthy again. Then check again.`;
  return {
    verdict: 'refused',
    summary: `Removing ${first?.name ?? ''} would leave ${healthy - 1} healthy of ${voters} voters, and the quorum is ${quorumOf(voters)}: etcd would accept no more writes.`,
    hint: help,
  };
}

export function othersHint(others: readonly ExaminedMember[]): string {
  return `${names(others)} ${others.length === 1 ? 'is' : 'are'} left unchanged: ${others.map(({ detail }) => detail).join('; ')}.`;
}

/** The repair actions before a member is added, in order. Alarms are cleared after members with different data are removed. */
export function willDo(
  due: readonly ExaminedMember[],
  { here, members, alarms }: Examined,
): readonly string[] {
  const copy = members.find(one => isMemberHealthy(one) && one.name !== here && !due.includes(one))?.name;
  const outgoing = due.filter(one => one.outgoing !== undefined);
  const out =
    outgoing.length === 0
      ? []
      : [`remove ${outgoing.map(({ name, outgoing: id = '' }) => `${name} (${id})`).join(', ')} from etcd`];
  const kinds = kindsOf(alarms);
  const isCopied = copy !== undefined && (due.length > 0 || kinds.includes('CORRUPT'));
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

export function addition(due: readonly ExaminedMember[], learners: boolean): readonly string[] {
  const who = names(due);
  return [
    `move old data on ${who} aside`,
    ...(learners
      ? [`add ${who} as a learner`, 'start it, and promote it to a voter once it has caught up']
      : [`add ${who}, which counts as a voter at once: this etcd has no learners`, 'start it']),
    ...(due.some(({ newAddress }) => newAddress !== undefined)
      ? ['update the address on all masters, one at a time: certificates, keepalived']
      : []),
  ];
}
