import type { Found } from '../diagnosis/health/findings';
import { COLUMNS, wrapped } from './texts';

/** A problem with its fix, and an empty line. */
export function problemLines({ level, code, message, fix = '' }: Found): readonly string[] {
  return [
    `${level === 'ok' ? 'NOTICE' : level.toUpperCase()}  ${code}`,
    ...indented(message),
    ...labelled('Fix: ', fix),
    '',
  ];
}

function indented(text: string, indent = '  '): readonly string[] {
  return wrapped(text, COLUMNS - indent.length).map(line => `${indent}${line}`);
}

/** A label, and the text in a column next to it. */
export function labelled(label: string, text: string): readonly string[] {
  const [first = '', ...rest] = indented(text, ' '.repeat(2 + label.length));
  return [`  ${label}${first.trimStart()}`, ...rest];
}
