import type { Arguments } from '../installer';
import { keyword } from '../inputs/forms';
import { OPEN_FILE } from '../inputs/named-file';
import { OPERAND_MISUSE, operandsOf } from '../inputs/operand-forms';
import { nearest } from '../inputs/variables-file';
import type { Problem } from '../inputs/settings';
import {
  DEFAULT_COMMAND,
  visibleCommands,
  subcommandsOf,
  type CommandDefinition,
  type Commands,
} from './command';
import { Reader } from './flag-reader';
import { EXCLUSIVE, plainFlags, SSH } from '../inputs/flags';
import { COMMANDS } from './index';

type Parsed =
  | { readonly kind: 'arguments'; readonly arguments: Arguments }
  | { readonly kind: 'help'; readonly words: readonly string[] }
  | { readonly kind: 'version' }
  | { readonly kind: 'problems'; readonly problems: readonly Problem[] };

interface Named {
  readonly name: string;
  readonly command: CommandDefinition;
  /** The number of words in its name. */
  readonly length: number;
}

const NO_COMMAND = 'is not a command of this program';
/** The command that the first words name, the longest match first; the default one if there is none, or an unknown one. */
function commandOf(reader: Reader, commands: Commands): Named {
  const { words } = reader;
  const fallback = { name: DEFAULT_COMMAND, command: commands[DEFAULT_COMMAND] };
  const [first] = words;
  if (first === undefined) return { ...fallback, length: 0 };
  const named = Object.entries(commands).flatMap(([name, command]) =>
    [name, ...(command.spellings ?? [])]
      .map(spelling => spelling.split(' '))
      .filter(spelling => spelling.every((word, at) => keyword(words[at] ?? '') === word))
      .map(({ length }): Named => ({ name, command, length })),
  );
  const [found] = named.sort((one, other) => other.length - one.length);
  if (found !== undefined) return found;
  const spoken = visibleCommands(commands).map(([name]) => name);
  const below = subcommandsOf(commands, first);
  const typed = below.length === 0 ? first : words.slice(0, 2).join(' ');
  // "renew" means "certs renew", not "reset".
  const ending = spoken.filter(name => name.endsWith(` ${first}`));
  const names = [...spoken, ...spoken.map(name => name.replace(/ .*/, ''))];
  const near = ending.length > 1 ? '' : (ending[0] ?? nearest(typed, names) ?? '');
  const others = [...ending, ...subcommandsOf(commands, near || first)].join(', ');
  const wrong = below.length > 0 && typed === first ? 'is not a complete command' : NO_COMMAND;
  const right = spoken.includes(near)
    ? `${near}, if you meant that`
    : `one of ${others || 'the commands in --help'}`;
  reader.wrong('command', typed, wrong, right);
  // Treats an unknown command as one that never prompts, so that no missing --yes is reported.
  return { name: fallback.name, command: { ...fallback.command, outputMode: 'lines' }, length: words.length };
}

/** The operands of the command, up to its maximum. */
function wordsOf(reader: Reader, { name, command, length }: Named, commands: Commands): readonly string[] {
  const given = reader.words.slice(length);
  const words = command.operands === undefined ? given : operandsOf(name, given);
  const { operands: { least = 0, most = 0, what = '', replacedBy } = {}, usage = '' } = command;
  const form = `${name} ${usage}${what && ` (${what})`}`.trim();
  const below = subcommandsOf(commands, name);
  const [first = ''] = words;
  if (replacedBy !== undefined && reader.values.has(replacedBy)) {
    if (words.length > 0)
      reader.wrong('operand', first, `cannot be combined with --${replacedBy}`, 'one of the two');
  } else if (words.length > most && below.length > 0) {
    const near = nearest(`${name} ${first}`, below);
    const right = near === undefined ? `one of ${[name, ...below].join(', ')}` : `${near}, if you meant that`;
    reader.wrong('command', `${name} ${first}`, NO_COMMAND, right);
  } else if (words.length > most) {
    reader.wrong('operand', words.slice(most).join(' '), `is more than ${name} accepts`, form);
  } else if (words.length < least) {
    reader.wrong('command', name, 'is not complete', form);
  }
  for (const { field, value, wrong, right } of OPERAND_MISUSE[name]?.(words, reader.values) ?? [])
    reader.wrong(field, value, wrong, right);
  return words;
}

