import { expect, it } from 'vitest';
import { COMMANDS, runCommand } from '../../source/commands/index';
import type { ProcessContext } from '../../source/run/process-context';
import { openingOf, withKeyPath } from '../../source/commands/start';
import { given } from '../run/ports';

it.each([
  ['.ssh/deploy', '/root/.ssh/deploy'],
  ['/etc/key', '/etc/key'],
])('the engine gets the key %s as %s', (keyFile, path) => {
  expect(withKeyPath({ ...given, ssh: { user: 'admin', keyFile } }, '/root').ssh).toEqual({
    user: 'admin',
    keyFile: path,
  });
});

it('with --yes, a closed terminal does not end the command between the bundle and the run', async () => {
  const hungUp: boolean[] = [];
  const run = (_: unknown, { hangUp }: ProcessContext) => Promise.resolve(hungUp.push(hangUp.aborted) && 0);
  const commands = { install: { ...COMMANDS.install, run }, 'bundle unpack': { ...COMMANDS.install, run } };
  const context = { hangUp: AbortSignal.abort() } as ProcessContext;
  await runCommand({ ...given, bundle: 'a.tar' }, context, commands);
  await runCommand(given, context, commands);
  expect(hungUp).toEqual([false, false, true]);
});

it('readd-member opens the members, but with --give-up-restore the plan that aborts the restore', async () => {
  const opening = (flags: object) =>
    openingOf({ args: { ...given, command: 'readd-member', ...flags }, commands: COMMANDS });
  expect(await opening({})).toEqual({ kind: 'recovery' });
  expect(await opening({ giveUpRestore: true })).toEqual({ kind: 'plan', command: 'readd-member' });
});
