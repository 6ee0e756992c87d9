import {
  timeText,
  type Diagnosis,
  type ExaminedMember,
  type RestoreSource,
  memberText,
  noSourceText,
  OWN,
  sourceName,
  verdictText,
} from '../cluster/diagnosis';
import { table } from '../engine/format';

function memberCells(member: ExaminedMember): readonly string[] {
  const { name, role, address, id = '-' } = member;
  return [name, role === 'none' ? '-' : role, address, id, memberText(member)];
}

function sourceLines({ id, revision, time, bytes, loss }: RestoreSource): readonly string[] {
  const name = id === OWN ? `${sourceName({ id })} (${OWN})` : id;
  const size = bytes === undefined ? '' : `, ${bytes} bytes`;
  return [`  ${name}: revision ${revision}, ${timeText(time)}${size}`, `    ${loss}`];
}

function restoreLines({ verdict, members, sources = [] }: Diagnosis): readonly string[] {
  if (verdict !== 'quorum-lost') return [];
  if (sources.length === 0) return ['', noSourceText({ members })];
  return [
    '',
    'The cluster can be restored from (newest first):',
    ...sources.flatMap(sourceLines),
    'Interactively: kube-el7-install readd-member. Without prompts, with the loss above:',
    '  kube-el7-install readd-member --yes --accept-data-loss --snapshot WHICH',
  ];
}

/** A diagnosis as plain lines: all members, the summary, the quorum, the planned actions, and what the operator has to do. */
export function diagnosisLines(diagnosis: Diagnosis): readonly string[] {
  const { cluster, here, members, verdict, summary, hint, quorum, willDo } = diagnosis;
  return [
    `etcd of the cluster ${cluster}, seen from ${here}: ${verdictText(diagnosis)}`,
    '',
    ...table([['MEMBER', 'ROLE', 'ADDRESS', 'ID', 'CONDITION'], ...members.map(memberCells)]),
    '',
    `diagnosis  ${summary}`,
    ...(quorum.length === 0 ? [] : [`quorum     ${quorum.join('; ')}`]),
    ...willDo.map((text, index) => `${index === 0 ? 'will do' : '       '}    ${index + 1} ${text}`),
    ...(hint === undefined
      ? []
      : [`${verdict === 'readd' || verdict === 'give-up' ? 'note ' : 'to do'}      ${hint}`]),
    ...restoreLines(diagnosis),
  ];
}
