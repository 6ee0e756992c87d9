import {
  type ExaminedMember,
  type MemberCondition,
  memberText,
  type Diagnosis,
  verdictText,
} from '../../cluster/diagnosis';
import { listed } from '../../engine/format';
import { askingText, plain, type Row, type Span, labelledRows, type Tone, durationText } from '../frame/rows';
import { ROLE_SIGNS } from '../run/rows';
import type { Examination, ScreensState } from '../state';
import { cut, fit, textWidth, wrapError, wrap } from '../terminal/width';

/** The width of a member's role, and the minimum width of the text next to it. */
const ROLE = 8;
const LEAST = 24;
/** The number of lines for one member. */
const MOST_LINES = 4;

/** The conditions of a member that runs or may run, but has a problem. */
const PRESENT: readonly MemberCondition[] = [
  'node-address',
  'clock-off',
  'full',
  'learner',
  'never-started',
  'absent',
  'unlisted',
  'unasked',
];

function signOf({ condition, role }: ExaminedMember): Span {
  if (condition === 'well') {
    return { text: ` ${ROLE_SIGNS[role === 'none' ? 'absent' : role]} `, tone: 'good' };
  }
  return PRESENT.includes(condition) ? { text: ' ▲ ', tone: 'warning' } : { text: ' ✘ ', tone: 'bad' };
}

interface Widths {
  readonly name: number;
  readonly address: number;
}

function rowsOf(member: ExaminedMember, widths: Widths, columns: number): readonly Row[] {
  const { name, address, role, condition, roundTripMs } = member;
  const sign = signOf(member);
  const long = textWidth(name) > widths.name;
  const named = long ? '' : name;
  const head = `${fit(named, widths.name)}  ${fit(role === 'none' ? '' : role, ROLE)} ${fit(address, widths.address)}  `;
  const beside = columns - 4 - textWidth(head);
  const trip = condition === 'well' && roundTripMs !== undefined ? `   ${roundTripMs.toFixed(1)} ms` : '';
  const text = memberText(member) + trip;
  const above: readonly Row[] = long ? [[sign, { text: cut(name, columns - 4), bold: true }]] : [];
  const first: Span = long ? { text: '   ' } : sign;
  if (beside >= LEAST) {
    const [line = '', ...more] = wrapError(text, beside, MOST_LINES);
    const indent = ' '.repeat(3 + textWidth(head));
    return [...above, [first, { text: head + line }], ...more.map(rest => plain(indent + rest))];
  }
  const below = wrapError(text, columns - 6, MOST_LINES);
  return [
    ...above,
    [first, { text: cut(head.trimEnd(), columns - 4) }],
    ...below.map(rest => plain(`     ${rest}`)),
  ];
}

/** All members in the order of the record: role, address, condition and evidence. A long name has its own line. */
function examinedRows(members: readonly ExaminedMember[], columns: number): readonly Row[] {
  const longest = (texts: readonly string[]) => Math.max(0, ...texts.map(textWidth));
  const most = columns >= 110 ? 32 : 16;
  const names = members.map(({ name }) => name).filter(name => textWidth(name) <= most);
  const widths = {
    name: Math.min(most, longest(names)),
    address: longest(members.map(({ address }) => address)),
  };
  return members.flatMap(member => rowsOf(member, widths, columns));
}

/** The width of the labels "Diagnosis", "Quorum" and so on. */
const LABEL = 12;

const SIGNS: Readonly<Record<Diagnosis['verdict'], readonly [glyph: string, tone: Tone]>> = {
  whole: ['✔', 'good'],
  readd: ['▲', 'warning'],
  wait: ['▲', 'warning'],
  refused: ['✘', 'bad'],
  'give-up': ['▲', 'warning'],
  'quorum-lost': ['✘', 'bad'],
};

/** The label of a hint that requires no action. */
const HINTS: Partial<Readonly<Record<Diagnosis['verdict'], string>>> = {
  readd: 'Note',
  'give-up': 'Note',
  'quorum-lost': 'First',
};

/** The verdict, in one line, or in several if its names are long. */
function verdictRows(found: Diagnosis, columns: number): readonly Row[] {
  const { verdict, readd } = found;
  const [glyph, tone] = SIGNS[verdict];
  const back =
    readd.length === 0 ? "etcd's alarm can be cleared now" : `${listed(readd)} can be replaced now`;
  const words = verdict === 'readd' ? back : verdictText(found);
  return wrap(words, columns - 4).map((line, index) => [
    { text: ` ${index === 0 ? glyph : ' '} ${line}`, bold: true, tone },
  ]);
}

