import { EventEmitter } from 'node:events';
import stringWidth from 'string-width';
import { describe, expect, it, vi } from 'vitest';
import { ASCII_TWINS, mayColour, needsAscii } from '../../source/screens/terminal/glyphs';
import { keyOf, splitKeys } from '../../source/screens/terminal/decode-keys';
import { Terminal } from '../../source/screens/terminal/terminal';
import { cut, textWidth, toAscii, wrap } from '../../source/screens/terminal/width';
import { atRun, Opened } from './support/opened';
import { VirtualTerminal } from './support/virtual-terminal';

class Input extends EventEmitter {
  setRawMode = vi.fn();
  setEncoding = vi.fn();
  resume = vi.fn();
  pause = vi.fn();
}

function entered() {
  const input = new Input();
  const output = new VirtualTerminal(80, 24);
  const program = new EventEmitter();
  const keys: string[] = [];
  const onGone = vi.fn();
  const terminal = new Terminal({ input, output, env: { LANG: 'C.UTF-8' }, program });
  terminal.stdin.on('data', (sequence: string) => keys.push(keyOf(sequence) ?? ''));
  terminal.enter({ onResize: () => undefined, onGone });
  return { input, output, program, keys, terminal, onGone };
}

describe('the terminal', () => {
  it('is restored if the program exits without leave(), as after an exception', () => {
    const { input, output, program } = entered();
    expect(output).toMatchObject({ alternate: true, cursorShown: false });
    program.emit('exit');
    expect(output).toMatchObject({ alternate: false, cursorShown: true });
    expect(input.setRawMode).toHaveBeenLastCalledWith(false);
  });

  it('is restored only once', () => {
    const { output, terminal } = entered();
    terminal.leave();
    const { written } = output;
    terminal.leave();
    expect(output.written).toBe(written);
  });

  it.each(['end', 'error'])('reports a lost connection on %s, but not after it was restored', event => {
    const { input, terminal, onGone } = entered();
    input.emit(event, new Error('read EIO'));
    expect(onGone).toHaveBeenCalledTimes(1);
    terminal.leave();
    input.emit(event, new Error('read EIO'));
    expect(onGone).toHaveBeenCalledTimes(1);
  });

  it('holds back frames until a slow connection has drained', async () => {
    const { output, terminal } = entered();
    const write = vi.spyOn(output, 'write').mockReturnValueOnce(false);
    for (const frame of ['one', 'two', 'three']) {
      terminal.stdout.write(frame);
      await Promise.resolve();
    }
    expect(write).toHaveBeenCalledTimes(1);
    output.emit('drain');
    expect(output.lines[0]).toContain('three');
  });

  it('reads a lone ESC as the escape key, and joins an escape sequence split across chunks', async () => {
    const { input, keys, terminal } = entered();
    input.emit('data', '\x1b');
    input.emit('data', '[A');
    await vi.waitUntil(() => terminal.stdin.isIdle);
    expect(keys).toEqual(['up']);
    input.emit('data', '\x1b');
    await vi.waitUntil(() => keys.length === 2, { timeout: 50_000 });
    expect(keys).toEqual(['up', 'escape']);
  });
});

function readKeys(chunk: string, isComplete = false) {
  const { sequences, rest } = splitKeys(chunk, isComplete);
  return { keys: sequences.flatMap(one => keyOf(one) ?? []), rest };
}

describe('keys', () => {
  it.each([
    ['abc\r', ['a', 'b', 'c', 'enter']],
    ['\x1b[A\x1bOB\x1b[5~\x1b[1;5C', ['up', 'down', 'pageup']],
    ['\x03\x15', ['ctrl-c', 'ctrl-u']],
    ['é日', ['é', '日']],
    ['\x1b[200~ y\r\nz\x03\x1b[201~x', ['pasted y z', 'x']],
    // F1 on the linux console.
    ['\x1b[[Ax', ['x']],
  ])('%j is %j', (chunk, keys) => {
    expect(readKeys(chunk)).toEqual({ keys, rest: '' });
  });

  it('keeps an incomplete sequence for the next chunk', () => {
    expect(readKeys('a\x1b[')).toEqual({ keys: ['a'], rest: '\x1b[' });
    expect(readKeys('a\x1b[200~y')).toEqual({ keys: ['a'], rest: '\x1b[200~y' });
    expect(readKeys('\x1b[200~y', true)).toEqual({ keys: ['pasted y'], rest: '' });
  });
});

