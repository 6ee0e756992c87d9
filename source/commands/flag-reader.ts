import { isSecretName } from '../engine/secret-shapes';
import { MASK } from '../engine/secret';
import { asciiOf, keyword, yesNo } from '../inputs/forms';
import type { Problem } from '../inputs/settings';
import { nearest, shownProblem } from '../inputs/variables-file';
import { FLAG_NAMES, flagOf, type FlagName } from '../inputs/flags';

/** The flags that a misspelled one may mean; if two are equally close, the one with a short form comes first. */
const LIKELY = [...FLAG_NAMES].sort(
  (one, other) => Number(flagOf(one).short === undefined) - Number(flagOf(other).short === undefined),
);

function isFlag(word: string): boolean {
  return asciiOf(word).trimStart().startsWith('-');
}

/** The flag that a word names: also in capitals, with underscores, or with the dash that a word processor has made of two. */
function flagNamed(word: string): FlagName | undefined {
  const ascii = asciiOf(word).trim();
  const long = ascii.toLowerCase().replace(/^--?/, '').replace(/_/g, '-');
  return FLAG_NAMES.find(one => one === long || ascii === `-${flagOf(one).short ?? ' '}`);
}

/** Reads the flags one by one, and collects all problems. util.parseArgs would take the next flag as a missing value. */
export class Reader {
  readonly problems: Problem[] = [];
  readonly values = new Map<FlagName, string>();
  readonly words: string[] = [];
  /** Like `values`, with the flags that were turned off: --yes=false. */
  readonly #given = new Map<FlagName, string>();
  /** What follows an unknown flag may be its value, such as a password. */
  readonly #hidden = new Set<string>();

  constructor(
    argv: readonly string[],
    private readonly isCommand: (word: string) => boolean,
    /** Whether the words after the value of --masters or --workers are further hosts. */
    private readonly spreads = false,
  ) {
    const rest = [...argv];
    for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
      if (word === '--') {
        this.words.push(...rest);
        return;
      }
      if (!isFlag(word) || word === '-') this.words.push(word);
      else this.option(word, rest);
    }
  }

  /** Adds a problem with a flag, or with words in the place of a command, which may contain a password. */
  wrong(field: string, value: string, wrong: string, right: string): void {
    const words = value
      .split(' ')
      .map(word => (this.#hidden.has(word) ? MASK : word.replace(/^(\w+=).+/, `$1${MASK}`)));
    const shown = field.startsWith('-') ? value : words.join(' ');
    const problem = shownProblem({ field, value: shown, where: 'command line', wrong, right });
    this.problems.push({ ...problem, value: problem.value.slice(0, 60) });
  }

  private hide(words: string): void {
    for (const word of words.split(' ')) this.#hidden.add(word);
  }

  private option(word: string, rest: string[]): void {
    const equals = word.indexOf('=');
    const flag = equals === -1 ? word : word.slice(0, equals);
    let value = equals === -1 ? undefined : word.slice(equals + 1);
    const name = flagNamed(flag);
    if (name === undefined) {
      // As in `kubectl -o json`.
      const near = /^-o(json|plain)?$/.test(flag)
        ? 'output'
        : nearest(flag.replace(/^\W+(no-)?/, ''), LIKELY);
      const right = near === undefined ? 'one of the flags in --help' : `--${near}, if you meant that`;
      // As in `docker login -pPASSWORD`.
      const isJoined = /^-p./.test(flag) && near === undefined;
      const shown = isJoined ? '-p' : flag.slice(0, 60);
      this.wrong(shown, value === undefined && !isJoined ? '' : MASK, 'is not a flag of this program', right);
      if (value === undefined && isSecretName(flag) && /^-[^-]./.test(rest[0] ?? '')) rest.shift();
      if (value !== undefined || rest[0]?.startsWith('-') !== false) return;
      if (near !== undefined && flagOf(near).value !== undefined) rest.shift();
      else this.hide(rest[0]);
      return;
    }
    if (flagOf(name).value === undefined) {
      const isSecret = name === 'ask-sudo-password';
      if (isSecret) this.hide(rest[0] ?? '');
      const meant = value === undefined ? 'yes' : isSecret ? MASK : yesNo(value);
      if (meant === 'yes' || meant === 'no') this.set(name, meant);
      else this.wrong(flag, meant, 'takes no value', flag);
      return;
    }
    // A following word that looks like a flag is not this flag's value.
    if (value === undefined && rest[0]?.startsWith('-') === false) value = rest.shift();
    if ((name === 'masters' || name === 'workers') && value !== undefined) value = this.list(value, rest);
    if (value === undefined || value === '')
      this.wrong(flag, '', 'needs a value', `${flag} ${flagOf(name).value}`);
    else this.set(name, flagOf(name).form?.(value) ?? value);
  }

  /** "a, b, c" is one list, but a command after a last comma is no host. */
  private list(first: string, rest: string[]): string {
    let list = first;
    const spreads = this.spreads && !/[,;]/.test(first);
    for (let next = rest[0]; next !== undefined && !isFlag(next); next = rest[0]) {
      if (this.isCommand(keyword(next)) || !(spreads || list.endsWith(',') || next.startsWith(','))) break;
      list += `${list.endsWith(',') ? '' : ' '}${rest.shift() ?? ''}`;
    }
    return list;
  }

  private set(name: FlagName, value: string): void {
    const before = this.#given.get(name);
    if (before !== undefined && before !== value) {
      const shown = name === 'token' ? MASK : value;
      this.wrong(`--${name}`, shown, 'is given twice with different values', 'it once');
    }
    this.#given.set(name, value);
    if (value !== 'no' || flagOf(name).value !== undefined) this.values.set(name, value);
  }
}
