import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { withPathNote } from '../../source/commands/path-note';
import type { ProcessContext } from '../../source/run/process-context';
import type { Arguments } from '../../source/installer';

const cache = mkdtempSync(join(tmpdir(), 'npx cache-'));
const [bin, globalBin] = [`${cache}/node_modules/.bin`, `${cache}/global`];
for (const directory of [bin, globalBin]) {
  mkdirSync(directory, { recursive: true });
  writeFileSync(`${directory}/kube-el7-install`, '');
}

afterAll(() => rmSync(cache, { recursive: true }));

async function noted(message: string, PATH: string, args: Partial<Arguments> = {}): Promise<string> {
  let complained = '';
  const context = {
    environment: { PATH },
    print: () => undefined,
    complain: (text: string) => (complained += text),
  } as unknown as ProcessContext;
  const all = { command: 'plan', output: 'plain', ...args } as Arguments;
  const code = await withPathNote(
    all,
    context,
    ({ print }) => (print(message), Promise.resolve(2)),
    `${cache}/node_modules/kube-el7-install/`,
  );
  expect(code).toBe(2);
  return complained;
}

it('says how to start the program from the cache of npx, if a message names it', async () => {
  expect(await noted('Run `kube-el7-install reset`.', bin)).toContain(`type: '${bin}/kube-el7-install'\n`);
});

it.each([
  ['the command is in PATH', 'Run `kube-el7-install reset`.', `${bin}:${globalBin}`, {}],
  ['no message names a command', '/var/lib/kube-el7-install is missing', bin, {}],
  ['the output is JSON', '{"hint":"kube-el7-install reset"}', bin, { output: 'json' }],
  ['the output is a file', '# kube-el7-install prepare', bin, { command: 'variables' }],
] as const)('says nothing if %s', async (_, message, path, args) => {
  expect(await noted(message, path, args)).toBe('');
});
