/** The lines of two texts that are not in their longest common subsequence: "- old", "+ new". */
export function changedLines(before: string, after: string): readonly string[] {
  const [left, right] = [before.split('\n'), after.split('\n')];
  // The length of that subsequence from each pair of lines on.
  const common = left.map(() => right.map(() => 0));
  const from = (row: number, column: number): number => common[row]?.[column] ?? 0;
  for (let row = left.length - 1; row >= 0; row -= 1) {
    for (let column = right.length - 1; column >= 0; column -= 1) {
      const length =
        left[row] === right[column]
          ? from(row + 1, column + 1) + 1
          : Math.max(from(row + 1, column), from(row, column + 1));
      common[row]?.splice(column, 1, length);
    }
  }
  const changed: string[] = [];
  for (let row = 0, column = 0; row < left.length || column < right.length;) {
    if (row < left.length && left[row] === right[column]) {
      row += 1;
      column += 1;
    } else if (
      column === right.length ||
      (row < left.length && from(row + 1, column) >= from(row, column + 1))
    ) {
      changed.push(`- ${left[row] ?? ''}`);
      row += 1;
    } else {
      changed.push(`+ ${right[column] ?? ''}`);
      column += 1;
    }
  }
  return changed;
}

/** Texts by the names of their files. */
export type Files = Readonly<Record<string, string>>;

/** The lines that were removed and added, by file. */
export function difference(before: Files, after: Files): string {
  return Object.entries(after)
    .map(([name, text]) => [name, changedLines(before[name] ?? '', text)] as const)
    .flatMap(([name, lines]) => (lines.length === 0 ? [] : [`${name}:`, ...lines, '']))
    .join('\n');
}