describe('widths', () => {
  it('are one column for every symbol of the screens, as Ink measures them', () => {
    expect(Object.keys(ASCII_TWINS).filter(glyph => stringWidth(glyph) !== 1)).toEqual([]);
  });

  it('are measured in columns when text is truncated and wrapped', () => {
    expect(textWidth('日本 é✔')).toBe(7);
    expect(cut('日本日本', 5)).toBe('日本…');
    expect(wrap('10.160.24.5:5000/kube-apiserver:v1.20.2 is missing', 30)).toEqual([
      '10.160.24.5:5000/',
      'kube-apiserver:v1.20.2 is',
      'missing',
    ]);
  });

  it('do not split a command that fits on one line when wrapping', () => {
    expect(wrap('run `yum update systemd`, then `reboot`', 21)).toEqual([
      'run',
      '`yum update systemd`,',
      'then `reboot`',
    ]);
  });

  it('are never exceeded by wrapped lines', () => {
    for (let width = 3; width < 40; width++) {
      const lines = wrap('pull 10.160.24.5:5000/some/long/path:v1.20.2, 日本語日本語 and more words', width);
      expect(Math.max(...lines.map(textWidth))).toBeLessThanOrEqual(width);
      expect(lines.join('').replaceAll(' ', '')).toBe(
        'pull10.160.24.5:5000/some/long/path:v1.20.2,日本語日本語andmorewords',
      );
    }
  });
});

describe('ASCII and colour', () => {
  it.each([
    [{ LANG: 'C' }, true],
    [{ LANG: 'POSIX', TERM: 'xterm' }, true],
    [{}, true],
    [{ LANG: 'en_US.UTF-8' }, false],
    [{ LANG: 'en_US.UTF-8', LC_ALL: 'C' }, true],
    [{ LANG: 'C.utf8', LC_ALL: '' }, false],
    [{ LANG: 'en_US.UTF-8', TERM: 'linux' }, true],
  ])('%j needs ASCII: %s', (env, ascii) => {
    expect(needsAscii(env)).toBe(ascii);
  });

  it('keeps the width of characters that are replaced with ASCII', () => {
    expect(toAscii('✔ a…日\x1b[1mb\n')).toBe('+ a~??\x1b[1mb\n');
  });

  it('obeys NO_COLOR unless it is empty', () => {
    expect([mayColour({ NO_COLOR: '1' }), mayColour({ NO_COLOR: '' }), mayColour({})]).toEqual([
      false,
      true,
      true,
    ]);
  });

  it.each(['C', 'POSIX'])('a run with LANG=%s is drawn and printed in ASCII alone', async lang => {
    const screens = await atRun({ env: { LANG: lang } });
    screens.play(event => event.type === 'wait-progress');
    await screens.sees('connection refused');
    await expect(screens.frame).toMatchFileSnapshot('frames/run-wait-ascii.txt');
    screens.play();
    await screens.sees('Kubernetes is up');
    screens.press('q');
    await screens.exit;
    expect(screens.terminal.written).toMatch(/^[\x00-\x7f]*$/);
  });
});

describe('sizes', () => {
  it.each([
    [79, 24],
    [80, 21],
    [20, 5],
    [1, 1],
  ])('%i by %i asks for a larger terminal, and keeps the state', async (columns, rows) => {
    const screens = await new Opened({}).sees('1.20.15');
    screens.terminal.resize(columns, rows);
    const asked = 'Please make it at least 80 by 22.'.slice(0, Math.max(0, columns - 8));
    await screens.until(() => screens.frame.replace(/\s+/g, ' ').includes(asked));
    await screens.press('x', 'enter').settled();
    screens.terminal.resize(80, 24);
    await screens.sees('question 1 of 4');
    expect(screens.frame).toContain('1.20.2');
  });

  it('follows a resize in the middle of a run', async () => {
    const screens = await atRun();
    screens.play(event => event.type === 'wait-progress');
    await screens.sees('connection refused');
    const small = screens.frame;
    screens.terminal.resize(132, 50);
    await screens.until(() => screens.terminal.lines[1] === '─'.repeat(132));
    screens.terminal.resize(80, 24);
    await screens.until(() => screens.terminal.lines[1] === '─'.repeat(80));
    expect(screens.frame).toBe(small);
  });
});
