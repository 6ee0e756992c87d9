import { runEngine } from '../daemon/main';
import type { Arguments } from '../installer';
import { openInstaller } from '../run/installation';
import { portsOf, type ProcessContext } from '../run/process-context';
import type { CommandTable } from './command';

/** The internal command with which the program starts itself: performs the run in a request file, which another process has confirmed. */
export function engine(args: Arguments, context: ProcessContext, table: CommandTable): Promise<number> {
  const { product, signal, complain } = context;
  return runEngine({
    file: args.words?.[0] ?? '',
    product,
    signal,
    complain,
    open: async ({ args: asked, environment, workingDirectory, run, seq }, stop) => {
      const ports = portsOf({ ...context, environment, workingDirectory }, stop);
      return openInstaller(asked, await table.recipe(asked.command), ports, { run, seq });
    },
    exit: context.exitNow,
  });
}
