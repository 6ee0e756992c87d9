import { Fragments } from './fragments';
import { MASK, Secret } from './secret';
import { isSecretName, replaceSecrets } from './secret-shapes';

/** Shorter secrets are masked only as separate words. */
const WORD_ONLY_BELOW = 8;
/** The minimum number of letters and digits of a secret without blanks, or of a line, to be also searched for in pieces. */
const LONG = 40;
/** The common beginning of keys and certificates (ASN.1), and of their base64 (the PEM lines). */
const COMMON = 32;
const COMMON_BASE64 = 48;
/** A 4096-bit RSA key has 51 lines; if the end of a key never comes, masking stops after this many. */
const LONGEST_KEY_LINES = 100;

const PATTERNS: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN ([A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?)-----[\s\S]*?(?:-----END \1-----|$)/g, MASK],
  // Base64 of "-----BEGIN …" without " CERTIFICATE" after it: keys in kubeconfigs and Secrets.
  [/LS0tLS1CRUdJTi(?!BDRVJUSUZJQ0FUR)[A-Za-z0-9+/]{8,}={0,2}/g, MASK],
  // The same keys without their first line: the beginnings of RSA, EC, PKCS #8 and OpenSSH, also folded onto one line.
  [
    /(?:MII[A-Za-z0-9+/]{2}[AQgw]IBA|MIG[A-Za-z0-9+/]AgEA|MH[cQ]CAQEE|MI(?:Hc|Gk)AgEBB|MC4CAQAwBQYDK2V|b3BlbnNzaC1rZXktdjE)[A-Za-z0-9+/]{16,}={0,2}(?:(?:\\+[nr]|#012|%0[AD]|[ \t])+(?:[A-Za-z0-9+/]{20,}={0,2}|[A-Za-z0-9+/]+={1,2}))*/g,
    MASK,
  ],
  // A row of a hex dump: from -v=8 on, Kubernetes' programs log Secrets like that (client-go rest/request.go).
  [
    /(?<![0-9a-f])(00[0-9a-f]{5}0 {2})[0-9a-f]{2} (?:[0-9a-f]{2} | ).*?(?=\\+n(?:00[0-9a-f]{6} |\\*")|$)/gm,
    `$1${MASK}`,
  ],
  // The same if they use JSON: the keys of a Secret's data can have any name.
  [/(Body: \{\\*"kind\\*":\\*"Secret(?:List)?\\*"),.*/g, `$1${MASK}`],
  // A bootstrap token (cluster-bootstrap/token/api): six characters, a dot, sixteen characters; not a part of a longer dotted name.
  [/(?<![A-Za-z0-9._-])[a-z0-9]{6}\.[a-z0-9]{16}(?![A-Za-z0-9_-]|\.[A-Za-z0-9])/g, MASK],
  [/(certificate[- ]?key["']?[\s:="']+)[0-9a-f]{64}(?![0-9a-f])/gi, `$1${MASK}`],
];

/** A container's variable on two lines, in a manifest or in the output of crictl; a log puts a sign before each line. */
const NAME_LINE = /^[\s|!+-]*"?(?:name|key)"?: *["']?([\w.-]+)["']?,?\s*$/;
const VALUE_LINE = /^([\s|!+-]*"?value"?: *)\S.*/;

const PEM_KEY = /-----BEGIN ([A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?)-----([\s\S]*?)(?:-----END \1-----\n?|$)/g;
const KEY_BEGIN = /-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----/g;
const KEY_END = /-----END [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----/;

/** Masks known secrets, and everything with the form of one. */
export class Redactor {
  readonly #added = new Set<string>();
  /** The shortest first. */
  #known: readonly string[] = [];
  readonly #fragments = new Fragments();

  /**
   * Masks this value from now on, also in base64, JSON strings and URLs; a long value also in pieces.
   * Values shorter than three characters are not masked, because that would mask everything.
   */
  add(secret: Secret): void {
    const value = secret.reveal().trim();
    // Each plan adds its secrets again.
    if (value.length < 3 || this.#added.has(secret.reveal())) return;
    this.#added.add(secret.reveal());
    const rest = value.replace(PEM_KEY, (block: string, _: string, body: string) => {
      this.#addKey(block, body);
      return '';
    });
    if (rest.trim() === '') return;
    if (isLong(rest)) {
      this.#fragments.add(rest);
      for (const form of inBase64(rest)) this.#fragments.add(form);
      return;
    }
    for (const line of rest.split('\n')) if (isLong(line)) this.#fragments.add(line);
    const forms = [
      value,
      JSON.stringify(value).slice(1, -1),
      Buffer.from(value).toString('base64'),
      Buffer.from(secret.reveal()).toString('base64'),
      encodeURIComponent(value),
    ];
    this.#known = [...new Set([...this.#known, ...forms])].sort((one, other) => one.length - other.length);
  }

  #addKey(block: string, body: string): void {
    this.#fragments.add(body, { from: COMMON });
    for (const form of inBase64(block)) {
      this.#fragments.add(form, { from: COMMON_BASE64, to: form.length - COMMON_BASE64 });
    }
  }

  /** Adds every secret within a value, for example a change. */
  addWithin(value: unknown): void {
    if (value instanceof Secret) this.add(value);
    else if (typeof value === 'object' && value !== null) {
      for (const part of Object.values(value)) this.addWithin(part);
    }
  }

  /** Masks a complete text. */
  text(text: string): string {
    return maskForms(this.#fragments.mask(this.#maskKnown(text), MASK));
  }

  /** Masks a text line by line, including keys and variables that span lines. Use one for each stream. */
  lines(): (line: string) => string {
    let left = 0;
    let isNamed = false;
    return line => {
      let rest = isNamed ? line.replace(VALUE_LINE, `$1${MASK}`) : line;
      isNamed = isSecretName(NAME_LINE.exec(line)?.[1] ?? '');
      let before = '';
      if (left > 0) {
        const end = KEY_END.exec(rest);
        left = end ? 0 : left - 1;
        if (!end) return MASK;
        before = MASK;
        rest = rest.slice(end.index + end[0].length);
      }
      const begin = [...rest.matchAll(KEY_BEGIN)].at(-1);
      if (begin && !KEY_END.test(rest.slice(begin.index))) left = LONGEST_KEY_LINES;
      return before + this.text(rest);
    };
  }

  /** Returns a masked copy as plain JSON; the strings of a list are treated as lines of one text. */
  copy<Value>(value: Value): Value {
    return this.#masked(JSON.parse(JSON.stringify(value))) as Value;
  }

  #masked(value: unknown): unknown {
    if (typeof value === 'string') return this.text(value);
    if (Array.isArray(value)) {
      const line = this.lines();
      return value.map(part => (typeof part === 'string' ? line(part) : this.#masked(part)));
    }
    if (typeof value === 'object' && value !== null) {
      return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, this.#masked(part)]));
    }
    return value;
  }

  /** Each joining host adds a secret, so a pattern of all of them would slow down every line of a large run. */
  #maskKnown(text: string): string {
    const found: string[] = [];
    for (const value of this.#known) {
      if (value.length > text.length) break;
      if (text.includes(value)) found.unshift(value);
    }
    return found.length === 0 ? text : text.replace(new RegExp(found.map(patternOf).join('|'), 'g'), MASK);
  }
}

function patternOf(value: string): string {
  const literal = value.replace(/[.*+?^${}()|[\]\\/-]/g, '\\$&');
  return value.length < WORD_ONLY_BELOW ? `(?<![A-Za-z0-9])${literal}(?![A-Za-z0-9])` : literal;
}

/** Short texts in which nothing has the form of a secret. Events repeat their titles and the lines of scripts, and there are dozens of patterns. */
const harmless = new Set<string>();
const HARMLESS = { length: 200, count: 4000 };

function maskForms(text: string): string {
  if (harmless.has(text)) return text;
  let masked = text;
  for (const [pattern, replacement] of PATTERNS) masked = masked.replace(pattern, replacement);
  masked = replaceSecrets(masked, () => MASK);
  if (harmless.size >= HARMLESS.count) harmless.clear();
  if (masked === text && text.length <= HARMLESS.length) harmless.add(text);
  return masked;
}

function isLong(line: string): boolean {
  return !/\s/.test(line) && Fragments.letters(line).length >= LONG;
}

/** The secret's base64 as a part of a longer text: depending on its offset, there are three variants. */
function inBase64(value: string): readonly string[] {
  return [0, 1, 2].map(shift =>
    Buffer.concat([Buffer.alloc(shift), Buffer.from(value)])
      .toString('base64')
      .slice(shift === 0 ? 0 : 4)
      .replace(/.{0,3}=*$/, ''),
  );
}