/** The age of the result, or the duration of the current check. */
export function ageText(now: number, { asking, at }: Pick<Examination, 'asking' | 'at'> = {}): string {
  if (at === undefined) return '';
  return asking !== undefined
    ? `checking again, ${durationText(Math.max(0, now - asking))}`
    : `checked ${durationText(Math.max(0, now - at))} ago`;
}

const ASKING_MEMBERS =
  'The installer asks each member at its own address for its state and its member list, and the apiserver here for the nodes and their addresses. It waits a few seconds for members that do not answer. Nothing is changed.';

const READING_SOURCES =
  'etcd has no quorum, so the installer looks for data to restore from. It reads each file completely, which can take minutes for a large cluster. Nothing is changed.';

/** What is being checked if there is no result yet, or why there is none. */
function unknownRows(examination: Examination, now: number, columns: number): readonly Row[] {
  const { asking, none, failed, progress } = examination;
  const room = columns - 2;
  if (none === true) {
    const text =
      '▲ This host is not a master, so it cannot check the etcd members. Run this on one of the remaining masters.';
    return wrap(text, room).map(line => [{ text: ` ${line}`, tone: 'warning' }]);
  }
  if (failed !== undefined) return [];
  const since = askingText(now, asking);
  const what = progress === undefined ? ASKING_MEMBERS : READING_SOURCES;
  return [
    [
      { text: ' ● ', tone: 'accent' },
      { text: `${progress ?? 'Checking every etcd member'}${since}`, bold: true },
    ],
    [],
    ...wrap(what, columns - 4).map(line => plain(`   ${line}`)),
  ];
}

export function numbered(texts: readonly string[], room: number): readonly string[] {
  const width = String(texts.length).length;
  return texts.flatMap((text, index) =>
    wrap(text, room - width - 1).map((line, part) => {
      const number = part === 0 ? String(index + 1) : '';
      return `${number.padStart(width)} ${line}`;
    }),
  );
}

/** "now 2 of 3 · after remove 2 of 2": parts are wrapped only if they do not fit on a line. */
function joined(parts: readonly string[], room: number): readonly string[] {
  const lines = parts.reduce<string[]>((all, part) => {
    const last = all[all.length - 1];
    const longer = `${last ?? ''} · ${part}`;
    return last !== undefined && textWidth(longer) <= room ? [...all.slice(0, -1), longer] : [...all, part];
  }, []);
  return lines.flatMap(line => wrap(line, room));
}

/** The diagnosis: the summary, the quorum before, during and after, the planned actions, and notes. */
export function diagnosisRows(
  { summary, quorum, willDo, hint, verdict }: Diagnosis,
  columns: number,
): readonly Row[] {
  const room = columns - LABEL - 1;
  const row = (label: string, lines: readonly string[]) => labelledRows(label, lines, LABEL);
  return [
    ...row('Diagnosis', wrap(summary, room)),
    ...row('Quorum', joined(quorum, room)),
    ...row('Will do', numbered(willDo, room)),
    ...row(HINTS[verdict] ?? 'To do', hint === undefined ? [] : wrap(hint, room)),
  ];
}

/** The results of the last check, of the last key, and of the support bundle. */
export function noticeRows({ examination, bundle }: ScreensState, columns: number): readonly Row[] {
  const { failed, notice } = examination ?? {};
  const texts = [
    ...(failed === undefined ? [] : [`▲ The members could not be checked: ${failed}`]),
    ...(notice === undefined ? [] : [`▲ ${notice}`]),
  ];
  return [
    ...texts.flatMap(text =>
      wrap(text, columns - 2).map((line): Row => [{ text: ` ${line}`, bold: true, tone: 'warning' }]),
    ),
    ...(bundle === undefined
      ? []
      : wrap(`Support bundle: ${bundle}`, columns - 2).map(line => plain(` ${line}`))),
  ];
}

/** The verdict, the members, and the text about them. If `height` rows are too few, the text comes before the members. */
export function foundRows(
  found: Diagnosis,
  text: readonly Row[],
  columns: number,
  height: number,
): readonly Row[] {
  const verdict = verdictRows(found, columns);
  const members = examinedRows(found.members, columns);
  const gap = members.length === 0 ? [] : [[]];
  const all = [...verdict, ...members, ...gap, ...text];
  if (all.length <= height) return all;
  return all.length - gap.length <= height
    ? [...verdict, ...members, ...text]
    : [...verdict, ...text, ...members];
}

export function recoveryRows(state: ScreensState, height: number): readonly Row[] {
  const { examination = {}, now, size } = state;
  const { found } = examination;
  if (found === undefined) return unknownRows(examination, now, size.columns);
  return foundRows(found, diagnosisRows(found, size.columns), size.columns, height);
}
