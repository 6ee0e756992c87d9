/** The values of one figure in each run, and their baseline. */
export interface Figure {
  readonly title: string;
  readonly unit: string;
  readonly ours: readonly number[];
  /** The baseline, such as "bare script", with its values from the same benchmark run. */
  readonly anchor?: { readonly title: string; readonly values: readonly number[] };
  /** What is promised; absent where nothing is. */
  readonly goal?: Goal;
}

/** An upper limit: a multiple of the anchor if `kind` is ratio, otherwise a value in the figure's unit. */
export interface Goal {
  readonly kind: 'ratio' | 'value';
  readonly most: number;
  /** The goal applies to every run, compared with the anchor of the same round. By default it applies to medians. */
  readonly each?: true;
  /** With `each` and a ratio: a run whose value is not above this meets the goal, whatever the anchor's is. */
  readonly unnoticed?: number;
}

/** The middle value, or the mean of the two middle ones. NaN for an empty list. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] ?? NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? NaN) + upper) / 2;
}

/** The largest value. NaN if the list is empty or a value is missing. */
function worst(values: readonly number[]): number {
  return values.length === 0 ? NaN : Math.max(...values);
}

/**
 * Our value divided by the anchor's: the worst round if the goal applies to each, otherwise the medians.
 * Undefined without an anchor.
 */
export function ratio({ ours, anchor, goal }: Figure): number | undefined {
  if (anchor === undefined) return undefined;
  if (goal?.each !== true) return median(ours) / median(anchor.values);
  return worst(ours.map((value, round) => value / (anchor.values[round] ?? NaN)));
}

/** Whether the goal is met; false where nothing was measured, true where nothing is promised. */
export function isMet(figure: Figure): boolean {
  const { goal, ours, anchor } = figure;
  if (goal === undefined) return true;
  if (goal.unnoticed !== undefined) {
    const { most, unnoticed } = goal;
    const limit = (round: number): number => Math.max(unnoticed, most * (anchor?.values[round] ?? NaN));
    return ours.length > 0 && ours.every((value, round) => value <= limit(round));
  }
  const value = goal.each === true ? worst(ours) : median(ours);
  const measured = goal.kind === 'ratio' ? ratio(figure) : value;
  return measured !== undefined && measured <= goal.most;
}

function number(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toFixed(value >= 10 ? 1 : 2);
}

function spread(values: readonly number[], unit: string): string {
  if (values.length === 0) return 'not measured';
  const range = `${number(Math.min(...values))}–${number(Math.max(...values))}`;
  return `${[number(median(values)), unit].join(' ').trimEnd()} (${range}, n=${values.length})`;
}

function promised({ goal, unit }: Figure): string {
  if (goal === undefined) return '';
  const words = ['≤', String(goal.most), goal.kind === 'ratio' ? 'times' : unit];
  if (goal.unnoticed !== undefined) words.push('or', String(goal.unnoticed), unit);
  if (goal.each === true) words.push('each');
  return words.filter(word => word !== '').join(' ');
}

/** The figures as a table of text, medians with the smallest and the largest value. */
export function table(figures: readonly Figure[]): string {
  const header = ['figure', 'ours', 'beside it', 'ratio', 'goal', 'met'];
  const rows = figures.map(figure => {
    const { anchor, goal } = figure;
    const compared = ratio(figure);
    return [
      figure.title,
      spread(figure.ours, figure.unit),
      anchor === undefined ? '' : `${anchor.title}: ${spread(anchor.values, figure.unit)}`,
      compared === undefined || !Number.isFinite(compared) ? '' : compared.toFixed(2),
      promised(figure),
      goal === undefined ? '' : isMet(figure) ? 'yes' : 'NO',
    ];
  });
  const all = [header, ...rows];
  const widths = header.map((_, column) => Math.max(...all.map(row => row[column]?.length ?? 0)));
  return all
    .map(row =>
      row
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}