function refuseOtherFlags(reader: Reader, command: string, { flags, hosts }: CommandDefinition): void {
  for (const name of reader.values.keys()) {
    if (flags.includes(name) || name === 'help' || name === 'version') continue;
    const why = hosts === 'this one' && SSH.includes(name) ? ', which changes only this host' : '';
    reader.wrong(`--${name}`, '', `cannot be used with ${command}${why}`, 'the command without it');
  }
}

function outputOf(
  reader: Reader,
  name: string,
  { outputMode, flags, oneLine }: CommandDefinition,
  terminal: boolean,
) {
  const raw = reader.values.get('output');
  const yes = reader.values.has('yes');
  if (raw !== undefined && raw !== 'plain' && raw !== 'json') {
    reader.wrong('--output', raw, 'is not an output format', 'plain or json');
    return 'plain';
  }
  if (oneLine === true && raw === 'json') {
    reader.wrong('--output', raw, `cannot be used with ${name}, which prints one line`, 'no --output');
  }
  if (outputMode === 'screens') return raw ?? (terminal ? 'screens' : 'plain');
  if (outputMode === 'lines' || yes || reader.values.has('plan')) return raw ?? 'plain';
  const plan = flags.includes('plan') ? '--plan' : 'the plan command';
  const right = `--yes as well (then there are no prompts), or ${plan}`;
  if (raw !== undefined) {
    reader.wrong('--output', raw, 'cannot show prompts, so it needs --yes', right);
  } else if (!terminal && reader.problems.length === 0) {
    reader.wrong(
      '--yes',
      '',
      'is required: this is not a terminal, so the installer cannot prompt',
      `a terminal; --yes, which does not ask; or ${plan}, which only shows the changes`,
    );
  }
  return raw ?? 'screens';
}

/** The speed of a replay, as a factor. */
function speedOf(reader: Reader): number | undefined {
  const raw = reader.values.get('speed');
  if (raw === undefined) return undefined;
  const speed = /^\d{1,4}(\.\d{1,3})?$/.test(raw) ? Number(raw) : 0;
  if (speed > 0) return speed;
  reader.wrong('--speed', raw.slice(0, 60), 'is not a number', 'a number such as 10, or 0.5');
  return undefined;
}

/** Another process uses these paths: in another working directory, and that of the metrics in a systemd unit. */
function refuseRelative(reader: Reader): void {
  for (const [name, form, right] of [
    ['snapshot', /^\/|^member$/, 'the absolute path of a snapshot, or member'],
    [
      'metrics',
      /^\/[\p{L}\p{N} _./+,=@()-]+\.prom$/u,
      'an absolute path like /var/lib/node_exporter/kubernetes.prom',
    ],
  ] as const) {
    const raw = reader.values.get(name);
    if (raw === undefined || form.test(raw)) continue;
    const wrong = !raw.startsWith('/')
      ? 'is not an absolute path'
      : raw.endsWith('.prom')
        ? 'has a character that is special in a systemd unit'
        : 'is not the path of a .prom file';
    reader.wrong(`--${name}`, raw.slice(0, 200), wrong, right);
  }
}

/** The process of a run reads these files again, and has none of this process's open files. */
function refusePipes(reader: Reader, name: string, { recipe, oneLine }: CommandDefinition): void {
  if (recipe === undefined || oneLine === true || name === 'plan' || reader.values.has('plan')) return;
  for (const flag of ['variables', 'token-file', 'ssh-key'] as const) {
    const path = reader.values.get(flag) ?? '';
    if (!OPEN_FILE.test(path)) continue;
    const wrong = 'is a pipe or standard input, which the separate process of a run cannot read';
    reader.wrong(`--${flag}`, path, wrong, 'a regular file');
  }
}

