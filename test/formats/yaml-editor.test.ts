import { describe, expect, it } from 'vitest';
import {
  documentsIn,
  isDamaged,
  withEntry,
  withItems,
  withReplaced,
  withValue,
} from '../../source/formats/yaml-editor';

describe('a value is replaced, and all other bytes stay', () => {
  it.each([
    ['plain', 'a:   old # why\nb:  [ 1 ]\n', 'a:   new # why\nb:  [ 1 ]\n'],
    ['in single quotes', "a: 'old'\r\nb: yes\r\n", "a: 'new'\r\nb: yes\r\n"],
    ['in double quotes over two lines', 'a: "o\\\n  ld"\nb: 1', 'a: "new"\nb: 1'],
    ['in a block scalar', 'a: >-\n  old\n\nb: 1\n', 'a: new\n\nb: 1\n'],
    ['with the tag !!binary', 'a: !!binary |\n  b2xk\nb:  1\n', 'a: new\nb:  1\n'],
    ['missing', 'a:\nb:  1\n', 'a: new\nb:  1\n'],
    ['empty', "a: ''\nb:  1\n", 'a: new\nb:  1\n'],
    ['in JSON', '{\n\t"a": "old",\n\t"b": 1\n}', '{\n\t"a": "new",\n\t"b": 1\n}'],
    ['the last of two equal keys', 'a: 1\na: old\n', 'a: 1\na: new\n'],
    ['after a byte order mark', '\ufeffb:  1\na: old\n', '\ufeffb:  1\na: new\n'],
    ['before a syntax error', 'a: old\nb: "open\n', 'a: new\nb: "open\n'],
  ])('%s', (_, text, wanted) => {
    expect(withValue(text, [0, 'a'], 'new')).toBe(wanted);
  });

  it('in a later document', () => {
    expect(withValue('a:  1\n---\na:  old\n', [1, 'a'], 'new')).toBe('a:  1\n---\na:  new\n');
  });

  it('with quotes if it needs them, but not for a placeholder', () => {
    expect(withValue('a: old\n', [0, 'a'], '1.20')).toBe("a: '1.20'\n");
    const template = withValue(withValue('a: x\nb:  y\n', [0, 'a'], '{{a}}'), [0, 'b'], 'z');
    expect(template).toBe('a: {{a}}\nb:  z\n');
  });

  it('only in part', () => {
    expect(withReplaced('a: |\n  one \\\n    two\n', [0, 'a'], 'two', '2')).toBe('a: |\n  one \\\n    2\n');
  });
});

it('leaves a text without the path unchanged', () => {
  expect(withValue('b:  1\n', [0, 'a'], 'new')).toBe('b:  1\n');
  expect(withItems('b:  1\n', [0, 'b'], { start: 0, count: 0 }, ['x'])).toBe('b:  1\n');
});

it('does not change the other users of an anchor', () => {
  const edited = withValue('a: &same old\nb: *same\n', [0, 'a'], 'new');
  expect(documentsIn(edited)).toEqual([{ a: 'new', b: 'old' }]);
});

it.each([
  ['m:\n    x:  1\n', 'm:\n    n:\n        k: v\n    x:  1\n'],
  ['m: # c\r\n  n: {}\r\n  x:  1\r\n', 'm: # c\r\n  n:\r\n    k: v\r\n  x:  1\r\n'],
  ['m:\n  n:\n  x:  1\n', 'm:\n  n:\n    k: v\n  x:  1\n'],
  ['m:\n  n:\n   # c\n   j:  1\n   k: "old"\n', 'm:\n  n:\n   k: v\n   # c\n   j:  1\n'],
  ['m:\n  n:\n    k: old', 'm:\n  n:\n    k: v\n'],
  ['{"m":{"x":1}}', '{"m":{"n": {"k":"v"}, "x":1}}'],
  ['m: {n: {k: old,  j: 1}}\n', 'm: {n: {k: v,  j: 1}}\n'],
])('writes an entry into %j', (text, wanted) => {
  expect(withEntry(text, [0, 'm', 'n', 'k'], 'v')).toBe(wanted);
});

it('writes an entry below another one', () => {
  expect(withEntry('a:\n  x:  1\nb:  2\nk: ""\n', [0, 'k'], 'v', 'a')).toBe('a:\n  x:  1\nk: v\nb:  2\n');
});

it.each([
  ['l:\n- a # 1\n# 2\n- b\n-  c\n', 'l:\n- a # 1\n- x\n- z\n# 2\n-  c\n'],
  ['l:\r\n  -  a\r\n  - b\r\n', 'l:\r\n  -  a\r\n  - x\r\n  - z\r\n'],
  ['l: [ a,  b, c ]\n', 'l: [ a,  "x",  "z",  c ]\n'],
])('replaces the second item in %j', (text, wanted) => {
  expect(withItems(text, [0, 'l'], { start: 1, count: 1 }, ['x', 'z'])).toBe(wanted);
});

it('reads and edits a text that is cut off anywhere, or no YAML, without throwing', () => {
  const whole = "m: &m\n  l:\n    - 'a'\n    - [b, {c: d}]\n  s: |\n    e\nn: *m\n";
  const texts = [...Array.from(whole, (_, at) => whole.slice(0, at)), '\0\0\0', 'm: *none', '- 1', '\t:'];
  for (const text of texts) {
    const entry = withEntry(withValue(text, [0, 'm', 's'], 'v'), [0, 'm', 'k'], 'v');
    expect(withItems(entry, [0, 'm', 'l'], { start: 0, count: 1 }, ['x'])).toBeTypeOf('string');
  }
  expect([whole, "a: 'open", 'a: !!binary YQ=='].map(isDamaged)).toEqual([false, true, false]);
});
