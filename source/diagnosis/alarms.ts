import { ownEtcdctl } from '../cluster/access';
import { isEtcdHealthy, type PartialDiagnosis, type Diagnosis } from '../cluster/diagnosis';
import { majorityOf, type Comparison } from '../cluster/etcd/hashes';
import { isCorrupt } from '../cluster/etcd/view';
import type { FailureReport } from '../engine/failure';
import { listed } from '../engine/format';
import { kindsOf } from '../kubernetes/etcd/cluster';
import type { ExaminedCluster } from './members';
import { willDo } from './repair';

/** The alarms that can be cleared here. */
const KNOWN = ['CORRUPT', 'NOSPACE'];

/** Why etcd's members and alarms must not be changed; undefined if they may be. */
export function unsafeToChange(examined: ExaminedCluster): PartialDiagnosis | undefined {
  const { alarms, compared, voters, here } = examined;
  // The members are healthy only if alarms are ignored, but they list no alarm.
  if (kindsOf(alarms).includes('unknown')) return unlistedAlarm(examined);
  const unknown = kindsOf(alarms).filter(kind => !KNOWN.includes(kind));
  if (unknown.length > 0) return unknownAlarm(unknown, examined);
  if (compared === undefined) return undefined;
  const majority = majorityOf(compared, voters);
  if (majority === undefined) return undecided(compared, voters);
  return majority.agreed.includes(here) ? undefined : onTheOtherSide(here, majority.agreed);
}

function unknownAlarm(kinds: readonly string[], examined: ExaminedCluster): PartialDiagnosis {
  return {
    verdict: 'wait',
    summary: `etcd has an alarm that this program does not know: ${listed(kinds)}. Its members are not changed in that state.`,
    hint: `Look it up in the documentation of this version of etcd, clear it, and check again. This lists it: ${ownEtcdctl(examined, 'alarm', 'list')}`,
  };
}

/** Members with a leader are unhealthy because of an alarm, or because their disks are so slow that they do not answer in time. */
export function unlistedAlarm(examined: ExaminedCluster): PartialDiagnosis {
  const { alive, voters } = examined;
  return {
    verdict: 'wait',
    summary: `${alive} of ${voters} voters answer and have a leader, but report that they are unhealthy, and do not say whether etcd has an alarm.`,
    retryForS: 30,
    hint: `Check again in a few seconds. If this persists, check the disks with /var/lib/etcd, because etcd does not answer in time, and run ${ownEtcdctl(examined, 'alarm', 'list')}`,
  };
}

function undecided({ groups, silent, revision }: Comparison, voters: number): PartialDiagnosis {
  const sides = groups.map(
    names => `${listed(names)} ${names.length === 1 ? 'has' : 'have'} one set of data`,
  );
  const unknown = silent.map(({ name, reason }) => `${name} could not be compared: ${reason}`);
  const at = revision === undefined ? '' : ` at revision ${revision}`;
  const what =
    groups.length > 1
      ? `The data of etcd's members differs${at}, and no majority of the ${voters} voters agrees: ${sides.join('; ')}.`
      : `It is not known whether etcd's ${voters} voters have the same data.`;
  return {
    verdict: 'wait',
    summary: [what, ...unknown.map(text => `${text}.`)].join(' '),
    hint:
      groups.length > 1
        ? 'Nothing is changed, because it cannot be determined which data is correct. Save a snapshot of each side (`kube-el7-install snapshot save` on each master), compare them, and restore from the correct one: power off the other masters, and run this again there with --snapshot.'
        : 'Nothing is changed until they can be compared. Make sure that all members answer, and check again.',
  };
}

function onTheOtherSide(here: string, agreed: readonly string[]): PartialDiagnosis {
  return {
    verdict: 'wait',
    summary: `The data of etcd on ${here}, this host, differs from the majority's: ${listed(agreed)}.`,
    hint: `Run this on a master with the correct data: ${listed(agreed)}.`,
  };
}

