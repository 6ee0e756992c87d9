import { EventEmitter } from 'node:events';
import { expect, onTestFinished, vi } from 'vitest';
import { COMMANDS } from '../../../source/commands/index';
import { screensCommands, titlesOf } from '../../../source/commands/start';
import type { Event, Listener } from '../../../source/engine/event';
import { openScreens } from '../../../source/screens/index';
import type { Offers, Opening, HostState } from '../../../source/screens/offers';
import { FakeInstaller } from './fake-installer';
import { renderWide } from './render';
import { VirtualTerminal } from './virtual-terminal';

/** What a terminal sends for the keys that have names. */
export const NAMED: Readonly<Record<string, string>> = {
  enter: '\r',
  escape: '\x1b',
  up: '\x1b[A',
  down: '\x1b[B',
  right: '\x1b[C',
  left: '\x1b[D',
  pageup: '\x1b[5~',
  pagedown: '\x1b[6~',
  end: '\x1b[F',
  home: '\x1b[H',
  tab: '\t',
  backtab: '\x1b[Z',
  backspace: '\x7f',
  'ctrl-c': '\x03',
  'ctrl-u': '\x15',
};

/** A keyboard that tests type on. */
export class Keyboard extends EventEmitter {
  raw = false;

  setRawMode(raw: boolean): void {
    this.raw = raw;
  }

  setEncoding(): void {
    // Chunks are strings already.
  }

  resume(): void {
    // Nothing is ever held back.
  }

  pause(): void {
    // Nothing is ever held back.
  }
}

/** The commands in the menu, fixed so that a new command in the product does not change the frames. */
const LINES: readonly string[] = ['install', 'readd-member', 'undo', 'reset'];

/** A master with no run in progress. */
export const MASTER: HostState = { host: 'master1', kind: 'master', underWay: false, undoable: true };

interface OpenedOptions {
  readonly installer?: FakeInstaller;
  readonly columns?: number;
  readonly rows?: number;
  /** The size that the terminal reports, if that is not its true one. */
  readonly reports?: { readonly columns: number; readonly rows: number };
  /** The run was started elsewhere. */
  readonly attached?: boolean;
  /** Delivers the events instead of `play`. */
  readonly replay?: FakeInstaller['replay'];
  readonly env?: Readonly<Record<string, string>>;
  readonly opening?: Opening;
  readonly offers?: Partial<Offers>;
}

/** Screens on a virtual terminal, driven like a user does: by pressing keys and waiting for text. */
export class Driven {
  readonly terminal: VirtualTerminal;
  readonly keyboard = new Keyboard();

  #stdin: { isIdle: boolean } | undefined;

  /** Renders the app with ink-testing-library: keys are written to its stdin, and its frames are painted. */
  readonly renderer = (app, { stdin, stdout }) => {
    const ink = renderWide(app, () => stdout.columns);
    stdout.write(ink.lastFrame());
    ink.stdout.write = stdout.write;
    stdin.on('data', ink.stdin.write);
    this.#stdin = stdin;
    return ink;
  };

  constructor({ columns = 80, rows = 24 }: Pick<OpenedOptions, 'columns' | 'rows'>) {
    this.terminal = new VirtualTerminal(columns, rows);
  }

  /** Presses keys one by one; a word that names no key is typed letter by letter. */
  press(...keys: readonly string[]): this {
    for (const key of keys) {
      this.keyboard.emit('data', NAMED[key] ?? key);
    }
    return this;
  }

  /** Waits until the text is visible. */
  async sees(text: string | RegExp): Promise<this> {
    await this.until(() => (typeof text === 'string' ? this.frame.includes(text) : text.test(this.frame)));
    return this;
  }

  /** Waits until all pressed keys have been handled and drawn. */
  async settled(): Promise<this> {
    await this.until(() => true);
    return this;
  }

  /** Waits until that has happened, and the condition holds. */
  async until(condition: () => boolean): Promise<void> {
    try {
      const timeout = Number(process.env['KUBE_EL7_TEST_SCREEN_MS'] ?? 30_000);
      await vi.waitUntil(() => this.#stdin?.isIdle !== false && condition(), { timeout, interval: 2 });
    } catch {
      expect.fail(`never came, the last frame is\n${this.frame}`);
    }
  }

  /** The current content of the screen. */
  get frame(): string {
    return this.terminal.text;
  }
}

function reporting(terminal: VirtualTerminal, size: OpenedOptions['reports']) {
  return Object.assign(new EventEmitter(), size, { write: (text: string) => terminal.write(text) });
}

/** The screens with a fake installer. */
export class Opened extends Driven {
  readonly installer: FakeInstaller;
  readonly program = new EventEmitter();
  readonly exit: Promise<number>;
  readonly #outside = new AbortController();
  /** The time that the screens see: that of the last event. */
  #now = Date.parse('2026-03-02T03:00:00.000Z');
  #held: Event[] = [];
  #listener: Listener = () => undefined;
  #played: () => void = () => undefined;
  /** The plan's text, once written. */
  saved: string | undefined;