/** A URL would be taken for a relative path, which later messages repeat with its login. */
function refuseUrls(reader: Reader, words: readonly string[]): void {
  const flags = ['bundle', 'variables', 'binaries', 'sign', 'key', 'ssh-key'] as const;
  for (const [field, value = ''] of [
    ...words.map(word => ['operand', word] as const),
    ...flags.map(flag => [`--${flag}`, reader.values.get(flag)] as const),
  ]) {
    if (/^[a-z][a-z\d+.-]*:\/\//i.test(value))
      reader.wrong(field, value, 'is a URL', 'a name, or a path on this host; download a file first');
  }
}

function refuseBoth(reader: Reader): void {
  for (const [one, other] of EXCLUSIVE) {
    if (!reader.values.has(one) || !reader.values.has(other)) continue;
    reader.wrong(`--${one}`, '', `cannot be combined with --${other}`, 'one of the two');
  }
}

/** --ssh needs other hosts; the wizard asks for them. */
function sshOf(reader: Reader, { flags, hosts }: CommandDefinition, output: Arguments['output']) {
  const { values } = reader;
  if (!flags.includes('ssh')) return undefined;
  if (values.has('ask-sudo-password') && (values.get('ssh-user') ?? 'root') === 'root')
    reader.wrong('--ask-sudo-password', '', 'is for a user other than root', '--ssh --ssh-user USER as well');
  if (!values.has('ssh') && hosts !== 'named') {
    for (const one of ['ssh-user', 'ssh-key', 'workers'] as const) {
      const value = values.get(one);
      if (value !== undefined) reader.wrong(`--${one}`, value, 'requires --ssh', '--ssh as well');
    }
    return undefined;
  }
  if (!values.has('masters') && !values.has('workers') && output !== 'screens' && hosts === undefined) {
    reader.wrong('--ssh', '', 'connects to the other masters, but --masters is missing', '--masters as well');
  }
  return { ...optional('user', values.get('ssh-user')), ...optional('keyFile', values.get('ssh-key')) };
}

function optional<Name extends string>(name: Name, value: string | undefined): Partial<Record<Name, string>> {
  return value === undefined ? {} : ({ [name]: value } as Record<Name, string>);
}

/** Parses argv: returns the command, or all problems. It reads nothing but its arguments, and HOME for a path with ~. */
export function parseArguments(
  argv: readonly string[],
  { terminal }: { readonly terminal: boolean },
  commands: Commands = COMMANDS,
): Parsed {
  const isCommand = (word: string) => Object.keys(commands).some(one => one.split(' ')[0] === word);
  const parsed = parse(new Reader(argv, isCommand), terminal, commands);
  if (parsed.kind !== 'problems') return parsed;
  // The words of "--masters a b c" are masters only if they can be nothing else.
  const spread = parse(new Reader(argv, isCommand, true), terminal, commands);
  const isBetter = spread.kind === 'problems' ? spread.problems.length < parsed.problems.length : true;
  return isBetter ? spread : parsed;
}

function parse(reader: Reader, terminal: boolean, commands: Commands): Parsed {
  const { values, problems } = reader;
  const [first, ...rest] = reader.words.map(keyword);
  if (problems.length === 0 && (values.has('help') || first === 'help'))
    return { kind: 'help', words: first === 'help' ? rest : reader.words };
  if (values.has('version') && reader.words.some(word => /^v?\d+\./.test(word))) {
    const right = first === 'upgrade' ? 'upgrade VERSION' : '--kube-version VERSION';
    reader.wrong('--version', '', "takes no value: it prints this program's version", right);
    return { kind: 'problems', problems };
  }
  if (problems.length === 0 && (values.has('version') || first === 'version')) return { kind: 'version' };
  const named = commandOf(reader, commands);
  const { name, command } = named;
  const file = command.writes === true ? values.get('output') : undefined;
  if (file !== undefined && file !== 'plain' && file !== 'json') {
    reader.words.push(file);
    values.delete('output');
  }
  const words = wordsOf(reader, named, commands);
  if (problems.length === 0) refuseOtherFlags(reader, name, command);
  const output = outputOf(reader, name, command, terminal);
  refuseUrls(reader, words);
  refuseBoth(reader);
  refuseRelative(reader);
  refusePipes(reader, name, command);
  const ssh = sshOf(reader, command, output);
  const speed = speedOf(reader);
  if (problems.length > 0) return { kind: 'problems', problems };
  return {
    kind: 'arguments',
    arguments: {
      command: name,
      yes: values.has('yes'),
      output,
      ...optional('variablesFile', values.get('variables')),
      external: values.has('external'),
      answers: {
        ...optional('KUBE_VERSION', values.get('kube-version')),
        ...optional('DOCKER_REGISTRY', values.get('docker-registry') ?? values.get('to')),
        ...optional('vip', values.get('vip')),
        ...optional('masters', values.get('masters')),
      },
      ...plainFlags(values),
      ...(ssh === undefined ? {} : { ssh }),
      ...(words.length === 0 ? {} : { words }),
      ...(values.has('plan') ? { planOnly: true } : {}),
      ...(speed === undefined ? {} : { speed }),
    },
  };
}
