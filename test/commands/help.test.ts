import { describe, expect, it } from 'vitest';
import { GROUPS, visibleCommands } from '../../source/commands/command';
import { FLAG_NAMES, flagOf, type FlagName } from '../../source/inputs/flags';
import { helpText, manPage } from '../../source/commands/help';
import { COMMANDS } from '../../source/commands/index';
import { parseArguments } from '../../source/commands/parse';

const ALL = visibleCommands(COMMANDS);

describe('--help', () => {
  const lines = helpText().trimEnd().split('\n');

  it('fits two screens, in groups', () => {
    expect(lines.length).toBeLessThanOrEqual(48);
    expect(lines.filter(line => /^[A-Z][a-z ]+$/.test(line))).toEqual([...GROUPS, 'Examples']);
  });

  it('names every command once', () => {
    const names = lines.flatMap(line => {
      const [, parent = '', words] = /^ {2}(?!kube-el7)([a-z]+ (?! ))?([a-z|-]+)/.exec(line) ?? [];
      return words?.split('|').map(word => parent + word) ?? [];
    });
    expect(names.sort()).toEqual(ALL.map(([name]) => name).sort());
  });

  it.each(['Exit codes', '130  interrupted', '/var/log/kube', 'A value comes from a flag'])(
    'leaves "%s" to install --help and the man page',
    part => {
      expect(helpText(COMMANDS, ['install'])).toContain(part);
      expect(manPage('0').toLowerCase()).toContain(part.toLowerCase());
    },
  );
});

const VALUES: Partial<Record<FlagName, string>> = { output: 'plain', metrics: '/a.prom', speed: '2' };
const SSH = ['--ssh', '--ssh-user', 'admin'];

/** Whether the parser accepts the flag, alone or with the flags that it needs. */
function accepts(name: string, operands: number, flag: FlagName): boolean {
  const typed = [`--${flag}`, ...(flagOf(flag).value === undefined ? [] : [VALUES[flag] ?? '/a'])];
  const words = [...name.split(' '), ...Array<string>(flag === 'demo' ? 0 : operands).fill('a')];
  return [[], ['--yes'], ['--ssh'], SSH, ['--ssh', '--all'], [...SSH, '--all']].some(
    more =>
      parseArguments([...words, ...typed, ...more], { terminal: true }).kind === 'arguments' ||
      parseArguments([...words, ...typed, ...more, '--masters', 'a,b'], { terminal: true }).kind ===
        'arguments',
  );
}

/** The flags in a command's help: its own list if it shares the help with subcommands. */
function listed(name: string): readonly string[] {
  const help = helpText(COMMANDS, name.split(' '));
  const own = /Flags: ([^.]+)\./.exec(help)?.[1];
  const found = own?.matchAll(/--([a-z-]+)/g) ?? help.matchAll(/^ {2}(?:-\w, )?--([a-z-]+)/gm);
  return [...found].map(([, flag = '']) => flag);
}

describe.each(ALL)('%s --help', (name, { operands }) => {
  it('lists exactly the flags that the command accepts', () => {
    const flags = FLAG_NAMES.filter(flag => accepts(name, operands?.least ?? 0, flag));
    expect([...listed(name)].sort()).toEqual(flags.sort());
  });

  it('fits 80 columns', () => {
    const lines = helpText(COMMANDS, name.split(' ')).split('\n');
    expect(lines.filter(line => line.length > 80)).toEqual([]);
  });
});
