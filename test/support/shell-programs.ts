const builtIn = new Set(
  '. : [ break case cd continue do done echo elif else esac eval exit export false fi for if kill local printf read return set shift test then trap true type umask unset until wait while { }'.split(
    ' ',
  ),
);
/** Words that are followed by a command. */
const leading = new Set(['if', 'then', 'elif', 'else', 'while', 'until', 'do', 'exec', 'command', '!', '{']);

/** Text that is skipped in one step, from the current position. */
const REST_OF_LINE = /[^\n]*/y;
const HERE_DOCUMENT = /<<'?\w+'?[^\n]*/y;
const CASE_PATTERN = /(?:"[^"]*"|[^)])*\)/y;
const REDIRECT_TARGET = /\s*\S+/y;
const CASE_HEAD = /[^\n]*? in(?=\s)/y;
const SINGLE_QUOTED = /'[^']*'/y;
const ARITHMETIC = /\$\(\([^]*?\)\)/y;
const PARAMETER = /\$\{(?:"[^"]*"|[^}])*\}/y;

/** Parses enough shell grammar to find the names of commands. */
class Reader {
  readonly found: string[] = [];
  private at = 0;
  /** What follows is a command's name. */
  private first = true;
  /** For each case that is open: whether patterns follow, or commands. */
  private readonly cases: boolean[] = [];

  constructor(private readonly text: string) {}

  /** Up to a closing parenthesis, or the end. */
  commands(): void {
    this.first = true;
    while (this.at < this.text.length) {
      const char = this.text[this.at] ?? '';
      if (this.cases.slice(-1)[0] === true && !/\s/.test(char)) this.pattern();
      else if (char === ')') return;
      else if (char === '#') this.skip(REST_OF_LINE);
      else if (this.text.startsWith('<<', this.at)) this.hereDocument();
      else if (this.text.startsWith(';;', this.at)) this.nextPattern();
      else if (char === '(') this.nested();
      else if (/[\n;&|]/.test(char)) this.separator();
      else if (/\s/.test(char)) this.at += 1;
      else this.word();
    }
  }

  private skip(pattern: RegExp): string {
    pattern.lastIndex = this.at;
    const [found = ''] = pattern.exec(this.text) ?? [];
    this.at += found.length;
    return found;
  }

  private separator(): void {
    this.at += 1;
    this.first = true;
  }

  private nested(): void {
    this.at += 1;
    this.commands();
    this.at += 1;
    this.first = false;
  }

  private hereDocument(): void {
    const end = /(?<=<<'?)\w+/.exec(this.skip(HERE_DOCUMENT))?.[0] ?? '';
    this.at = this.text.indexOf(`\n${end}\n`, this.at) + end.length + 1;
  }

  private nextPattern(): void {
    this.at += 2;
    this.cases[this.cases.length - 1] = true;
  }

  private pattern(): void {
    if (/^esac\b/.test(this.text.slice(this.at))) {
      this.at += 4;
      this.cases.pop();
      this.first = false;
      return;
    }
    this.skip(CASE_PATTERN);
    this.cases[this.cases.length - 1] = false;
    this.first = true;
  }

  private word(): void {
    const from = this.at;
    while (this.at < this.text.length && !/[\s;&|()]/.test(this.text[this.at] ?? '')) this.part();
    const word = this.text.slice(from, this.at);
    const assigns = /^\w+=/.test(word);
    const redirects = /^\d?[<>]/.test(word);
    if (redirects && /[<>]$/.test(word)) this.skip(REDIRECT_TARGET);
    if (!this.first || assigns || redirects) return;
    if (this.text.startsWith('()', this.at)) this.at += 2;
    else this.name(word);
  }

  private name(word: string): void {
    this.first = leading.has(word);
    if (word === 'case') {
      this.skip(CASE_HEAD);
      this.cases.push(true);
    } else if (word === 'esac') this.cases.pop();
    else if (!this.first && /^[a-z]/.test(word)) this.found.push(word);
  }

  /** A piece of a word: quoted, substituted, or plain. */
  private part(): void {
    const char = this.text[this.at];
    if (char === "'") this.skip(SINGLE_QUOTED);
    else if (char === '\\') this.at += 2;
    else if (this.text.startsWith('$((', this.at)) this.skip(ARITHMETIC);
    else if (this.text.startsWith('$(', this.at)) this.substitution();
    else if (this.text.startsWith('${', this.at)) this.skip(PARAMETER);
    else if (char === '"') this.quoted();
    else this.at += 1;
  }

  private quoted(): void {
    for (this.at += 1; this.text[this.at] !== '"' && this.at < this.text.length;) {
      if (this.text[this.at] === "'") this.at += 1;
      else this.part();
    }
    this.at += 1;
  }

  private substitution(): void {
    this.at += 1;
    const outer = this.first;
    this.nested();
    this.first = outer;
  }
}

/** The external programs that a script runs, except those that it allows to be missing. */
export function programsOf(script: string): ReadonlySet<string> {
  const own = [...script.matchAll(/^ *(\w+)\(\)/gm)].map(([, name]) => name);
  const reader = new Reader(
    script.replace(/\\\n/g, ' ').replace(/[\w-]+ [^\n;|]*2>\/dev\/null \|\| :/g, ':'),
  );
  reader.commands();
  return new Set(reader.found.filter(word => !builtIn.has(word) && !own.includes(word)));
}