/** Clears alarms before any other repair. Problems that cannot be solved yet are reported, and do not delay the repair of a full etcd. */
export function clearing(part: PartialDiagnosis, examined: ExaminedCluster): PartialDiagnosis {
  const { alarms } = examined;
  const nothingElse = part.verdict === 'whole';
  const summary = nothingElse ? alarmSummary(examined) : `${alarmSummary(examined)} ${part.summary}`;
  // A member with different data has to be removed first, and nothing is started on an unhealthy master.
  if (!leavesNoneThatDiffers(part, examined) || isOwnUnhealthy(examined)) {
    return {
      ...part,
      verdict: part.verdict === 'refused' ? 'refused' : 'wait',
      summary,
      readd: [],
      willDo: [],
    };
  }
  if (part.verdict === 'readd') return { ...part, summary, alarms };
  const hint = [advice(examined), nothingElse ? undefined : part.hint, notCompared(examined)];
  return {
    verdict: 'readd',
    summary,
    alarms,
    willDo: willDo([], examined),
    hint: hint.filter(text => text !== undefined).join(' '),
  };
}

/** Outdated stored files keep masters from being added, but not an alarm from being cleared: `upgrade` needs an etcd that accepts writes. */
export function withoutAddition(
  diagnosis: Diagnosis,
  examined: ExaminedCluster,
  outdated: FailureReport,
): Diagnosis {
  const { members, readd, quorum, hint = '' } = diagnosis;
  const pending = isCorrupt(examined) ? members.filter(({ name }) => readd.includes(name)) : [];
  const removed = pending.flatMap(({ name, outgoing }) => (outgoing === undefined ? [] : [name]));
  const removes = removed.length === 0 ? '' : `removes ${listed(removed)} from etcd and `;
  const postponed = `This run ${removes}clears the alarm, but adds no member. ${outdated.message} ${outdated.hint ?? ''}`;
  return {
    ...diagnosis,
    postponed,
    hint: `${postponed} ${hint}`.trim(),
    quorum: quorum.filter((text, at) => at === 0 || (removed.length > 0 && text.startsWith('after remove'))),
    willDo: willDo(pending, examined),
  };
}

function leavesNoneThatDiffers(
  { readd = [] }: PartialDiagnosis,
  { members, compared }: ExaminedCluster,
): boolean {
  if (compared === undefined) return true;
  return members.every(({ name, condition }) => condition !== 'corrupt' || readd.includes(name));
}

/** Whether this host's own member is unhealthy. */
function isOwnUnhealthy({ members, here }: ExaminedCluster): boolean {
  return members.some(one => one.name === here && !isEtcdHealthy(one));
}

function alarmSummary({ alarms, members, compared }: ExaminedCluster): string {
  const kinds = kindsOf(alarms);
  const full = members.filter(({ condition }) => condition === 'full');
  return [
    ...(kinds.includes('CORRUPT') ? [corruptText(members, compared)] : []),
    ...(kinds.includes('NOSPACE')
      ? [
          `etcd is full and refuses writes (alarm NOSPACE)${full.length === 0 ? '' : `: ${full.map(({ name, detail }) => `${name}: ${detail}`).join('; ')}`}.`,
        ]
      : []),
  ].join(' ');
}

function corruptText(members: ExaminedCluster['members'], compared: Comparison | undefined): string {
  const differ = members.filter(({ condition }) => condition === 'corrupt').map(({ name }) => name);
  const agreed = listed(compared?.groups[0] ?? []);
  const what =
    differ.length > 0
      ? `the data of ${listed(differ)} differs from that of ${agreed}`
      : `${agreed} ${compared?.groups[0]?.length === 1 ? 'has its' : 'have the same'} data at revision ${compared?.revision ?? 0}`;
  return `etcd refuses writes (alarm CORRUPT): ${what}.`;
}

function advice({ alarms }: ExaminedCluster): string | undefined {
  if (!kindsOf(alarms).includes('NOSPACE')) return undefined;
  return 'Find out what fills etcd. If all of it is needed, give etcd a larger quota: --quota-backend-bytes in its manifest, 8 GiB at most.';
}

function notCompared({ compared }: ExaminedCluster): string | undefined {
  const names = (compared?.silent ?? []).map(({ name }) => name);
  if (names.length === 0) return undefined;
  return `${listed(names)} could not be compared: bring ${names.length === 1 ? 'it' : 'them'} back with an empty disk rather than with the old one.`;
}
