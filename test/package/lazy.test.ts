import { readFile, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { program } from '../../scripts/layout';
import { nodeRuntime } from '../../scripts/runtimes';
import { inTemporaryFolder } from './installed';

interface Coverage {
  readonly result: readonly {
    readonly url: string;
    readonly functions: readonly {
      readonly functionName: string;
      readonly ranges: readonly { readonly count: number }[];
    }[];
  }[];
}

/** The wrapped modules of the program, by path, with how often each was evaluated: from V8's own counts. */
async function evaluations(
  start: (node: string, env: Readonly<Record<string, string>>) => Promise<unknown>,
): Promise<Map<string, number>> {
  const node = join(await nodeRuntime('16.20.2'), 'bin', 'node');
  return inTemporaryFolder(async folder => {
    await start(node, { NODE_V8_COVERAGE: folder });
    const [report = ''] = await readdir(folder);
    const coverage = JSON.parse(await readFile(join(folder, report), 'utf8')) as Coverage;
    const functions = coverage.result.find(({ url }) => url.endsWith(program))?.functions ?? [];
    return new Map(
      functions
        .filter(({ functionName }) => /\.(js|tsx?|cjs|mjs)$/.test(functionName))
        .map(({ functionName, ranges }) => [functionName, ranges[0]?.count ?? 0]),
    );
  });
}

const drawingOrKeys = /node_modules\/(ink|react|react-reconciler|yoga-wasm-web|node-forge)\//;
const schemas = /node_modules\/valibot\//;

describe('a start without screens', () => {
  it.each([
    [['--version']],
    [['--help']],
    [['plan', '--vip', 'nonsense']],
    [['--yes', '--vip', 'nonsense']],
    [['status']],
    [['engine', '/nowhere/request']],
  ])('%j evaluates no UI or cryptography module, and schemas only if it reads messages', async words => {
    const modules = await evaluations((node, env) =>
      execa(node, [program, ...words], { env, reject: false, stdin: 'ignore' }),
    );
    const reads = words[0] === 'engine';
    const guarded = [...modules].filter(
      ([path]) => drawingOrKeys.test(path) || (!reads && schemas.test(path)),
    );
    expect(guarded.length).toBeGreaterThan(20);
    expect(guarded.filter(([, count]) => count > 0).map(([path]) => path)).toEqual([]);
  });
});

it('draws the first screen of a new host without the YAML parser, execa or cryptography', async () => {
  const modules = await evaluations((node, env) => {
    const command = `stty cols 80 rows 24; exec '${node}' '${program}'`;
    const terminal = execa('script', ['--quiet', '--flush', '--command', command, '/dev/null'], {
      env: { ...env, TERM: 'xterm-256color' },
      reject: false,
    });
    terminal.stdout?.on('data', (text: Buffer) => {
      if (text.includes('Ctrl-C')) terminal.stdin?.write('\x03');
    });
    return terminal;
  });
  expect(modules.get('source/screens/index.ts')).toBe(1);
  const later = [...modules].filter(([path]) => /node_modules\/(js-yaml|yaml|execa|node-forge)\//.test(path));
  expect(later.length).toBeGreaterThan(10);
  expect(later.filter(([, count]) => count > 0).map(([path]) => path)).toEqual([]);
});
