import { flattened, type Nested } from '../../engine/nested';
import { ok, type Finding } from '../../engine/check';
import { CODES, type Code } from './codes';

const OK = 'ok';

/** A finding: a problem with its code, or `ok`. */
export interface Found extends Finding {
  readonly code: Code | typeof OK;
  /** Not a problem, but the menu shows it too. */
  readonly notice?: true;
}

/** A healthy subject, summarized in a few words. */
export function healthy(message: string): Found {
  return { ...ok(message), code: OK };
}

/** Something that the masters have done by themselves, and that an operator should know. */
export function notice(message: string): Found {
  return { ...healthy(message), notice: true };
}

/** A problem: its effect, and the fix. It is a notice if its code has the level ok. */
export function problem(code: Code, message: string, fix: string): Found {
  const level = CODES[code];
  return { code, level, message, fix, ...(level === 'ok' && { notice: true }) };
}

/** Converts the problems that a preflight check has found. Its messages are not full sentences. */
export function problemsOf(
  findings: readonly Finding[],
  codeOf: (finding: Finding) => Code,
): readonly Found[] {
  return findings
    .filter(({ level }) => level !== 'ok')
    .map(one => problem(codeOf(one), sentence(one.message), one.fix ?? ''));
}

/** The problems, or an `ok` finding if there are none. */
export function orHealthy(found: Nested<Found>, message: string): readonly Found[] {
  const all = flattened(found);
  return all.length > 0 ? all : [healthy(message)];
}

function sentence(text: string): string {
  const capitalized = text.startsWith('/') ? text : text.slice(0, 1).toUpperCase() + text.slice(1);
  return /[.!?]$/.test(capitalized) ? capitalized : `${capitalized}.`;
}
