import { expect, it } from 'vitest';
import { runCommand } from '../../source/commands/index';
import { parseArguments } from '../../source/commands/parse';
import { temporaryDirectory } from '../support/temporary-directory';

const never = new AbortController().signal;

it.each([
  'replay none',
  'images load none',
  'rpms build none repository',
  'bundle inspect none',
  'bundle verify none',
  'bundle verify . --key none',
  'bundle unpack none --plan',
  'bundle create site.tar --sign none',
  'bundle create site.tar --binaries none',
  'plan --bundle none',
])(
  'a file that does not exist is invalid input: %s',
  async line => {
    const parsed = parseArguments(line.split(' '), { terminal: false });
    if (parsed.kind !== 'arguments') throw new Error(JSON.stringify(parsed));
    const said: string[] = [];
    const code = await runCommand(parsed.arguments, {
      ...{ program: [], environment: {}, workingDirectory: temporaryDirectory(), packageRoot: '/' },
      ...{ product: 'test', root: false, signal: never, now: never, hangUp: never, exitNow: () => undefined },
      print: () => undefined,
      complain: text => void said.push(text),
    });
    expect([code, said.join('')]).toEqual([3, expect.stringContaining('none" does not exist')]);
  },
  60_000,
);
