import {
  type Diagnosis,
  type ExaminedMember,
  CONDITION_WORDS,
  illMembers,
  isUnasked,
  memberText,
} from '../../cluster/diagnosis';
import { count } from '../../engine/format';
import { summaryRow, urgentRows } from '../health/rows';
import { askingText, labelledRows, type Row } from '../frame/rows';
import { MARK } from '../list/list';
import type { ListSheet } from '../list/sheet';
import { ageText } from '../recovery/rows';
import { bodyRows, type ScreenOf, type ScreensState } from '../state';
import { cut, wrap, wrapError } from '../terminal/width';
import { entries, LETTERS, markedEntry, type Entry } from './entries';
import { MENU_KEYS } from './keys';
import { promptRows } from './prompt';
import type { HostState } from '../offers';

const LABEL = 12;
/** The number of lines for etcd's problems. */
const ILL_LINES = 3;

function kindText({ kind, other }: HostState, found: Diagnosis | undefined): string {
  if (other !== undefined) return other;
  switch (kind) {
    case 'nothing':
    case 'prepared':
      return 'not part of a cluster';
    case 'incomplete':
      return 'an installation was started here, but is not finished';
    case 'worker':
      return 'a worker of a cluster';
    case 'master': {
      const masters = found?.members.length ?? 0;
      if (masters === 0) return 'a master';
      return masters === 1 ? 'the only master of its cluster' : `a master of ${masters}`;
    }
  }
}

function hostRows({ hostState, examination }: ScreensState, columns: number): readonly Row[] {
  if (hostState === undefined) return [];
  const { host, underWay } = hostState;
  const run = underWay ? '; a run is in progress' : '';
  const text = `${host}: ${kindText(hostState, examination?.found)}${run}`;
  return labelledRows('This host', wrapError(text, columns - LABEL - 1, 3), LABEL);
}

/** etcd's problems: with their evidence if that fits, otherwise in a few words; the recovery screen has the rest. */
function illText(found: Diagnosis, fits: (text: string) => boolean): string {
  const ill = illMembers(found);
  const lost = found.verdict === 'quorum-lost' && !isUnasked(found) ? 'etcd accepts no writes. ' : '';
  const describe = (words: (member: ExaminedMember) => string): string =>
    lost + ill.map(member => `${member.name} ${words(member)}`).join('; ');
  if (ill.length === 0) return lost + found.summary;
  // With long host names, not even the few words fit.
  return (
    [describe(memberText), describe(({ condition }) => CONDITION_WORDS[condition])].find(fits) ??
    found.summary
  );
}

function etcdRows({ hostState, examination, now }: ScreensState, columns: number): readonly Row[] {
  const { found, asking, failed, none, progress } = examination ?? {};
  if (none === true || hostState?.kind !== 'master' || hostState.other !== undefined) return [];
  const room = columns - LABEL - 1;
  const row = (text: string, lines: number, tone?: 'good' | 'bad' | 'warning') =>
    labelledRows('etcd', wrapError(text, room, lines), LABEL, tone);
  if (failed !== undefined) return row(`▲ not known: ${failed}`, 2, 'warning');
  if (found === undefined) {
    const since = askingText(now, asking);
    return row(`● ${progress === undefined ? 'checking its members' : `no quorum. ${progress}`}${since}`, 1);
  }
  if (found.verdict === 'whole' && found.hint !== undefined)
    return row(`▲ ${found.summary}`, ILL_LINES, 'warning');
  if (found.verdict === 'whole')
    return row(`✔ ${count(found.members.length, 'member')}, all healthy`, 1, 'good');
  return row(`✘ ${illText(found, text => wrap(text, room).length <= ILL_LINES)}`, ILL_LINES, 'bad');
}

/** The health of the whole cluster, and as many of the findings as fit. */
function clusterRows(state: ScreensState, all: readonly Entry[], lines: number): readonly Row[] {
  if (state.health === undefined || !all.some(({ id }) => id === 'doctor')) return [];
  const [summary] = summaryRow(state, state.size.columns - LABEL + 1);
  const row: Row = [
    { text: ' Cluster'.padEnd(LABEL), bold: true },
    ...(summary === undefined ? [] : [{ ...summary, text: summary.text.trimStart() }]),
  ];
  return [row, ...urgentRows(state, LABEL, lines - 1)];
}

function noticeRows(notice: string | undefined, bundle: string | undefined, columns: number): readonly Row[] {
  const room = columns - LABEL - 1;
  return [
    ...(bundle === undefined ? [] : labelledRows('Bundle', wrapError(bundle, room, 2), LABEL)),
    ...(notice === undefined ? [] : labelledRows('▲', wrapError(notice, room, 2), LABEL, 'warning')),
  ];
}

function keyOf(id: Entry['id'], index: number): string {
  if (id === 'back') return 'b';
  return LETTERS.get(id) ?? (index < 9 ? String(index + 1) : id === 'quit' ? 'q' : ' ');
}

export function menuSheet(state: ScreensState, menu: ScreenOf<'menu'>): ListSheet {
  const { columns } = state.size;
  const all = entries(state, menu);
  const room = columns - MARK;
  const above = [...hostRows(state, columns), ...etcdRows(state, columns)];
  if (menu.prompt !== undefined) {
    const keys = [
      ['enter', 'check'],
      ['esc', 'back'],
    ] as const;
    return {
      title: 'what to do',
      above: [...above, [], ...promptRows(menu.prompt, columns, bodyRows(state.size) - above.length - 1)],
      items: [],
      marked: 0,
      keys,
    };
  }
  const below = [...noticeRows(menu.notice, state.bundle, columns), []];
  const free = bodyRows(state.size) - above.length - below.length - all.length;
  return {
    title: 'what to do',
    note: ageText(state.now, state.examination),
    above: [...above, ...clusterRows(state, all, free), ...below],
    items: all.map(({ id, title, reason }, index) => ({
      text: cut(`${keyOf(id, index)} ${title}${reason === undefined ? '' : ` (${reason})`}`, room),
      faint: reason !== undefined,
    })),
    marked: markedEntry(state, all, menu),
    keys: MENU_KEYS,
  };
}
