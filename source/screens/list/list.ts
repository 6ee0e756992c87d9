import { type Row, windowTop } from '../frame/rows';
import type { Key } from '../terminal/decode-keys';

/** An item that can be selected with the arrow keys. */
export interface ListItem {
  readonly text: string;
  /** It cannot be selected. */
  readonly faint?: boolean;
  /** A suffix in the same style. */
  readonly note?: string;
}

/** The width of the mark before an item. */
export const MARK = 3;

/** The visible items, with the selected one marked. */
export function listRows(items: readonly ListItem[], marked: number, height: number): readonly Row[] {
  const top = windowTop(marked, items.length, height);
  return items.slice(top, top + height).map(({ text, faint = false, note = '' }, index): Row => {
    const chosen = index + top === marked;
    return [
      { text: (chosen ? '▸' : '').padStart(MARK - 1).padEnd(MARK), bold: true },
      { text, bold: chosen, ...(faint ? { tone: 'faint' } : {}) },
      { text: note },
    ];
  });
}

/** The item that a key selects, within the list; undefined for other keys. With `page`, the number of visible items, scroll keys work too. */
export function movedMark(marked: number, length: number, key: Key, page?: number): number | undefined {
  const pages = page === undefined ? {} : { pageup: -page, pagedown: page, home: -length, end: length };
  const by = ({ up: -1, down: 1, ...pages } as Readonly<Record<Key, number>>)[key];
  return by === undefined ? undefined : Math.max(0, Math.min(length - 1, marked + by));
}

/** The effect of a key on a list that is the whole screen: after the last item comes the first; undefined for other keys. */
export function pressedList(
  marked: number,
  length: number,
  key: Key,
): { readonly marked: number } | { readonly chosen: number } | undefined {
  if (key === 'enter') return { chosen: marked };
  if (key !== 'up' && key !== 'down') return undefined;
  return { marked: (marked + (key === 'up' ? length - 1 : 1)) % length };
}
