import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { version } from '../../package.json';
import { helpText } from '../../source/commands/help';
import { parseArguments } from '../../source/commands/parse';
import { SUPPORTED_RANGE } from '../../source/versions/table';
import { FROM_ENVIRONMENT, VARIABLES } from '../../source/inputs/variables';
import { EVENTS } from '../../source/engine/event';

const eventsPage = readFileSync('docs/events.md', 'utf8');
const variablesPage = readFileSync('docs/variables.md', 'utf8');

function sources(folder: string): string[] {
  return readdirSync(folder).flatMap(name => {
    const path = join(folder, name);
    if (statSync(path).isDirectory()) return sources(path);
    return /\.tsx?$/.test(name) ? [readFileSync(path, 'utf8')] : [];
  });
}

/** The field names and enum values of schemas, at any depth. */
function namesIn(schemas: unknown): ReadonlySet<string> {
  if (typeof schemas !== 'object' || schemas === null) return new Set();
  const { entries, options } = schemas as {
    readonly entries?: object;
    readonly options?: readonly unknown[];
  };
  const own = [...Object.keys(entries ?? {}), ...(options ?? [])];
  return new Set([
    ...own.filter((name): name is string => typeof name === 'string'),
    ...Object.values(schemas).flatMap(part => [...namesIn(part)]),
  ]);
}

describe('docs/events.md', () => {
  it.each(Object.entries(EVENTS))('describes %s with every field', (type, { entries }) => {
    const described = new RegExp(`^- \`${type}\`: ([^]*?)(?=\\n(?:- |\\n))`, 'm').exec(eventsPage)?.[1] ?? '';
    for (const name of Object.keys(entries)) expect(described).toContain(`\`${name}\``);
  });

  it('mentions every nested field name and enum value of the events', () => {
    const names = namesIn(Object.values(EVENTS));
    expect(names.size).toBeGreaterThan(60);
    expect([...names].filter(name => !eventsPage.includes(`\`${name}\``))).toEqual([]);
  });

  it('lists exactly the failure codes of the program', () => {
    const written = sources('source').flatMap(text =>
      [...text.matchAll(/\bcode(?::| =| \?\?) '([a-z][a-z-]+)'/g)].map(match => match[1] ?? ''),
    );
    const described = [...eventsPage.matchAll(/^\| `([a-z][a-z-]+)` \|/gm)]
      .map(match => match[1] ?? '')
      .filter(code => !['v', 'seq', 'time', 'run', 'type'].includes(code));
    expect(written.length).toBeGreaterThan(10);
    expect(described.sort()).toEqual([...new Set(written)].sort());
  });
});

describe('docs/variables.md', () => {
  it.each(VARIABLES)('describes %s', name => {
    expect(variablesPage).toMatch(new RegExp(`^\\| \`${name}\` \\|`, 'm'));
  });

  // `vitest -u` writes it there.
  it('has the supported range of the version table', async () => {
    const written = variablesPage.replace(/1\.\d+\.x to 1\.\d+\.x/, SUPPORTED_RANGE);
    expect(written).toContain(SUPPORTED_RANGE);
    await expect(written).toMatchFileSnapshot('../../docs/variables.md');
  });
});

const ENVIRONMENT = new RegExp(`^(?:(?:${FROM_ENVIRONMENT.join('|')})=\\S* )+`);
const COMMAND = /^((?:\w+=\S* )*)(?:npx )?(?:\.\/)?kube-el7-install(?:-[\d.]+\.tgz)?( [^#|>&;]*)?/;

/** The commands in blocks and between backticks, without the shell's part of the line and variables that are read from the environment. */
function commandsIn(page: string): readonly string[] {
  const code = [...readFileSync(page, 'utf8').matchAll(/```\w*\n([^]*?)```|`([^`\n]+)`/g)];
  const lines = code.flatMap(
    ([, block, inline = '']) => block?.replace(/\\\n\s*/g, '').split('\n') ?? [inline],
  );
  return lines
    .filter(line => !line.includes('…'))
    .flatMap(line => {
      const [command, others = '', words = ''] = COMMAND.exec(line.trim().replace(ENVIRONMENT, '')) ?? [];
      return command === undefined ? [] : [others + words.trim()];
    });
}

const pages = ['README.md', 'CHANGELOG.md', ...readdirSync('docs').map(name => `docs/${name}`)].filter(name =>
  name.endsWith('.md'),
);

it('the pages name the tarball of this version', () => {
  const named = pages.flatMap(
    page => readFileSync(page, 'utf8').match(/kube-el7-install-[\d.]+\.tgz/g) ?? [],
  );
  expect([...new Set(named)]).toEqual([`kube-el7-install-${version}.tgz`]);
});

// Node's archives belong to the user who built them, and root's tar keeps the owner, also of /usr/local/bin.
it("the pages unpack Node as root's", () => {
  const lines = pages.flatMap(page => readFileSync(page, 'utf8').match(/^curl .*nodejs\.org.*/gm) ?? []);
  expect(lines.length).toBeGreaterThan(0);
  for (const line of lines) expect(line).toMatch(/\| tar .*--no-same-owner/);
});

it.each(pages)('the program accepts every command in %s', page => {
  const refused = commandsIn(page).flatMap(command => {
    const parsed = parseArguments(
      command
        .replace(/[[\]"']/g, '')
        .split(/ +/)
        .filter(Boolean),
      { terminal: true },
    );
    const problems = parsed.kind === 'problems' ? parsed.problems : [];
    // A command may be named without its operand.
    return problems.flatMap(({ field, value, wrong }) =>
      wrong.startsWith('is not complete') ? [] : [`${command}: ${field} ${value} ${wrong}`],
    );
  });
  expect(refused).toEqual([]);
});

it('the help fits a terminal of 80 columns', () => {
  for (const line of helpText().split('\n')) expect(line.length, line).toBeLessThanOrEqual(80);
});
