import { MASK } from '../engine/secret';
import { isSecretName, replaceSecrets } from '../engine/secret-shapes';
import { asciiOf, shownValue, withoutLogin } from './fields';
import type { Problem } from './settings';
import { isVariable } from './variables';
import { Unsupported, WordReader } from './word';

/** One `NAME=value` line. */
interface Assignment {
  readonly name: string;
  readonly value: string;
  readonly line: number;
}

interface Parsed {
  readonly assignments: readonly Assignment[];
  readonly problems: readonly Problem[];
}

const ASSIGNMENT = /^[ \t]*(export[ \t]+)?([A-Za-z_][A-Za-z0-9_]*)=/;
const BLANK = /^[ \t]*(#|$)/;
const CONTROL = /[\u0000-\u0008\u000a-\u001f\u007f]/;
const SHOWN_LENGTH = 100;
/** The maximum length of a line and of its value, because references can nest and multiply. */
const LONGEST = 4096;

/** What other editors and copied text leave in a whole file, with what is wrong and what would be right. */
const FOREIGN: readonly (readonly [sign: RegExp, wrong: string, right: string])[] = [
  [/[\u0000\ufffd]/g, 'is not UTF-8', 'a file in UTF-8 (iconv -f UTF-16 -t UTF-8)'],
  [
    /[\u00a0\u00ad\u2000-\u200f\u2028-\u202f\u2060\u3000]/g,
    'has an invisible character, as in text that was copied from a document',
    'the line typed again',
  ],
  [
    /[\u2018-\u201f\u00ab\u00bb\u2032\u2033]/g,
    'has typographic quotes, as in text that was copied from a document',
    'straight quotes, or none',
  ],
  [
    /[\u2010-\u2015\u2212]/g,
    'has a typographic dash, as in text that was copied from a document',
    'a hyphen (-)',
  ],
  [/[\u3001\u3002\uff01-\uff5e]/g, 'has full-width characters', 'the line typed again, in ASCII'],
];

/** Files that are no text with variables at all, by their beginning. */
const DOCUMENTS: readonly (readonly [sign: RegExp, what: string])[] = [
  [/^\{\\rtf/, 'a document of a word processor (RTF)'],
  [/^PK\u0003\u0004/, 'a document of a word processor, or an archive'],
  [/^\ufffd\ufffd\u0011/, 'a document of a word processor'],
  [/^%PDF/, 'a PDF file'],
  [/^\s*<(?:!doctype|html|\?xml)/i, 'a web page'],
  [/^\s*\{\s*"/, 'a JSON file'],
];

/** A comment, whose characters do not matter, and what precedes it. */
const COMMENT = /^((?:"[^"]*"|'[^']*'|[^"'])*?)(?:^|[ \t])#.*$/;

/** A certificate or key in place of its path. */
const PEM = /^([^#\n]*?)["']?-----BEGIN [^]*?-----END [^\n]*/gm;

/** The text without the content of such files, each of which is one problem. */
function withoutPem(text: string, file: string, problems: Problem[]): string {
  return text.replace(PEM, (block: string, before: string, at: number) => {
    problems.push({
      field: ASSIGNMENT.exec(before)?.[2] ?? 'line',
      value: '',
      where: `${file}:${text.slice(0, at).split('\n').length}`,
      wrong: 'has the content of a certificate or key',
      right: 'the path of the file with it',
    });
    return before + block.replace(/[^\n]/g, '');
  });
}

/** The lines without foreign characters, each kind of which is one problem, however many lines have it. */
function cleanLines(text: string, file: string, problems: Problem[]): readonly string[] {
  const clean = (line: string, sign: RegExp): string =>
    line.replace(sign, one => asciiOf(one).replace(/[\s\0\ufffd]/g, ''));
  // Old Macs end lines with a carriage return alone: as one line, all of them could be a comment.
  let lines: readonly string[] = text.replace(/^\ufeff/gm, '').split(/\r*\n|\r/);
  for (const [sign, wrong, right] of FOREIGN) {
    const first = lines.findIndex(line => {
      const value = line.replace(COMMENT, '$1');
      return clean(value, sign) !== value && !BLANK.test(clean(value, sign));
    });
    if (first !== -1)
      problems.push({ field: 'line', value: '', where: `${file}:${first + 1}`, wrong, right });
    lines = lines.map(line => clean(line, sign));
  }
  return lines;
}

/** Its name, and the first word of its value. */
const FIRST_WORD =
  /^[ \t]*((?:export[ \t]+)?([A-Za-z_]\w*)[ \t]*([=:]?)[ \t]*)((?:"[^"]*"?|'[^']*'?|[^\s"'])*)\s*(\S?)/;

/**
 * A rejected line without possible secrets. A line without a known variable may be part of a secret, such as a line of a key.
 * Words after the first may be a password.
 */
function shown(line: string): string {
  const [, before = '', name = '', sign = '', word = '', more = ''] = FIRST_WORD.exec(line) ?? [];
  if (!isVariable(name)) return sign === '=' ? `${before}${MASK}` : '';
  const value = replaceSecrets(word, () => MASK).replace(new RegExp(CONTROL, 'g'), '?');
  const seen = `${before}${shownValue(name, value)}${more === '' ? '' : ' …'}`;
  return seen.length > SHOWN_LENGTH ? `${seen.slice(0, SHOWN_LENGTH)}…` : seen;
}

function mayBeSecret(name = ''): boolean {
  return isVariable(name) || isSecretName(name);
}

function notAnAssignment(line: string): Unsupported {
  if (/^[ \t]*(export[ \t]+)?[A-Za-z_]\w*[ \t]+=/.test(line)) {
    return new Unsupported(
      'has a blank before =, so a shell would run it as a command',
      'NAME=value without blanks around =',
    );
  }
  return new Unsupported(
    'is not NAME=value: a shell would run it as a command, but this file is only read, never executed',
    'NAME=value, or # before a comment',
  );
}

/** Throws Unsupported if the line is not a plain assignment. */
function parseLine(line: string, scope: ReadonlyMap<string, string>): { name: string; value: string } {
  if (CONTROL.test(line)) throw new Unsupported('has a control character', 'printable characters only');
  const match = ASSIGNMENT.exec(line);
  const name = match?.[2];
  if (match === null || name === undefined) throw notAnAssignment(line);
  const word = new WordReader(line, match[0].length, scope, match[1] !== undefined);
  const value = line.length > LONGEST ? line : word.read();
  if (value.length > LONGEST) throw new Unsupported('is too long', `at most ${LONGEST} characters`);
  const rest = line.slice(word.end);
  if (!BLANK.test(rest)) {
    throw new Unsupported(
      'has another word after the value, which a shell would run as a command or treat as another assignment; that is not supported',
      'one NAME=value per line, with quotes around a value that contains blanks',
    );
  }
  return { name, value };
}

/**
 * Parses KEY=value lines that a shell can also `source`, without executing anything.
 * `given` are the values for references: the allowed ones from the environment, and those that a flag or answer overrides.
 */
export function parseVariables(
  text: string,
  file: string,
  environment: ReadonlyMap<string, string> = new Map(),
): Parsed {
  const document = DOCUMENTS.find(([sign]) => sign.test(text))?.[1];
  if (document !== undefined) {
    const right = 'a plain text file with a NAME=value on each line';
    const problem = { field: 'file', value: '', where: file, wrong: `is ${document}`, right };
    return { assignments: [], problems: [problem] };
  }
  const scope = new Map(environment);
  const assignments: Assignment[] = [];
  const problems: Problem[] = [];
  for (const [index, line] of cleanLines(withoutPem(text, file, problems), file, problems).entries()) {
    if (BLANK.test(line)) continue;
    try {
      const { name, value } = parseLine(line, scope);
      assignments.push({ name, value, line: index + 1 });
      if (!environment.has(name)) scope.set(name, value);
    } catch (error) {
      if (!(error instanceof Unsupported)) throw error;
      // Another form of an assignment, such as in YAML: the variable is not reported as missing, too.
      const name = ASSIGNMENT.exec(line)?.[2] ?? line.match(/\b[A-Z][A-Z0-9_]+\b/g)?.find(isVariable);
      if (name !== undefined && !environment.has(name)) scope.set(name, '');
      const value = shown(line);
      // The name of a reference may be a part of the secret.
      const { wrong, right } = value.includes(MASK) && mayBeSecret(name) ? error.withoutName : error;
      problems.push({ field: name ?? 'line', value, where: `${file}:${index + 1}`, wrong, right });
    }
  }
  return { assignments, problems };
}

function distance(one: string, other: string): number {
  let row = Array.from({ length: other.length + 1 }, (_, index) => index);
  for (let i = 1; i <= one.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= other.length; j += 1) {
      const same = one.charAt(i - 1) === other.charAt(j - 1) ? 0 : 1;
      next.push(Math.min((row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1, (row[j - 1] ?? 0) + same));
    }
    row = next;
  }
  return row[other.length] ?? 0;
}

/**
 * The most similar known name, by edit distance. Undefined if none is close or has the same first letter ("uninstall"),
 * because a wrong suggestion is misleading.
 */
export function nearest<Known extends string>(name: string, known: readonly Known[]): Known | undefined {
  const limit = Math.max(2, Math.floor(name.length / 3));
  let best: { name: Known; distance: number } | undefined;
  if (name.length > 100) return undefined;
  for (const candidate of known) {
    if (candidate[0]?.toUpperCase() !== name[0]?.toUpperCase()) continue;
    const found = distance(name.toUpperCase(), candidate.toUpperCase());
    if (found <= limit && (best === undefined || found < best.distance))
      best = { name: candidate, distance: found };
  }
  return best?.name;
}

/** The secret part of a bootstrap token. */
const TOKEN = /(?<=\b[a-z\d]{6}\.)[a-z\d]{16}\b(?![.-])/g;
/** What follows a flag within one quoted word: '--password PASSWORD'. */
const AFTER_FLAG = /(?<=(?:^|\s)-\S+\s)[^]+/;

/** A problem without a login or a token that was given in the wrong place, and with the foreign characters of its value named. */
export function shownProblem(problem: Problem): Problem {
  const { field, value: given } = problem;
  const hidden =
    field === '--ssh-user'
      ? shownValue('SSH_USER', given)
      : field === 'command' || field === 'operand'
        ? given.replace(AFTER_FLAG, MASK)
        : given;
  const value = given.includes(MASK) ? hidden : withoutLogin(hidden);
  return withForeign({
    ...problem,
    field: field.replace(AFTER_FLAG, MASK).replace(TOKEN, MASK),
    value: value.replace(TOKEN, MASK),
  });
}

/** Names the characters of a refused value that look like others, or like nothing: `; it has "е" (U+0435)`. */
function withForeign(problem: Problem): Problem {
  const { field, value, wrong } = problem;
  const foreign = [...new Set(`${field}${value}`.replace(/[\t\n\x20-\x7e\u2026]/g, ''))].slice(0, 3);
  if (foreign.length === 0) return problem;
  const named = foreign.map(character => {
    const code = `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
    return /[\p{L}\p{N}\p{P}\p{S}]/u.test(character) ? `"${character}" (${code})` : code;
  });
  return { ...problem, wrong: `${wrong}; it has ${named.join(', ')}` };
}
