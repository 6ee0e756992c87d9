/** A key: a name of several letters, the single typed character, or PASTED and a whole text. */
export type Key = string;

/** Begins the key of a pasted text, which the terminal marks as such: none of its characters may act as a key. */
export const PASTED = 'pasted ';

/** The escape sequences of xterm, the linux console, tmux and rxvt, without the escape character. */
const NAMED: Readonly<Record<string, Key>> = {
  '[A': 'up',
  OA: 'up',
  '[B': 'down',
  OB: 'down',
  '[C': 'right',
  OC: 'right',
  '[D': 'left',
  OD: 'left',
  '[H': 'home',
  OH: 'home',
  '[1~': 'home',
  '[7~': 'home',
  '[F': 'end',
  OF: 'end',
  '[4~': 'end',
  '[8~': 'end',
  '[5~': 'pageup',
  '[6~': 'pagedown',
  '[3~': 'delete',
  '[Z': 'backtab',
};

const CONTROLS: Readonly<Record<string, Key>> = {
  '\r': 'enter',
  '\n': 'enter',
  '\t': 'tab',
  '\x7f': 'backspace',
  '\b': 'backspace',
  '\x1b': 'escape',
};

/** The formats of an escape sequence: CSI, with a second bracket for the function keys of the linux console; SS3; or alt and a character. */
const SEQUENCE = /^\x1b(?:\[\[?[\d;?]*[ -/]*[@-~]|O[A-Za-z])/;
const INCOMPLETE = /^\x1b(?:\[\[?[\d;?]*[ -/]*|O)?$/;
const PASTE = /^\x1b\[200~([^]*?)(\x1b\[201~|$)/;

/**
 * Splits the input into keys: a chunk may contain several (a paste, a slow connection), and a key may be split over two chunks.
 * `rest` is an incomplete key that may continue in the next chunk; if nothing follows soon, parse it with `last`.
 */
export function readKeys(
  chunk: string,
  last = false,
): { readonly keys: readonly Key[]; readonly rest: string } {
  const keys: Key[] = [];
  let rest = chunk;
  while (rest !== '') {
    const [paste, text = '', end] = PASTE.exec(rest) ?? [];
    if (!last && (INCOMPLETE.test(rest) || end === '')) {
      break;
    }
    if (paste !== undefined) {
      rest = rest.slice(paste.length);
      keys.push(PASTED + text.replace(/[\x00-\x20\x7f]+/g, ' ').trim());
      continue;
    }
    const sequence = SEQUENCE.exec(rest)?.[0];
    const token = sequence ?? String.fromCodePoint(rest.codePointAt(0) ?? 0);
    rest = rest.slice(token.length);
    const key = sequence === undefined ? single(token) : NAMED[sequence.slice(1)];
    if (key !== undefined) {
      keys.push(key);
    }
  }
  return { keys, rest };
}

function single(token: string): Key | undefined {
  const named = CONTROLS[token];
  if (named !== undefined || token >= ' ') return named ?? token;
  return `ctrl-${String.fromCharCode(token.charCodeAt(0) + 96)}`;
}
