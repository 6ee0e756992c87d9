import type { Arguments } from '../installer';
import { ownCommand, packageRoot } from '../package-root';
import type { ProcessContext } from '../run/process-context';

/** Their output is a file, a recording or a log, not advice for this host. */
const WITHOUT_ADVICE: readonly string[] = ['variables', 'replay', 'engine'];
/** The program's name before a command, but not at the end of a path. */
const NAMED = /(?<![\w/-])kube-el7-install [a-z]/;

/**
 * Runs a command. If its messages name a command of this program, and the program runs from npm's cache,
 * a last line says how to start it: the operator's shell does not know that name.
 */
export async function withPathNote(
  { command, output }: Arguments,
  context: ProcessContext,
  run: (context: ProcessContext) => Promise<number>,
  root = packageRoot,
): Promise<number> {
  if (!root.includes('/node_modules/') || WITHOUT_ADVICE.includes(command)) return run(context);
  const seen = { named: output === 'screens' };
  const watched =
    (write: (text: string) => void) =>
    (text: string): void => {
      seen.named ||= output !== 'json' && NAMED.test(text);
      write(text);
    };
  const code = await run({ ...context, print: watched(context.print), complain: watched(context.complain) });
  const own = ownCommand(root, context.environment['PATH']);
  if (seen.named && own !== 'kube-el7-install')
    context.complain(`kube-el7-install is not in PATH on this host. In its place, type: ${own}\n`);
  return code;
}
