import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import ts from 'typescript';

/** Each file below a folder, by its path there, with the files below it that it imports, types and dynamic imports included. */
export type Imports = ReadonlyMap<string, readonly string[]>;

/** Reads them as TypeScript does. */
export function importsBelow(root: string): Imports {
  const files = filesBelow(root).map(path => relative(root, path));
  return new Map(
    files.sort().map(file => {
      const found = ts.preProcessFile(readFileSync(join(root, file), 'utf8'), true, true).importedFiles;
      const own = found.flatMap(({ fileName }) => resolved(root, file, fileName) ?? []);
      return [file, [...new Set(own)]];
    }),
  );
}

function filesBelow(folder: string): readonly string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap(entry => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return filesBelow(path);
    return /\.tsx?$/.test(entry.name) ? [path] : [];
  });
}

function resolved(root: string, from: string, name: string): string | undefined {
  if (!name.startsWith('.')) return undefined;
  const path = join(root, dirname(from), name);
  const found = ['.ts', '.tsx', '/index.ts'].map(end => `${path}${end}`).find(one => existsSync(one));
  return found && relative(root, found);
}

/** Files that can be reached from themselves, in groups that reach each other. */
export function cycles(imports: Imports): readonly (readonly string[])[] {
  const reach = new Map([...imports.keys()].map(file => [file, reachable(imports, file)]));
  const inCycle = [...imports.keys()].filter(file => reach.get(file)?.has(file));
  const groups = inCycle.map(file =>
    inCycle.filter(other => reach.get(file)?.has(other) && reach.get(other)?.has(file)),
  );
  return [...new Map(groups.map(group => [group.join(' '), group])).values()];
}

function reachable(imports: Imports, from: string): ReadonlySet<string> {
  const seen = new Set<string>();
  const open = [...(imports.get(from) ?? [])];
  for (let file = open.pop(); file !== undefined; file = open.pop()) {
    if (seen.has(file)) continue;
    seen.add(file);
    open.push(...(imports.get(file) ?? []));
  }
  return seen;
}
