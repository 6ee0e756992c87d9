import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { isKubeadms, otherText, readRole } from '../cluster/record/role';
import { daemonInstaller } from '../daemon/daemon-installer';
import { EXIT } from '../engine/exit-codes';
import type { HostReader } from '../engine/host';
import { holderOf } from '../engine/lock';
import { without } from '../engine/view/run-types';
import { LocalHost } from '../hosts/local';
import { LOCK, UNDO } from '../hosts/paths';
import type { Arguments, Installer, Opened } from '../installer';
import { jsonListener, plainListener } from '../renderers/plain';
import { problemsText } from '../renderers/texts';
import type { HostState, Offers, OpenChanges, Opening, ScreensCommand, Titles } from '../screens/offers';
import { attach, attachScreens, engineAtWork } from './attach';
import type { Commands, CommandTable } from './command';
import { runHeadless } from '../run/headless';
import { openInstaller } from '../run/installation';
import { daemonOptionsOf, portsOf, type ProcessContext } from '../run/process-context';
import type { Problem } from '../inputs/settings';

/**
 * Runs a command with a recipe, or shows its plan, on screens or as lines; returns the exit code.
 * The screens are loaded only when they are opened.
 */
export async function startRun(
  named: Arguments,
  context: ProcessContext,
  commands: Commands,
  table: CommandTable,
): Promise<number> {
  const { print, complain, root } = context;
  const args = withKeyPath(root ? await withSnapshot(named) : named, context.workingDirectory);
  const open = async (other: Arguments): Promise<Opened> => {
    const opened = await openInstaller(other, await table.recipe(other.command), portsOf(context));
    return root
      ? { ...opened, installer: daemonInstaller(opened.installer, other, daemonOptionsOf(context)) }
      : opened;
  };
  const { installer, problems } = await open(args);
  if (args.output !== 'screens') {
    const listener = args.output === 'json' ? jsonListener(print) : plainListener(print, { live: true });
    return runHeadless({ ...context, installer, problems, arguments: args, listener });
  }
  // Only one run is possible at a time, so show the current one instead.
  const atWork = root ? await engineAtWork() : undefined;
  if (atWork !== undefined) return attachScreens(atWork, context);
  if (problems.length > 0) {
    // Also reports problems with the settings, except for values that the wizard would have asked for.
    const loaded = await installer.settings({});
    const more = 'problems' in loaded ? loaded.problems.filter(one => isMore(one, problems)) : [];
    complain(problemsText([...problems, ...more]));
    return EXIT.invalid;
  }
  const inPlain = async (command: string, yes: boolean, to: ProcessContext): Promise<number> =>
    (commands[command]?.run ?? table.start)(
      { command, yes, output: 'plain', external: false, answers: {} },
      to,
      table,
    );
  return showScreens({
    args,
    context,
    installer,
    commands,
    open: async other => (await open(other)).installer,
    hostState: async () => readHostState(new LocalHost(), (await holderOf(LOCK)) !== undefined),
    attach: () => attach(args, context),
    print: command => inPlain(command, true, context),
    list: async command => {
      const texts: string[] = [];
      const keep = (text: string): void => void texts.push(text);
      // With --yes, `snapshot schedule` would create a schedule, and so would the --ssh of an installation.
      await inPlain(command, false, { ...context, print: keep, complain: keep });
      return texts.join('');
    },
    doctor: async () => (await import('./doctor')).health(),
    supportBundle: async () => {
      const messages: string[] = [];
      const say = (text: string): void => void messages.push(text);
      const asked = { ...args, command: 'support-bundle', words: [] };
      const code = await commands[asked.command]?.run?.(
        asked,
        { ...context, print: say, complain: say },
        table,
      );
      // The first line is the bundle's path, or the error.
      const [line = ''] = messages.join('').split('\n');
      if (code !== EXIT.done) throw new Error(line);
      return line;
    },
  });
}

/** Names the snapshot itself if a link was given: see `targetOf`. */
async function withSnapshot(args: Arguments): Promise<Arguments> {
  if (args.snapshot === undefined) return args;
  const { targetOf } = await import('../hosts/ask');
  return { ...args, snapshot: await targetOf(new LocalHost(), args.snapshot) };
}

