import type { Arguments, Recipe } from '../installer';
import type { ProcessContext } from '../run/process-context';
import type { OnScreens } from '../screens/offers';
import type { FlagName } from '../inputs/flags';

/** The groups of commands in --help, in their order. */
export const GROUPS = ['Install', 'Operate', 'Recover', 'Closed sites'] as const;

/** The definition of a command, used by the parser, the help, the menu and the start. */
export interface CommandDefinition {
  /** Its description in its own help, and in the man page. */
  readonly summary: string;
  /** Its group and its few words in --help; subcommands with the same words share a line. By default, its summary under Operate. */
  readonly overview?: readonly [group: (typeof GROUPS)[number], text: string];
  /** Its operands in the help. */
  readonly usage?: string;
  /** The description of the command with --yes, which has its own line in the help. */
  readonly unasked?: string;
  /** Its flags, in addition to --help and --version. The parser refuses all others, and the help lists these. */
  readonly flags: readonly FlagName[];
  /** Its operands: the maximum number, and what they are. */
  readonly operands?: {
    readonly least?: number;
    readonly most: number;
    readonly what: string;
    /** A flag that takes their place. */
    readonly replacedBy?: FlagName;
  };
  readonly outputMode:
    | 'interactive' // It changes something, so it prompts in a terminal, or needs --yes.
    | 'screens' // It uses screens in a terminal, otherwise lines.
    | 'lines'; // It always prints lines.
  /** The hosts that --ssh reaches, if not those of --masters: only this one, or those of a record. Named ones are reached without the flag, too. */
  readonly hosts?: 'this one' | 'recorded' | 'named';
  /** It reads its first operand, which must exist. */
  readonly reads?: true;
  /** It writes its operand, which --output may name as well. */
  readonly writes?: true;
  /** It prints one line, and has no JSON output. */
  readonly oneLine?: true;
  /** Its aliases. */
  readonly spellings?: readonly string[];
  /** Absent if the screens cannot run it. */
  readonly screens?: OnScreens;
  /** Its title in the menu, if it is the same on every host. */
  readonly menu?: string;
  /** Internal: not in the help and not suggested. */
  readonly hidden?: true;
  /** The parts of its run; loaded when it starts. */
  readonly recipe?: () => Promise<Recipe>;
  /** What it does instead of a run, or around it; returns the exit code. */
  readonly run?: (args: Arguments, context: ProcessContext, table: CommandTable) => Promise<number>;
}

/** How a command reaches a run, its own or another command's, without importing it. */
export interface CommandTable {
  readonly recipe: (command: string) => Promise<Recipe>;
  /** Runs the recipe of `args.command`, or shows its plan; returns the exit code. */
  readonly start: (args: Arguments, context: ProcessContext) => Promise<number>;
}

/** The command without arguments. */
export const DEFAULT_COMMAND = 'install';

/** Commands by their names; that of a subcommand is two words: "certs renew". */
export type Commands = Readonly<
  Record<string, CommandDefinition> & Record<typeof DEFAULT_COMMAND, CommandDefinition>
>;

/** The commands for users, with their names. */
export function visibleCommands(commands: Commands): readonly (readonly [string, CommandDefinition])[] {
  return Object.entries(commands).filter(([, { hidden }]) => hidden !== true);
}

export function subcommandsOf(commands: Commands, name: string): readonly string[] {
  return visibleCommands(commands).flatMap(([one]) => (one.startsWith(`${name} `) ? [one] : []));
}

export async function recipeOf(commands: Commands, name: string): Promise<Recipe> {
  const recipe = await commands[name]?.recipe?.();
  if (recipe === undefined) throw new Error(`${name} is not a command that starts a run`);
  return recipe;
}
