import { askingText, plain, type Row } from '../frame/rows';
import { findingRows, SHOWN } from '../preflight/rows';
import type { ScreensState } from '../state';
import { cut, wrap } from '../terminal/width';

/** The result in one line, and the time that the current check takes. */
export function summaryRow({ health, now }: ScreensState, columns: number): Row {
  const { asking, failed, found } = health ?? {};
  if (failed !== undefined) return [{ text: cut(` ▲ Not known: ${failed}`, columns), tone: 'warning' }];
  if (found === undefined) {
    const since = askingText(now, asking);
    return plain(` ● Checking the cluster${since}`);
  }
  const { glyph, tone } = SHOWN[found.verdict];
  return [{ text: cut(` ${glyph} ${found.summary}`, columns), tone, bold: true }];
}

/** All findings, most urgent first, with what to do; or the whole error, if `summaryRow` cuts it. */
export function healthRows({ health, size }: ScreensState): readonly Row[] {
  const error = wrap(`▲ Not known: ${health?.failed ?? ''}`, size.columns - 1);
  if (error.length > 1) return [[], ...error.map(line => plain(` ${line}`))];
  return (health?.found?.findings ?? []).flatMap(one => findingRows(one.title, one, size.columns));
}

/** The most urgent findings for the menu, and then the notices, one line each; the last line counts the others. */
export function urgentRows({ health, size }: ScreensState, label: number, lines: number): readonly Row[] {
  const problems = (health?.found?.findings ?? []).filter(({ level, notice }) => level !== 'ok' || notice);
  const shown = problems.length <= lines ? problems : problems.slice(0, Math.max(0, lines - 1));
  const indent = ' '.repeat(label);
  const room = size.columns - label - 1;
  const left = problems.length - shown.length;
  return [
    ...shown.map(({ level, title, message }): Row => {
      const { glyph, tone } = SHOWN[level];
      return [{ text: indent }, { text: cut(`${glyph} ${title}: ${message}`, room), tone }];
    }),
    ...(left === 0 || lines === 0 ? [] : [plain(`${indent}and ${left} more`)]),
  ];
}
