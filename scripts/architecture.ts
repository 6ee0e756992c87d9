import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { crossings, importsBelow, type Imports } from './imports';
import { LAYERS } from './layers';

const PAGE = 'docs/architecture.md';
const [BEGIN, END] = ['<!-- layers: drawn by scripts/architecture.ts -->', '<!-- end of layers -->'];

/** The page with what stands between the marks drawn anew: a row a layer, and the picture of which builds on which. */
export function drawn(page: string, imports: Imports): string {
  const [before, rest] = page.split(BEGIN);
  const after = rest?.split(END)[1];
  if (before === undefined || after === undefined) throw new Error(`${PAGE} lacks its marks`);
  return [before, BEGIN, '\n\n', table(), '\n', picture(imports), '\n', END, after].join('');
}

function table(): string {
  const rows = LAYERS.map(({ name, holds }) => `| source/${name} | ${holds} |\n`);
  return `| folder, the lowest first | what it holds |\n|---|---|\n${rows.join('')}`;
}

/** As Mermaid draws it. An arrow that others lead around, layer by layer, is left out. */
function picture(imports: Imports): string {
  const crossed = crossings(imports);
  const reached = new Map<string, ReadonlySet<string>>();
  const lines = LAYERS.map(({ name }) => {
    const below = [...reached.keys()].filter(lower => crossed.has(`${name} → ${lower}`));
    const further = new Set(below.flatMap(lower => [...(reached.get(lower) ?? [])]));
    reached.set(name, new Set([...below, ...further]));
    return below.filter(lower => !further.has(lower)).map(lower => `  ${name} --> ${lower}\n`);
  });
  return `\`\`\`mermaid\ngraph TD\n${lines.reverse().flat().join('')}\`\`\`\n`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(PAGE, drawn(readFileSync(PAGE, 'utf8'), importsBelow('source')));
}
