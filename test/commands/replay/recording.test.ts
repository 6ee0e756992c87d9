import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseArguments } from '../../../source/commands/parse';
import { demoSpeed, replay } from '../../../source/commands/replay';
import { parseJournal } from '../../../source/engine/event';
import { advanced, opened } from '../../../source/screens/replay/playback';
import { replayRequest } from '../../../source/commands/requests';

const journal = readFileSync('test/fixtures/runs/failed.jsonl');
const lines = journal.toString().split('\n').length - 1;
let directory = '';

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'replay-'));
});

afterAll(() => {
  rmSync(directory, { recursive: true });
});

/** Replays a file of this content as a command does, without a terminal. */
async function replayed(content: string | Buffer | undefined, ...flags: readonly string[]) {
  const path = join(directory, 'journal');
  rmSync(path, { force: true, recursive: true });
  if (content !== undefined) writeFileSync(path, content);
  const parsed = parseArguments(['replay', 'journal', ...flags], { terminal: false });
  if (parsed.kind !== 'arguments') throw new Error(JSON.stringify(parsed));
  const result = { code: 0, printed: '', complained: '' };
  result.code = await replay(replayRequest(parsed.arguments), {
    workingDirectory: directory,
    product: 'kube-el7-install 0.1.0',
    signal: new AbortController().signal,
    print: text => (result.printed += text),
    complain: text => (result.complained += text),
  });
  return result;
}

describe('the demo', () => {
  const demo = async (...words: string[]) => {
    const parsed = parseArguments(['replay', '--demo', ...words], { terminal: false });
    if (parsed.kind !== 'arguments') throw new Error(JSON.stringify(parsed));
    const result = { printed: '', complained: '' };
    await replay(replayRequest(parsed.arguments), {
      ...{ workingDirectory: directory, product: '', signal: new AbortController().signal },
      print: text => (result.printed += text),
      complain: text => (result.complained += text),
    });
    return result;
  };

  it('is named as a recording in the first and the last line', async () => {
    const { printed, complained } = await demo();
    const all = printed.trimEnd().split('\n');
    for (const line of [all[0], all.at(-1)]) expect(line).toMatch(/^This is a recording /);
    expect(complained).toBe('');
  });

  it('has only events on standard output with --output json, and is sped up to about ten seconds', async () => {
    const { printed, complained } = await demo('--output', 'json');
    const { events, skipped } = parseJournal(printed);
    expect(skipped).toBe(0);
    expect(complained).toMatch(/^This is a recording /);
    expect(events.at(-1)).toMatchObject({ type: 'run-finished', outcome: 'succeeded' });
    const start = opened(events, { speed: demoSpeed(events), playing: true });
    expect([advanced(start, 8000).playing, advanced(start, 12_000).playing]).toEqual([true, false]);
  });

  it('has no token or key, and no path of the machine that ran the lab', () => {
    const text = gunzipSync(readFileSync('recordings/demo.jsonl.gz')).toString();
    expect(text).toContain('[secret]');
    const token = /\b[a-z0-9]{6}\.[a-z0-9]{16}\b/;
    for (const shape of [
      token,
      /PRIVATE KEY-/,
      /auth_pass \w/,
      /kube-el7-install[-/]lab\b/,
      /[" ]\/(?:home|work)\//,
    ])
      expect(shape.exec(text)?.[0]).toBeUndefined();
  });

  it('takes no file', async () => {
    await expect(demo('journal')).rejects.toThrow('cannot be combined with --demo');
  });
});

describe('a journal', () => {
  it('is printed as plain lines, like a live run', async () => {
    const { code, printed, complained } = await replayed(journal);
    expect([code, complained]).toEqual([0, '']);
    expect(printed).toContain('install on master1 by kube-el7-install 0.1.0');
    expect(printed).toContain('FAIL  Control plane > Initialize the control plane');
  });

  it('is printed as its events with --output json', async () => {
    const { printed } = await replayed(journal, '--output', 'json');
    expect(printed.split('\n').filter(line => line !== '')).toHaveLength(lines);
    expect(JSON.parse(printed.split('\n')[0] ?? '')).toEqual(
      JSON.parse(journal.toString().split('\n')[0] ?? ''),
    );
  });

  it('can be gzipped, even if the gzip file is truncated', async () => {
    expect((await replayed(gzipSync(journal))).printed).toBe((await replayed(journal)).printed);
    const cut = await replayed(gzipSync(journal).subarray(0, 2000));
    expect(cut.code).toBe(0);
    expect(cut.printed).toContain('install on master1');
  });

  it('is replayed without truncated or altered lines, which are counted', async () => {
    const [first = '', second = '', ...rest] = journal.toString().split('\n');
    const wrong = second.replace('"type"', '"typ"');
    const { code, complained } = await replayed([first.slice(0, -20), wrong, first, ...rest].join('\n'));
    expect(code).toBe(0);
    expect(complained).toBe('2 lines are skipped: truncated, or altered.\n');
  });

  it('cannot send control characters to the terminal', async () => {
    const { printed } = await replayed(
      journal.toString().replaceAll('Initialize the control plane', 'Init\\u001b[2J\\u009b1A\\u202e\\ud800x'),
    );
    expect(printed).toContain('Control plane > Init');
    expect(printed).not.toMatch(/[\x00-\x09\x0b-\x1f\x7f-\x9f\u202e\ud800]/);
  });
});

describe('a file that is not a usable journal', () => {
  it.each([
    ['does not exist', undefined],
    ['is empty', ''],
    ['is not a journal: none of its 1 line is an event', '\0\x01\x02'],
    ['is not a journal: none of its 2 lines is an event', 'a\nb\n'],
    ['is compressed, but cannot be decompressed', gzipSync(Buffer.alloc(80 * 1024 * 1024))],
    ['was written by a later version of this program', journal.toString().replaceAll('"v":1', '"v":2')],
    ['is larger than 64 MiB', Buffer.alloc(65 * 1024 * 1024)],
  ])('is refused with the reason: %s', async (reason, content) => {
    const { code, printed, complained } = await replayed(content);
    expect([code, printed]).toEqual([3, '']);
    expect(complained).toContain(reason);
    expect(complained).toContain('instead: a journal of this program');
  });

  it('is refused if it is a directory', async () => {
    const path = join(directory, 'folder');
    mkdirSync(path);
    const parsed = parseArguments(['replay', path], { terminal: false });
    let complained = '';
    const code = await replay(replayRequest((parsed as never as { arguments: never }).arguments), {
      workingDirectory: '/',
      product: '',
      signal: new AbortController().signal,
      print: () => undefined,
      complain: text => (complained += text),
    });
    expect(code).toBe(3);
    expect(complained).toContain('is a directory');
  });
});
