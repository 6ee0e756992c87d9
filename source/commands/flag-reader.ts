import { isSecretName } from '../engine/secret-shapes';
import { MASK } from '../engine/secret';
import type { Problem } from '../inputs/settings';
import { nearest, shownProblem } from '../inputs/variables-file';
import { FLAG_NAMES, flagOf, type FlagName } from './flags';

/** The flags that a misspelled one may mean; if two are equally close, the one with a short form comes first. */
const LIKELY = [...FLAG_NAMES].sort(
  (one, other) => Number(flagOf(one).short === undefined) - Number(flagOf(other).short === undefined),
);

/** Reads the flags one by one, and collects all problems. util.parseArgs would take the next flag as a missing value. */
export class Reader {
  readonly problems: Problem[] = [];
  readonly values = new Map<FlagName, string>();
  readonly words: string[] = [];
  /** What follows an unknown flag may be its value, such as a password. */
  readonly #hidden = new Set<string>();

  constructor(
    argv: readonly string[],
    private readonly isCommand: (word: string) => boolean,
  ) {
    const rest = [...argv];
    for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
      if (word === '--') {
        this.words.push(...rest);
        return;
      }
      if (!/^[-\u2010-\u2015\u2212]/.test(word) || word === '-') this.words.push(word);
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
    const name = FLAG_NAMES.find(one => `--${one}` === flag || word === `-${flagOf(one).short ?? '-'}`);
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
      if (value === undefined) this.set(name, 'yes');
      else this.wrong(flag, isSecret ? MASK : value, 'takes no value', flag);
      return;
    }
    // A following word that looks like a flag is not this flag's value.
    if (value === undefined && rest[0]?.startsWith('-') === false) value = rest.shift();
    // "a, b, c" is one list, but a command after a last comma is no host.
    const continues = (next = '-'): boolean =>
      name === 'masters' && !next.startsWith('-') && !this.isCommand(next);
    while (value?.endsWith(',') === true && continues(rest[0])) value += rest.shift() ?? '';
    if (value === undefined || value === '')
      this.wrong(flag, '', 'needs a value', `${flag} ${flagOf(name).value}`);
    else this.set(name, value);
  }

  private set(name: FlagName, value: string): void {
    const before = this.values.get(name);
    if (before !== undefined && before !== value) {
      const shown = name === 'token' ? MASK : value;
      this.wrong(`--${name}`, shown, 'is given twice with different values', 'it once');
    }
    this.values.set(name, value);
  }
}
