import type { DaemonOptions } from '../daemon/daemon-installer';
import { Failure } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { clean } from '../engine/view/stage';
import { settleLeftovers } from '../hosts/orphans';
import { LocalHost } from '../hosts/local';
import { LOGS, RUN_DIRECTORY, STATE, homeOf } from '../hosts/paths';
import { startOwnProcess } from '../hosts/unit';
import { loadSettings, type RawInputs } from '../inputs/load';
import type { Problem, Settings } from '../inputs/settings';
import { VARIABLES } from '../inputs/variables';
import type { OutputMode } from '../installer';
import { validSettings } from './headless';
import type { Ports } from './installation';
import type { Interruptions } from './interruptions';
import { otherHosts } from './other-hosts';
import { gather, type SiteFlags } from './raw-inputs';

/** What a command needs from the process. */
export interface ProcessContext extends Interruptions {
  /** The command line that starts this program, without its arguments. */
  readonly program: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly workingDirectory: string;
  readonly packageRoot: string;
  readonly product: string;
  readonly root: boolean;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
  /** Ends the process without waiting for anything. */
  readonly exitNow: (code: number) => void;
}

/** The external dependencies of an installation, in this process. `stop` is the signal that stops its run. */
export function portsOf(context: ProcessContext, stop?: AbortSignal): Ports {
  return {
    ...context,
    directories: { stateDirectory: STATE, logDirectory: LOGS },
    others: otherHosts,
    host: run => new LocalHost({ run, stop }),
    settleLeftovers,
  };
}

/** How to start the engine of a run, and what it gets from this process. */
export function daemonOptionsOf(context: ProcessContext): DaemonOptions {
  const { product, program, workingDirectory, environment } = context;
  const known = VARIABLES.flatMap(name => {
    const value = environment[name];
    return value === undefined ? [] : [[name, value] as const];
  });
  return {
    directory: RUN_DIRECTORY,
    logDirectory: LOGS,
    product,
    program,
    workingDirectory,
    environment: Object.fromEntries(known),
    home: homeOf(environment),
    start: startOwnProcess,
  };
}

/** The settings for a command about images, and what they were made of; undefined after all problems with them are reported. */
export async function siteSettings(
  args: SiteFlags,
  context: ProcessContext,
  host: HostReader,
  more: readonly Problem[] = [],
  needs: Pick<RawInputs, 'registry'> = {},
): Promise<{ readonly settings: Settings; readonly inputs: RawInputs } | undefined> {
  const { inputs: raw, problems } = await gather(host, args, context);
  const inputs: RawInputs = { ...raw, ...needs, onlyImages: args.ssh === undefined };
  const loaded = await loadSettings(inputs, host);
  const settings = validSettings(loaded, [...problems, ...more], context.complain);
  if (settings === undefined) return undefined;
  return { settings, inputs };
}

/** For what only root can do; `why` is a sentence. */
export function requireRoot({ root }: Pick<ProcessContext, 'root'>, why: string): void {
  if (root) return;
  throw new Failure({
    code: 'not-root',
    message: why,
    hint: 'Run the same command as root, or with sudo.',
  });
}

/** The request of a command that only prints, and has no other flags. */
export interface PrintRequest {
  readonly output: OutputMode;
}

/** Prints what a command has found: one JSON object, or lines. Those may quote a node, so they get no control characters. */
export function printResult(
  { output }: PrintRequest,
  { print }: Pick<ProcessContext, 'print'>,
  found: object,
  lines: readonly string[],
): void {
  print(
    output === 'json'
      ? `${JSON.stringify(found)}\n`
      : `${lines.map(line => clean(line.replace(/[\r\n]/g, ' '))).join('\n')}\n`,
  );
}
