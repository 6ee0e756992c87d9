import { createInterface } from 'node:readline';
import { Failure } from '../engine/failure';
import { LARGEST } from '../inputs/named-file';
import type { Arguments } from '../installer';

/**
 * Asks for the password of --ask-sudo-password, without showing it.
 * Without a terminal, it is the first line of the input. Undefined after Ctrl-C.
 */
export async function withSudoPassword(
  args: Arguments,
  input: NodeJS.ReadableStream & { readonly isTTY?: boolean },
  say: (text: string) => void,
): Promise<Arguments | undefined> {
  const terminal = input.isTTY === true;
  // Without an output, nothing is echoed.
  const lines = createInterface({ input, terminal, historySize: 0 });
  if (terminal) say(`sudo password of ${args.ssh?.user ?? ''} on the other hosts: `);
  const password = await new Promise<string | undefined>(resolve => {
    lines.once('line', resolve).once('close', () => resolve(''));
    // readline keeps a line of any length.
    let length = 0;
    input.on('data', (piece: Buffer) => {
      if ((length += piece.length) > LARGEST) resolve('');
    });
    lines.once('SIGINT', () => resolve(undefined));
  });
  lines.close();
  if (terminal) say('\n');
  if (password === undefined) return undefined;
  if (password !== '') return { ...args, ssh: { ...args.ssh, password: password.replace(/^\ufeff/, '') } };
  throw new Failure({
    code: 'ssh-sudo',
    message: 'No password for sudo was given. Nothing was changed.',
    hint: 'Run the same command again, and type it. Without a terminal, pass it as the first line of standard input, of at most 1 MiB.',
  });
}
