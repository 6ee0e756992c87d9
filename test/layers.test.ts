import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { cycles, importsBelow } from './support/imports';

const imports = importsBelow('source');
const edges = [...imports].flatMap(([from, targets]) => targets.map(to => [from, to]));
const folderOf = file => file.split('/')[0];

/** The folders in each row of the architecture page's table, the highest row first. */
const rows = readFileSync('docs/architecture.md', 'utf8')
  .split(/^## /m)
  .find(section => section.startsWith('The house'))
  .split('\n')
  .filter(line => line.startsWith('| `'))
  .map(line => [...line.split('|')[1].matchAll(/`([^`]+)`/g)].map(([, folder]) => folder));
const rowOf = file => rows.findIndex(row => row.includes(folderOf(file)));

/** "certs" for a file in commands/certs; undefined for the table, the parser, and all other folders. */
const commandOf = file => /^commands\/([^/]+)\//.exec(file)?.[1];

describe('the house', () => {
  it('has all folders of source on the architecture page', () => {
    expect(rows.flat().sort()).toEqual([...new Set([...imports.keys()].map(folderOf))].sort());
  });

  it('has no import from the same row or a higher one', () => {
    expect(edges.filter(([from, to]) => folderOf(from) !== folderOf(to) && rowOf(to) <= rowOf(from))).toEqual(
      [],
    );
  });

  it('has no command that imports another one, or the table of all', () => {
    const isCommon = file => folderOf(file) !== 'commands' || file === 'commands/command.ts';
    expect(
      edges.filter(([from, to]) => commandOf(from) && commandOf(to) !== commandOf(from) && !isCommon(to)),
    ).toEqual([]);
  });

  it('has no screen that imports a step', () => {
    expect(edges.filter(([from, to]) => folderOf(from) === 'screens' && folderOf(to) === 'steps')).toEqual(
      [],
    );
  });

  it('has no cycles', () => {
    expect(cycles(imports)).toEqual([]);
  });

  it('knows the container runtime by its interface alone', () => {
    const outside = file => folderOf(file) !== 'runtime';
    expect(
      edges.filter(([from, to]) => outside(from) && /^runtime\/(?:docker|containerd)\//.test(to)),
    ).toEqual([]);
    const NAMED =
      /docker\.service|dockershim\.sock|\/(?:lib|etc|sysconfig)\/(?:docker|containerd)|crictl|\bctr\b/;
    const code = file => readFileSync(`source/${file}`, 'utf8').replace(/\/\*\*[^]*?\*\//g, '');
    // These folders package the programs, and do not use them.
    const packages = file => /^(commands\/supplies\/rpms|packages)\//.test(file);
    expect(
      [...imports.keys()].filter(file => outside(file) && !packages(file) && NAMED.test(code(file))),
    ).toEqual([]);
  });
});

describe('the graph of imports', () => {
  it('has the files of a cycle, and not those that only lead to it', () => {
    const graph = new Map([
      ['a.ts', ['b.ts']],
      ['b.ts', ['c.ts']],
      ['c.ts', ['b.ts', 'd.ts']],
      ['d.ts', []],
    ]);
    expect(cycles(graph)).toEqual([['b.ts', 'c.ts']]);
  });

  it('includes imports of types, dynamic imports and imports of folders', () => {
    expect(imports.get('changes/index.ts')).toContain('engine/change.ts');
    expect(imports.get('commands/index.ts')).toContain('commands/attach/index.ts');
  });
});
