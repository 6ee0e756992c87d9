/** One assignment in a file that a unit reads with EnvironmentFile=. */
export interface Assignment {
  readonly name: string;
  readonly value: string;
  /** Its position in the text: from its first character to the end of its last line, without the line break. */
  readonly start: number;
  readonly end: number;
  /** The line number, from 1. */
  readonly line: number;
  /** Whether the file ends inside its quotes: then everything below belongs to it. */
  readonly open: boolean;
}

const LINE_BREAKS = '\n\r';
const BLANKS = ' \t\n\r';

type State = 'before name' | 'name' | 'before value' | 'value' | 'single' | 'double' | 'comment';

/**
 * Parses like systemd 219 (src/shared/fileio.c, parse_env_file_internal); later versions differ only for backslashes in quotes. Quotes count only at the start of a value
 * or after a quoted part. A backslash escapes a character or joins lines, even in a comment. Invalid names ("export NAME") are returned, but have no effect.
 */
export function parseEnvironmentFile(text: string): readonly Assignment[] {
  const assignments: Assignment[] = [];
  let state: State = 'before name';
  let escaped = false;
  let [name, value, start] = ['', '', 0];
  /** The length of the value without trailing blanks outside of quotes. */
  let counts = 0;
  const push = (end: number): void => {
    const bare = state === 'value' ? value.slice(0, counts) : value;
    const line = text.slice(0, start).split(/\r\n|[\r\n]/).length;
    const open = state === 'single' || state === 'double';
    assignments.push({ name: name.trimEnd(), value: bare, start, end, line, open });
    state = 'before name';
  };
  for (let at = 0; at < text.length; at += 1) {
    const c = text[at] ?? '';
    const breaks = LINE_BREAKS.includes(c);
    if (escaped) {
      escaped = false;
      if (state === 'comment') continue;
      if (state === 'before value') state = 'value';
      if (!breaks) value += c;
      counts = value.length;
    } else if (c === '\\' && state !== 'name' && state !== 'before name') {
      escaped = true;
    } else if (state === 'before name') {
      if ('#;'.includes(c)) state = 'comment';
      else if (!BLANKS.includes(c)) [state, name, value, start] = ['name', c, '', at];
    } else if (state === 'name') {
      if (breaks) state = 'before name';
      else if (c === '=') [state, counts] = ['before value', 0];
      else name += c;
    } else if (state === 'comment') {
      if (breaks) state = 'before name';
    } else if (state === 'single' || state === 'double') {
      if (c === (state === 'single' ? "'" : '"')) state = 'before value';
      else value += c;
    } else if (breaks) {
      push(at);
    } else if (state === 'before value' && (c === "'" || c === '"')) {
      state = c === "'" ? 'single' : 'double';
    } else if (state === 'value' || !BLANKS.includes(c)) {
      state = 'value';
      value += c;
      if (!BLANKS.includes(c)) counts = value.length;
    }
  }
  if (!['before name', 'name', 'comment'].includes(state)) push(text.length);
  return assignments;
}

/** The value of a variable: the last assignment counts. */
export function lastAssignment(text: string, name: string): Assignment | undefined {
  return [...parseEnvironmentFile(text)].reverse().find(one => one.name === name);
}

/** One word of a value that a unit's command line uses as $NAME. */
export interface Word {
  /** Unchanged, with its quotes. */
  readonly raw: string;
  /** The argument that the program gets. */
  readonly text: string;
}

/**
 * Splits a value like systemd does for $NAME: at blanks outside of quotes, and removes the quotes (systemd: src/shared/util.c, unquote_first_word).
 * Undefined for an unclosed double quote, with which the unit does not start.
 */
export function wordsOf(value: string): readonly Word[] | undefined {
  const words: Word[] = [];
  let quote = '';
  let escaped = false;
  let word: { raw: string; text: string } | undefined;
  for (const c of value) {
    if (word === undefined && BLANKS.includes(c)) continue;
    if (word !== undefined && quote === '' && !escaped && BLANKS.includes(c)) {
      words.push(word);
      word = undefined;
      continue;
    }
    word ??= { raw: '', text: '' };
    word.raw += c;
    if (escaped) {
      escaped = false;
      word.text += c;
    } else if (c === '\\') escaped = true;
    else if (quote === '' && (c === '"' || c === "'")) quote = c;
    else if (c === quote) quote = '';
    else word.text += c;
  }
  if (quote === '"') return undefined;
  return word === undefined ? words : [...words, word];
}

/**
 * The assignments after Environment=, as systemd 219 splits them: quotes count only around a whole one, so that VAR="x" is a value with quotes
 * (systemd: src/shared/util.c, split; later versions remove them).
 */
export function assignmentsOf(value: string): readonly string[] {
  const words = value.matchAll(/(?<!\S)(?:(["'])((?:\\.|(?!\1)[^\\])*)\1(?!\S)|(?!["'])((?:\\.|[^\s\\])+))/g);
  return [...words].map(([, , quoted, bare = '']) => (quoted ?? bare).replace(/\\(.)/g, '$1'));
}

/** A line that systemd parses as this value, in the simplest form, which all versions support. */
export function assignment(name: string, value: string): string {
  const flat = value.replace(/[\r\n]+/g, ' ');
  if (!/["\\]/.test(flat)) return `${name}="${flat}"`;
  if (!/['\\]/.test(flat)) return `${name}='${flat}'`;
  return `${name}=${flat.replace(/\\/g, '\\\\').replace(/^(?=["'])/, '\\')}`;
}
