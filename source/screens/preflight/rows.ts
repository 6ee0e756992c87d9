import type { Finding } from '../../engine/check';
import type { CheckState, RunState } from '../../engine/view/run-types';
import { count } from '../../engine/format';
import { type Row, type Tone } from '../frame/rows';
import { fit, longCommand, wrap } from '../terminal/width';

type Level = Finding['level'];

/** The width of a check's title. */
const TITLE = 24;

/** The symbol, the colour and the heading of each level. */
export const SHOWN: Readonly<
  Record<Level, { readonly glyph: string; readonly tone: Tone; readonly group: string }>
> = {
  fatal: { glyph: '✘', tone: 'bad', group: 'Fatal: must be fixed first' },
  warning: { glyph: '▲', tone: 'warning', group: 'Warnings: read them before you continue' },
  ok: { glyph: '✔', tone: 'good', group: 'OK' },
};

/** The most severe finding of a check; a check without findings is OK. */
function levelOf(findings: readonly Finding[]): Level {
  const has = (level: Level) => findings.some(finding => finding.level === level);
  return has('fatal') ? 'fatal' : has('warning') ? 'warning' : 'ok';
}

function arrivingRow({ title, findings }: CheckState, columns: number): Row {
  if (findings === undefined) {
    return [{ text: ' ● ', tone: 'accent' }, { text: `${fit(title, TITLE)} checking …` }];
  }
  const level = levelOf(findings);
  const message = findings.find(finding => finding.level === level)?.message ?? '';
  const { glyph, tone } = SHOWN[level];
  const text = fit(`${fit(title, TITLE)} ${fit(level, 8)}${message}`, columns - 4);
  return [{ text: ` ${glyph} `, tone }, { text }];
}

/** A finding after the title of its check, with what to do. */
export function findingRows(title: string, finding: Finding, columns: number): readonly Row[] {
  const { glyph, tone } = SHOWN[finding.level];
  const room = columns - TITLE - 5;
  const indent = ' '.repeat(TITLE + 4);
  const [first = '', ...more] = wrap(finding.message, room);
  // A long command needs the whole width.
  const fixIndent = longCommand(finding.fix ?? '', room) === undefined ? indent : '   ';
  const fix = finding.fix === undefined ? [] : wrap(`fix: ${finding.fix}`, columns - fixIndent.length - 1);
  return [
    [{ text: ` ${glyph} `, tone }, { text: `${fit(title, TITLE)} ${first}` }],
    ...more.map((text): Row => [{ text: indent + text }]),
    ...fix.map((text): Row => [{ text: fixIndent + text, bold: true }]),
  ];
}

function groupRows(run: RunState, level: Level, columns: number): readonly Row[] {
  const findings = run.checks.flatMap(({ title, findings: found = [] }) =>
    found.flatMap(finding => (finding.level === level ? findingRows(title, finding, columns) : [])),
  );
  const { group, tone } = SHOWN[level];
  return findings.length === 0 ? [] : [[], [{ text: ` ${group}`, bold: true, tone }], ...findings];
}

/** What has to be fixed, for the scrollback: it is needed after the screens have closed. */
export function fatalRows(run: RunState, columns: number): readonly Row[] {
  const [, ...rows] = groupRows(run, 'fatal', columns);
  const after = ' Nothing was changed. When this is fixed, run the same command again.';
  return rows.length === 0 ? [] : [...rows, [{ text: after }]];
}

/** The result of the checks in one sentence, with what to do. */
export function verdict({ preflight, checks }: RunState): Row {
  if (preflight === undefined) {
    const done = checks.filter(({ findings }) => findings !== undefined).length;
    return [{ text: ` Checking this host without changes: ${count(done, 'check')} done` }];
  }
  const { fatal, warnings } = preflight;
  if (fatal > 0) {
    return [
      {
        text: ` ✘ ${fatal} fatal, ${count(warnings, 'warning')}. Fix the fatal findings, then press r.`,
        bold: true,
        tone: 'bad',
      },
    ];
  }
  const text = warnings > 0 ? `▲ No fatal findings, ${count(warnings, 'warning')}.` : '✔ All checks passed.';
  return [{ text: ` ${text} Enter shows the plan.`, bold: true, tone: warnings > 0 ? 'warning' : 'good' }];
}

/** The checks as they finish; when all are done, grouped with what to do. */
export function reportRows(run: RunState, columns: number): readonly Row[] {
  return run.preflight === undefined
    ? run.checks.map(check => arrivingRow(check, columns))
    : (['fatal', 'warning', 'ok'] as const).flatMap(level => groupRows(run, level, columns));
}
