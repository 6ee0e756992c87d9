import { characterWidth } from './width';

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

interface Row {
  /** The line in the frame, so that an unchanged line is not parsed again. */
  readonly source: string;
  readonly cells: readonly Cell[];
}

/** The content of the terminal after painting. */
export interface Painted {
  readonly size: Size;
  readonly rows: readonly Row[];
}

/** Unchanged cells that are cheaper to write again than to skip: a cursor address takes 6 to 8 bytes. */
const BRIDGE = 6;

function same(a: Cell | undefined, b: Cell | undefined): boolean {
  return a?.character === b?.character && a?.style === b?.style;
}

/** The ranges of changed columns (start and end), with close ones joined. */
function spans(before: readonly Cell[], after: readonly Cell[]): [number, number][] {
  const found: [number, number][] = [];
  for (let column = 0; column < after.length; column++) {
    if (same(before[column], after[column])) {
      continue;
    }
    const last = found[found.length - 1];
    if (last !== undefined && column - last[1] <= BRIDGE) {
      last[1] = column + 1;
    } else {
      found.push([column, column + 1]);
    }
  }
  return found.map(([from, to]) => widen(after, before, from, to));
}

/** A span must not start or end inside a wide character, in the old or the new row. */
function widen(after: readonly Cell[], before: readonly Cell[], from: number, to: number): [number, number] {
  let first = from;
  let end = to;
  while (first > 0 && (after[first]?.character === '' || before[first]?.character === '')) first--;
  while (end < after.length && (after[end]?.character === '' || before[end]?.character === '')) end++;
  return [first, end];
}

/** Writes spans of cells. It keeps the style from one span to the next: most frames change only clocks, which have the same style. */
class Pen {
  #codes = '';
  #style = '';

  /** Writes the columns `from` to `to` (exclusive) of row `y`, all counted from 0. */
  write(row: readonly Cell[], y: number, from: number, to: number): void {
    this.#codes += `\x1b[${y + 1};${from + 1}H`;
    let end = to;
    if (row.slice(to).every(cell => same(cell, BLANK))) {
      while (end > from && same(row[end - 1], BLANK)) end--;
    }
    for (const { character, style } of row.slice(from, end)) {
      this.#use(style);
      this.#codes += character;
    }
    if (end < to) {
      // Many terminals erase with the current background.
      this.#use('');
      this.#codes += '\x1b[K';
    }
  }

  /** Returns all codes. They leave the terminal without a style. */
  finish(): string {
    this.#use('');
    return this.#codes;
  }

  #use(style: string): void {
    if (style === this.#style) return;
    this.#codes += `\x1b[${this.#style === '' || style === '' ? '' : '0;'}${style}m`;
    this.#style = style;
  }
}

/**
 * Returns the escape codes that change the terminal's content to the frame, and the new content. Only changes are
 * written, at their place; without a previous content, or after a change of size, everything is.
 */
export function paint(
  previous: Painted | undefined,
  frame: string,
  size: Size,
): { readonly codes: string; readonly painted: Painted } {
  const before =
    previous?.size.columns === size.columns && previous.size.rows === size.rows ? previous : undefined;
  const lines = frame.split('\n');
  const pen = new Pen();
  const rows = Array.from({ length: size.rows }, (_, y): Row => {
    const source = lines[y] ?? '';
    const old = before?.rows[y];
    if (old?.source === source) return old;
    const row = { source, cells: cells(source, size.columns) };
    const shown = old ?? { cells: cells('', size.columns) };
    for (const [from, to] of spans(shown.cells, row.cells)) {
      pen.write(row.cells, y, from, to);
    }
    return row;
  });
  const clear = before === undefined ? '\x1b[m\x1b[H\x1b[2J' : '';
  return { codes: clear + pen.finish(), painted: { size, rows } };
}

/** One column of the terminal: its character ('' for the second half of a wide one) and its SGR parameters ('' for none). */
interface Cell {
  readonly character: string;
  readonly style: string;
}

const BLANK: Cell = { character: ' ', style: '' };

/** The attribute of an SGR code, to find the code that ends it. */
function attribute(code: number): string {
  if (code === 1 || code === 2) return 'weight';
  if (code === 7) return 'inverse';
  if (code === 4) return 'underline';
  if ((code >= 30 && code <= 37) || (code >= 90 && code <= 97)) return 'foreground';
  return (code >= 40 && code <= 47) || (code >= 100 && code <= 107) ? 'background' : '';
}

const ENDS: Readonly<Record<number, string>> = {
  22: 'weight',
  27: 'inverse',
  24: 'underline',
  39: 'foreground',
  49: 'background',
};

function restyle(styles: Map<string, number>, parameters: string): void {
  for (const code of parameters.split(';').map(Number)) {
    const ended = ENDS[code];
    const style = attribute(code);
    if (code === 0) {
      styles.clear();
    } else if (ended !== undefined) {
      styles.delete(ended);
    } else if (style !== '') {
      styles.set(style, code);
    }
  }
}

const ESCAPE_OR_CHARACTER = /\x1b\[([\d;]*)([A-Za-z])|\x1b|[^\x1b]/gu;

/** Parses one line of a frame (text and SGR codes from Ink; other escape codes are dropped) into exactly `columns` cells. */
export function cells(line: string, columns: number): readonly Cell[] {
  const row: Cell[] = [];
  const styles = new Map<string, number>();
  let style = '';
  for (const [token, parameters, final] of line.matchAll(ESCAPE_OR_CHARACTER)) {
    if (final === 'm') {
      restyle(styles, parameters ?? '');
      style = [...styles.values()].sort((a, b) => a - b).join(';');
    }
    const width = token.startsWith('\x1b') ? 0 : characterWidth(token);
    if (width === 0 || row.length + width > columns) {
      continue;
    }
    row.push({ character: token, style });
    if (width === 2) {
      row.push({ character: '', style });
    }
  }
  while (row.length < columns) {
    row.push(BLANK);
  }
  return row;
}