/** The engine's process has another working directory. */
export function withKeyPath(args: Arguments, workingDirectory: string): Arguments {
  const { ssh, encryptFor } = args;
  return {
    ...args,
    ...(ssh?.keyFile !== undefined && { ssh: { ...ssh, keyFile: resolve(workingDirectory, ssh.keyFile) } }),
    ...(encryptFor !== undefined && { encryptFor: resolve(workingDirectory, encryptFor) }),
  };
}

/** Determines the state of this host from a few files; it must be fast, because the first screen waits for it. */
export async function readHostState(host: HostReader, underWay: boolean): Promise<HostState> {
  const [role, records] = await Promise.all([readRole(host), host.list(UNDO)]);
  return {
    host: host.name,
    kind: role.kind,
    ...(role.maker === 'other' ? { other: otherText(role) } : {}),
    ...(isKubeadms(role) && { isKubeadms: true }),
    ...(isKubeadms(role) && role.etcd === undefined && { hasNoEtcd: true }),
    ...(role.fault && { fault: `${role.fault.message} ${role.fault.fix}` }),
    underWay,
    undoable: (records ?? []).length > 0,
  };
}

interface Shown extends Omit<Offers, 'commands' | 'titles' | 'open'> {
  readonly args: Arguments;
  readonly context: ProcessContext;
  readonly installer: Installer;
  readonly commands: Commands;
  readonly open: (args: Arguments) => Promise<Installer>;
}

/** The first screen: questions on a new host, the menu on others. */
export async function openingOf({ args, commands, context, hostState }: Shown): Promise<Opening> {
  const screens = commands[args.command]?.screens;
  switch (screens?.opens) {
    case 'members':
      return args.giveUpRestore === true ? { kind: 'plan', command: screens.command } : { kind: 'recovery' };
    case 'plan':
      return { kind: 'plan', command: screens.command };
    default: {
      // A user who is not root can see a plan, but not the state of the host.
      const stands = context.root ? await hostState() : undefined;
      return stands === undefined || ['nothing', 'prepared'].includes(stands.kind)
        ? { kind: 'wizard' }
        : { kind: 'menu', hostState: stands };
    }
  }
}

/** The commands that the screens can run, in the order of the table. Plans without a title need names or flags from the command line. */
export function screensCommands(commands: Commands): readonly ScreensCommand[] {
  return Object.values(commands).flatMap(({ screens, menu }) =>
    screens === undefined || (screens.opens === 'plan' && menu === undefined) ? [] : [screens.command],
  );
}

export function titlesOf(commands: Commands): Titles {
  return Object.fromEntries(Object.entries(commands).map(([name, { menu }]) => [name, menu]));
}

export async function showScreens(shown: Shown): Promise<number> {
  const { args, context, installer, commands, open, ...offers } = shown;
  const { product, signal, now, workingDirectory } = context;
  const [opening, { openScreens }] = await Promise.all([openingOf(shown), import('../screens')]);
  return openScreens({
    installer,
    product,
    signal,
    now,
    opening,
    savePlan: async text => {
      const path = join(workingDirectory, 'kube-el7-install-plan.txt');
      await writeFile(path, text, { mode: 0o600 });
      return path;
    },
    offers: {
      ...offers,
      titles: titlesOf(commands),
      commands: screensCommands(commands),
      // The flags of the command line apply to the other commands, too.
      open: (changes: OpenChanges) =>
        open({ ...flagsFor(changes.command, args), ...changes, ...(args.ssh && { ssh: args.ssh }) }),
    },
  });
}

/** A rollback is meant only for the command that it was given with, and aborting a restore only for the first run. */
function flagsFor(command: string, args: Arguments): Arguments {
  const flags = without(args, 'giveUpRestore');
  return command === args.command ? flags : without(flags, 'rollBackData');
}

function isMore({ field, where, value }: Problem, known: readonly Problem[]): boolean {
  return value !== '' && !known.some(one => one.field === field && one.where === where);
}
