import { writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { compile } from '../../scripts/compile';
import { root } from '../../scripts/layout';
import { inTemporaryFolder } from './installed';

function compiled(text: string): Promise<string> {
  return inTemporaryFolder(async folder => {
    const entry = join(folder, 'entry.ts');
    await writeFile(entry, text);
    return (await compile(relative(root, entry))).source;
  });
}

it('a string is compiled to ASCII, because the bundle reads the program as Latin-1', async () => {
  expect(await compiled("console.log('密')")).toContain('\\u5BC6');
});

it.each(['/密/', 'String.raw`密`'])('%s is refused, because it is not escaped', async expression => {
  await expect(compiled(`console.log(${expression})`)).rejects.toThrow(/not ASCII.*密/);
});

it('wraps no module in an object with a prototype', async () => {
  const starts = (await compile()).source.match(/__(?:esm|commonJS)\(\{[^"]*/g);
  expect(new Set(starts)).toEqual(new Set(['__esm({__proto__:null,', '__commonJS({__proto__:null,']));
});