  constructor(options: OpenedOptions) {
    super(options);
    const { installer = new FakeInstaller(), env = {} } = options;
    this.installer = installer;
    installer.replay =
      options.replay ??
      ((events, listener) => {
        if (events[0]?.type !== 'run-started') {
          events.forEach(listener);
          return Promise.resolve();
        }
        this.#held = [...events];
        this.#listener = listener;
        return new Promise(resolve => {
          this.#played = resolve;
        });
      });
    this.exit = openScreens({
      ...(options.attached === true
        ? { follow: installer.follow }
        : {
            installer,
            savePlan: text => {
              this.saved = text;
              return Promise.resolve('/root/kube-el7-install-plan.txt');
            },
          }),
      product: 'kube-el7-install 0.1.0',
      ...(options.opening === undefined ? {} : { opening: options.opening }),
      ...(options.offers === undefined ? {} : { offers: this.#offers(options.offers) }),
      renderer: this.renderer,
      signal: this.#outside.signal,
      clock: () => this.#now,
      ports: {
        input: this.keyboard,
        output: options.reports === undefined ? this.terminal : reporting(this.terminal, options.reports),
        env: { LANG: 'en_US.UTF-8', TERM: 'xterm', NO_COLOR: '1', ...env },
        program: this.program,
      },
    });
    onTestFinished(() => {
      this.#outside.abort();
      this.press('ctrl-c', 'ctrl-c');
    });
  }

  /** All commands use the same installer, which records what it is opened for. */
  #offers(offers: Partial<Offers>): Offers {
    return {
      commands: screensCommands(COMMANDS).filter(name => LINES.includes(name)),
      titles: titlesOf(COMMANDS),
      open: changes => {
        this.installer.calls.push(`open ${JSON.stringify(changes)}`);
        return Promise.resolve(this.installer);
      },
      hostState: () => Promise.resolve(MASTER),
      ...offers,
    };
  }

  /** Advances the clock. */
  pass(ms: number): this {
    this.#now += ms;
    return this;
  }

  /** Plays the run up to and including the first matching event; without a predicate, to its end. */
  play(fits?: (event: Event) => boolean): this {
    const index = fits === undefined ? -1 : this.#held.findIndex(fits);
    const events = this.#held.splice(0, index < 0 ? this.#held.length : index + 1);
    for (const event of events) {
      this.#now = Math.max(this.#now, Date.parse(event.time));
      this.#listener(event);
    }
    if (this.#held.length === 0) {
      this.#played();
    }
    return this;
  }

  /** The listener, for sending an event that is not in the stream. */
  get listener(): Listener {
    return this.#listener;
  }

  /** Makes the installer's run return before the end of its stream. */
  breakOff(): void {
    this.#held = [];
    this.#played();
  }

  /** A signal from outside. */
  abort(): void {
    this.#outside.abort();
  }
}

/** Screens at the plan, with all questions answered by enter. */
export async function atPlan(options: OpenedOptions = {}): Promise<Opened> {
  const installer = options.installer ?? new FakeInstaller();
  const { DOCKER_REGISTRY } = installer.defaults;
  installer.defaults = {
    ...installer.defaults,
    DOCKER_REGISTRY: DOCKER_REGISTRY === '' ? '10.160.24.5:5000' : DOCKER_REGISTRY,
  };
  const screens = new Opened({ ...options, installer });
  await screens.sees('1.20.15');
  screens.press('enter', 'enter', 'enter', 'enter');
  if (installer.defaults.masters.includes(',')) screens.press('enter');
  await screens.sees('Enter shows the plan');
  screens.press('enter');
  return screens.sees(/\d+ stages, \d+ changes/);
}

/** Screens with a started run whose events are held back. */
export async function atRun(options: OpenedOptions = {}): Promise<Opened> {
  const screens = await atPlan(options);
  screens.press('y');
  await screens.until(() => screens.installer.calls.includes('run'));
  return screens;
}
