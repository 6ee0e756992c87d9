import { runCommand } from '../../source/commands/index';
import { parseArguments } from '../../source/commands/parse';

/** Runs a command line in a directory, as a user who is not root. Returns its exit code, and all its output. */
export async function printedBy(directory: string, ...argv: readonly string[]) {
  const parsed = parseArguments(argv, { terminal: false });
  if (parsed.kind !== 'arguments') throw new Error(JSON.stringify(parsed));
  let printed = '';
  const never = new AbortController().signal;
  const print = (text: string): void => void (printed += text);
  const code = await runCommand(parsed.arguments, {
    ...{ program: [], environment: {}, workingDirectory: directory, packageRoot: directory, root: false },
    ...{ product: 'kube-el7-install 1.2.3', signal: never, now: never, hangUp: never },
    ...{ print, complain: print, exitNow: () => undefined },
  });
  return { code, printed };
}
