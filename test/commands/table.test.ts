import { symlinkSync, writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { recipeOf, type CommandDefinition, type Commands } from '../../source/commands/command';
import { FLAG_NAMES } from '../../source/inputs/flags';
import { helpText, bashCompletion, manPage } from '../../source/commands/help';
import { COMMANDS, runCommand } from '../../source/commands/index';
import { parseArguments } from '../../source/commands/parse';
import type { ProcessContext } from '../../source/run/process-context';
import { screensCommands, titlesOf } from '../../source/commands/start';
import type { Recipe } from '../../source/installer';
import type { ScreensCommand } from '../../source/screens/offers';
import { temporaryDirectory } from '../support/temporary-directory';
import { whole } from '../screens/support/diagnoses';
import { FakeInstaller } from '../screens/support/fake-installer';
import { MASTER, Opened } from '../screens/support/opened';
import { recipeOf as recipe } from '../run/ports';

const never = new AbortController().signal;
const context: ProcessContext = {
  ...{ program: [], environment: {}, workingDirectory: '/', packageRoot: '/', product: 'test', root: false },
  ...{ signal: never, now: never, hangUp: never, exitNow: () => undefined },
  print: () => undefined,
  complain: () => undefined,
};

/** A new command as a contributor would add it: a table entry with its run function. */
const survey: CommandDefinition = {
  summary: 'say what is the matter with this host, and what can be done about that',
  usage: 'PART ...',
  spellings: ['look-at'],
  outputMode: 'screens',
  flags: ['output', 'step'],
  operands: { least: 1, most: 2, what: 'the parts to look at' },
  run: given => Promise.resolve(given.words?.length ?? 0),
};

const commands: Commands = { ...COMMANDS, survey };

function wrong(argv: readonly string[]): readonly string[] {
  const parsed = parseArguments(argv, { terminal: true }, commands);
  return parsed.kind === 'problems' ? parsed.problems.map(({ wrong: what }) => what) : [];
}

/** The completions that bash offers for these words. */
async function completed(all: Commands, words: readonly string[]): Promise<readonly string[]> {
  const typed = ['kube-el7-install', ...words].map(word => `'${word}'`).join(' ');
  const ask = `COMP_WORDS=(${typed}); COMP_CWORD=${words.length}; _kube_el7_install; echo "\${COMPREPLY[@]}"`;
  const { stdout } = await execa('bash', ['-c', `${bashCompletion(all)}\n${ask}`]);
  return stdout.split(' ').filter(Boolean).sort();
}

describe('a command that is added to the table', () => {
  it('is parsed with its operands and flags under each of its names', () => {
    for (const name of ['survey', 'look-at']) {
      const parsed = parseArguments([name, 'disk', '--step'], { terminal: true }, commands);
      expect(parsed).toMatchObject({
        arguments: { command: 'survey', words: ['disk'], step: true, output: 'screens' },
      });
    }
    expect(parseArguments(['survey', 'disk'], { terminal: true }).kind).toBe('problems');
  });

  it('refuses invalid operands and flags, and is suggested for a typo', () => {
    expect(wrong(['survey', 'a', 'b', 'c'])).toEqual(['is more than survey accepts']);
    expect(wrong(['survey'])).toEqual(['is not complete']);
    expect(wrong(['survey', 'a', '--vip', 'x', '--snapshot', '/y'])).toEqual([
      'cannot be used with survey',
      'cannot be used with survey',
    ]);
    const parsed = parseArguments(['survay'], { terminal: true }, commands);
    expect(parsed).toMatchObject({ problems: [{ right: 'survey, if you meant that' }] });
  });

  it('is in the help', () => {
    const [, text = ''] = helpText(commands, ['survey']).split('kube-el7-install survey PART ...');
    expect(text.split('\n').slice(0, 2)).toEqual([
      '  say what is the matter with this host, and',
      `${' '.repeat(36)}what can be done about that`,
    ]);
    expect(helpText(commands)).toMatch(/\n {2}survey +say what is the matter/);
    expect(helpText()).not.toContain('survey');
  });

  it('has its own help, with its subcommands and only its own flags', () => {
    const named = (...words: readonly string[]) =>
      [
        ...helpText(commands, words).matchAll(/^ {2}(?:-\w, )?(--[a-z-]+|kube-el7-install [a-z -]*[a-z])/gm),
      ].map(([, name]) => name);
    expect(named('survey', 'disk')).toEqual(['kube-el7-install survey', '--output', '--step']);
    expect(named('masters')).toEqual(
      expect.arrayContaining(['kube-el7-install masters add', 'kube-el7-install masters remove', '--vip']),
    );
    expect(named('masters', 'remove')).not.toContain('--vip');
    expect(named('nothing')).toEqual(named());
  });

  it('is in the man page, like every command that is not hidden', () => {
    const page = manPage('0', commands);
    expect(page).toContain(`.B survey PART ...\n${survey.summary}. Flags: \\-\\-output, \\-\\-step.\n`);
    const named = [...page.matchAll(/^\.B ([a-z\\-]+)(?: \[|$)/gm)].map(([, name = '']) =>
      name.replaceAll('\\', ''),
    );
    expect(named).toEqual(expect.arrayContaining(['install', 'readd-member', 'support-bundle']));
    expect(named).not.toContain('engine');
  });

  it.each([
    [['sur'], ['survey']],
    [['survey', '--s'], ['--step']],
    [
      ['survey', '--output', ''],
      ['plain', 'json'],
    ],
    [['--platform', 'v'], ['vmware']],
    [
      ['--output', 'json', 'reset', '--k'],
      ['--keep-nothing', '--kube-version'],
    ],
    [['reset', '--ss'], []],
    [['--ss'], ['--ssh', '--ssh-user', '--ssh-key']],
    [['e'], []],
  ])('is completed by bash: %j by %j', async (words, expected) => {
    expect(await completed(commands, words)).toEqual([...expected].sort());
  });

  it('is run with its arguments, and returns its exit code', async () => {
    const parsed = parseArguments(['survey', 'disk', 'etcd'], { terminal: true }, commands);
    if (parsed.kind !== 'arguments') throw new Error(JSON.stringify(parsed));
    expect(await runCommand(parsed.arguments, context, commands)).toBe(2);
  });

  it('has its recipe loaded only on demand', async () => {
    const made = recipe();
    let loaded = 0;
    const load = () => {
      loaded += 1;
      return Promise.resolve(made);
    };
    const heal: CommandDefinition = {
      summary: 'heal it',
      outputMode: 'interactive',
      flags: ['yes'],
      recipe: load,
    };
    const more: Commands = { ...commands, heal };
    expect(parseArguments(['heal', '--yes'], { terminal: false }, more).kind).toBe('arguments');
    expect([helpText(more).includes('\n  heal '), loaded]).toEqual([true, 0]);
    expect([await recipeOf(more, 'heal'), loaded]).toEqual([made, 1]);
    await expect(recipeOf(more, 'survey')).rejects.toThrow('survey is not a command that starts a run');
  });
});

it('a link such as latest.db is resolved before a restore, as its target may change', async () => {
  const directory = temporaryDirectory();
  writeFileSync(`${directory}/old.db`, 'x');
  symlinkSync('old.db', `${directory}/latest.db`);
  const named: (string | undefined)[] = [];
  const settings: NonNullable<Recipe['settings']> = (_, { snapshot }) => {
    named.push(snapshot);
    return Promise.resolve({
      problems: [{ field: 'x', value: '', wrong: 'is wrong', right: 'y', where: 'z' }],
    });
  };
  const readd: CommandDefinition = {
    ...{ summary: 'restore', outputMode: 'interactive', flags: ['snapshot'] },
    recipe: () => Promise.resolve({ ...recipe(), settings }),
  };
  const asked = {
    command: 'readd-member',
    output: 'plain',
    yes: true,
    external: false,
    answers: {},
  } as const;
  await runCommand(
    { ...asked, snapshot: `${directory}/latest.db` },
    { ...context, root: true },
    { ...COMMANDS, 'readd-member': readd },
  );
  expect(new Set(named)).toEqual(new Set([`${directory}/old.db`]));
});

describe('a subcommand that is added to the table', () => {
  const save: CommandDefinition = {
    ...survey,
    summary: 'save it',
    spellings: ['archive keep'],
    operands: { most: 1, what: 'a file' },
  };
  const list: CommandDefinition = {
    ...survey,
    summary: 'list them',
    spellings: [],
    operands: { most: 0, what: '' },
  };
  const more: Commands = { ...COMMANDS, 'archive save': save, 'archive list': list };
  const read = (...argv: readonly string[]) => parseArguments(argv, { terminal: true }, more);
  const right = (...argv: readonly string[]) => {
    const parsed = read(...argv);
    return parsed.kind === 'problems' ? parsed.problems.map(problem => problem.right) : [];
  };

  it('is parsed with its operands, and its parent command still works', () => {
    expect(read('archive', 'save', 'file')).toMatchObject({
      arguments: { command: 'archive save', words: ['file'] },
    });
    expect(read('archive', '--step', 'keep')).toMatchObject({
      arguments: { command: 'archive save', step: true },
    });
    expect(read('certs')).toMatchObject({ arguments: { command: 'certs' } });
    expect(read('certs', 'renew', '--all', '--yes')).toMatchObject({
      arguments: { command: 'certs renew', all: true },
    });
  });

  it('is suggested if the subcommand is misspelled or missing', () => {
    expect(right('archive', 'lst')).toEqual(['archive list, if you meant that']);
    expect(right('archive')).toEqual(['one of archive save, archive list']);
    expect(right('certs', 'renw')).toEqual(['certs renew, if you meant that']);
    expect(right('certs', 'everything')).toEqual(['one of certs, certs renew, certs rotate-ca']);
  });

  it.each([
    [['arch'], ['archive']],
    [
      ['archive', ''],
      ['save', 'list'],
    ],
    [['archive', 'save', '--s'], ['--step']],
    [['certs', 're'], ['renew']],
    [['certs', 'renew', '--al'], ['--all']],
    [['certs', '--a'], []],
  ])('is completed by bash: %j by %j', async (words, expected) => {
    expect(await completed(more, words)).toEqual([...expected].sort());
  });

  it('is listed in the help and in the man page', () => {
    expect(helpText(more)).toMatch(/\n {2}archive save +save it\n/);
    expect(manPage('0', more)).toContain('.B certs renew [CERTIFICATE ...]\n');
  });
});

it('a command with screens is in the menu, and opens with its preflight checks', async () => {
  const row: CommandDefinition = {
    ...{
      summary: 'renew the certificates',
      menu: 'Renew the certificates',
      outputMode: 'interactive',
      flags: ['yes'],
    },
    screens: { command: 'renew' as string as ScreensCommand, opens: 'plan' },
  };
  const more: Commands = { ...COMMANDS, renew: row };
  const installer = new FakeInstaller();
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r' };
  installer.diagnoses = [whole];
  const screens = await new Opened({
    ...{ installer, opening: { kind: 'menu', hostState: MASTER } },
    offers: { commands: screensCommands(more), titles: titlesOf(more) },
  }).sees('all are healthy');
  const lines = [...screens.frame.matchAll(/(\d) (Undo the most|Reset this host|Renew the cert)/g)];
  expect(lines.map(([, , title]) => title)).toEqual(['Undo the most', 'Reset this host', 'Renew the cert']);
  screens.press(lines[2]?.[1] ?? '');
  await screens.sees('preflight: renew');
  expect(installer.calls).toContain('open {"command":"renew"}');
});

describe('every command', () => {
  it.each(Object.entries(COMMANDS))(
    '%s has only known flags, and a recipe or a run function',
    async (name, command) => {
      expect(command.flags.filter(flag => !FLAG_NAMES.includes(flag))).toEqual([]);
      if (command.recipe === undefined) expect(command.run).toBeDefined();
      else expect(await recipeOf(COMMANDS, name)).toHaveProperty('work');
    },
  );
});

it('--bundle unpacks the bundle before a run, and only plans that before a plan', async () => {
  const asked: unknown[] = [];
  const noted = (name: string): CommandDefinition => ({
    ...survey,
    run: ({ planOnly, words }) => Promise.resolve((asked.push([name, planOnly, words]), 0)),
  });
  for (const name of ['plan', 'prepare']) {
    const parsed = parseArguments([name, '--yes', '--bundle', 'a.tar'], { terminal: false });
    if (parsed.kind !== 'arguments') throw new Error(JSON.stringify(parsed));
    const unpack = 'bundle unpack';
    await runCommand(parsed.arguments, context, {
      ...COMMANDS,
      ...{ [name]: noted(name), [unpack]: noted(unpack) },
    });
  }
  expect(asked).toEqual([
    ['bundle unpack', true, ['a.tar']],
    ['plan', undefined, undefined],
    ['bundle unpack', undefined, ['a.tar']],
    ['prepare', undefined, undefined],
  ]);
});
