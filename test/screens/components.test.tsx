import { stripVTControlCharacters } from 'node:util';
import { Box } from 'ink';
import { cleanup, render as rendered } from 'ink-testing-library';
import { afterEach, describe, expect, it } from 'vitest';
import { frameRows, lines, plain, rowText } from '../../source/screens/frame/rows';
import { listRows, movedMark, pressedList } from '../../source/screens/list/list';
import { Line } from '../../source/screens/screens';
import { ends } from '../../source/screens/terminal/width';

afterEach(cleanup);

/** Renders an element; frames are returned without escape codes. */
function render(...element: Parameters<typeof rendered>) {
  const instance = rendered(...element);
  return { ...instance, lastFrame: () => stripVTControlCharacters(instance.lastFrame() ?? '') };
}

describe('a line', () => {
  it('that is too long is truncated, not wrapped', () => {
    const { lastFrame } = render(
      <Box width={12}>
        <Line row={[{ text: 'write ' }, { text: '/etc/sysconfig', bold: true }]} colour />
      </Box>,
    );
    expect(lastFrame()).toBe('write /etc/…');
  });

  it('with a line break in its text stays one line', () => {
    const row = [{ text: 'one\ntwo' }, { text: '\nthree', bold: true }];
    expect(render(<Line row={row} colour />).lastFrame()).toBe('one two three');
  });

  it('that exactly fills its width is not truncated by Ink, even with wide characters', () => {
    const text = ends('⌚ ⚡ ✅ 日本 é', 'right', 24);
    const { lastFrame } = render(
      <Box width={24}>
        <Line row={plain(text)} colour />
      </Box>,
    );
    expect(lastFrame()).toBe(text);
  });
});

describe('lines', () => {
  it('start at the scroll position, fill the height, and keep empty lines', () => {
    const rows = [plain('one'), [], plain('three'), plain('four')];
    const shown = (height: number, top?: number) => lines(rows, height, top).map(rowText);
    expect(shown(3)).toEqual(['one', '', 'three']);
    expect(shown(3, 1)).toEqual(['', 'three', 'four']);
    expect(shown(3, 3)).toEqual(['four', '', '']);
  });
});

describe('a frame', () => {
  const size = { columns: 40, rows: 10 };
  const shown = (keys: readonly (readonly [string, string])[]) => {
    const rows = Array.from({ length: 20 }, (_, index) => plain(`line ${index}`));
    return frameRows({ left: 'left', right: '0:14', keys, rows }, size, false).map(rowText);
  };

  it('leaves the last row of the terminal free, however long the content is', () => {
    const lines = shown([['q', 'quit']]);
    expect(lines).toHaveLength(size.rows - 1);
    expect(lines[0]?.trimEnd()).toBe(` left${' '.repeat(30)}0:14`);
    expect(lines.filter(line => line.startsWith('line'))).toHaveLength(size.rows - 5);
  });

  it('leaves out keys that do not fit, the last ones first', () => {
    const foot = shown([
      ['enter', 'next'],
      ['esc', 'back'],
      ['Ctrl-C', 'quit, change nothing'],
    ])[size.rows - 2];
    expect(foot).toBe(' enter next   esc back');
  });
});

describe('a list', () => {
  const items = ['kubeadm init', 'etcd', 'certificates', 'images', 'packages'].map(text => ({ text }));
  const shown = (marked: number, height: number) => listRows(items, marked, height).map(rowText);

  it('moves the selection with the arrows, wraps around, and chooses with enter', () => {
    expect([pressedList(4, 5, 'down'), pressedList(0, 5, 'up')]).toEqual([{ marked: 0 }, { marked: 4 }]);
    expect([pressedList(2, 5, 'enter'), pressedList(2, 5, 'x')]).toEqual([{ chosen: 2 }, undefined]);
  });

  it('inside a screen stops at its ends, and pages only if it is given a page size', () => {
    expect([movedMark(0, 5, 'up'), movedMark(3, 5, 'pagedown', 3), movedMark(1, 5, 'end', 3)]).toEqual([
      0, 4, 4,
    ]);
    expect(movedMark(3, 5, 'pagedown')).toBeUndefined();
  });

  it('that is longer than its height scrolls to the selected item', () => {
    expect(shown(0, 3)).toEqual([' ▸ kubeadm init', '   etcd', '   certificates']);
    expect(shown(3, 3)).toEqual(['   certificates', ' ▸ images', '   packages']);
    expect(shown(4, 3)).toEqual(['   certificates', '   images', ' ▸ packages']);
  });
});
