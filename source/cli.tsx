import { runCommand } from './commands/index';
import { parseArguments } from './commands/parse';
import { interruptions, closeLostTerminal } from './run/interruptions';
import { complain, flush, print } from './run/output';
import { EXIT } from './engine/exit-codes';
import { failureIn, stackOf } from './engine/failure';
import { limitExit } from './hosts/exit';
import { LOGS, settleUmask, settledDirectory } from './hosts/paths';
import { nodeProgram, packageRoot, product } from './package-root';
import { failureLines, problemsText } from './renderers/texts';

/** An expected problem prints its message and hint. Anything else is a bug and prints its stack. */
function explain(error: unknown): string {
  const failure = failureIn(error);
  if (failure !== undefined) return `${failureLines(failure.report).join('\n')}\n`;
  const stack = stackOf(error);
  return [
    `This is a bug in ${product}. Please report it with the lines below`,
    `and the newest folder under ${LOGS}, if there is one. If you run it again, it continues where it stopped.`,
    stack,
    '',
  ].join('\n');
}

/** Exits once the output is written, even if something is still pending. */
function exit(code: number): void {
  // The reader of the output may never take the rest.
  for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => exitNow(EXIT.interrupted));
  flush(() => process.exit(code === 0 ? process.exitCode : code));
}

function exitNow(code: number): void {
  process.exit(code);
}

async function main(): Promise<number> {
  settleUmask();
  const workingDirectory = settledDirectory(complain);
  const terminal = process.stdin.isTTY && process.stdout.isTTY;
  const parsed = parseArguments(process.argv.slice(2), { terminal });
  // Other users can see arguments with `ps`, so a token must disappear from there as soon as possible.
  if (process.argv.some(word => /^\W+token/i.test(word.normalize('NFKC'))))
    process.title = 'kube-el7-install';
  switch (parsed.kind) {
    case 'help':
      print((await import('./commands/help')).helpText(undefined, parsed.words));
      return 0;
    case 'version':
      print(`${product}\n`);
      return 0;
    case 'problems':
      complain(
        `${problemsText(parsed.problems)}kube-el7-install --help lists all commands, COMMAND --help the flags of one.\n`,
      );
      return EXIT.invalid;
    case 'arguments': {
      const args = parsed.arguments.askSudoPassword
        ? await (
            await import('./run/sudo-password')
          ).withSudoPassword(parsed.arguments, process.stdin, complain)
        : parsed.arguments;
      if (args === undefined) return EXIT.interrupted;
      return runCommand(args, {
        environment: process.env,
        workingDirectory,
        packageRoot,
        product,
        root: process.getuid() === 0,
        program: [nodeProgram, ...process.execArgv, process.argv[1] ?? ''],
        ...interruptions(exitNow),
        exitNow,
        print,
        complain,
      });
    }
  }
}

process.on('exit', closeLostTerminal);
process.on('exit', code => limitExit(code === EXIT.interrupted));

main()
  .then(exit)
  .catch((error: unknown) => {
    complain(explain(error));
    exit(EXIT.failed);
  });
