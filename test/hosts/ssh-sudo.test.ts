import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { parseArguments } from '../../source/commands/parse';
import { withSudoPassword } from '../../source/run/sudo-password';
import { Secret } from '../../source/engine/secret';
import { SshConnection } from '../../source/hosts/ssh-connection';
import type { Arguments } from '../../source/installer';
import { FakeSsh } from './fake-ssh';

const PASSWORD = ` a \\ "$b" `;
const RUNS = 'until [ "$1" = -- ]; do shift; done; shift; exec "$@"';
/** Like sudo, it tries each input line as the password. */
const ASKS = `while :; do
  IFS= read -r line || exit 1
  [ "$line" != '${PASSWORD}' ] || break
  echo 'Sorry, try again.' | tee -a "$0.failed" >&2
done
${RUNS}`;

function site(sudo: string, typed: string) {
  const ssh = new FakeSsh();
  ssh.provide('sudo', sudo);
  onTestFinished(() => ssh.remove());
  const target = { hostname: 'm2', address: '10.0.0.2', user: 'admin', password: new Secret(typed) };
  const connect = () => {
    const connection = new SshConnection(target, ssh.program);
    onTestFinished(() => connection.close());
    return (input: string | Secret) =>
      connection.run({ file: 'cat', args: [], input }, { timeoutMs: 30_000 });
  };
  return { ssh, connect };
}

it.each([
  ['asks for the password', ASKS],
  ['needs none on this host', RUNS],
])('a command gets only its own input if sudo %s', async (_, sudo) => {
  const { ssh, connect } = site(sudo, PASSWORD);
  const cat = connect();
  expect((await cat('\none\n\ntwo')).stdout).toBe('\none\n\ntwo');
  expect((await cat(new Secret('key'))).stdout).toBe('key');
  const lines = ssh.calls.map(call => Buffer.from(call.at(-1)?.split("' sh ")[1] ?? '', 'base64').toString());
  expect(lines.at(-1)).toContain("'sudo'");
  expect([...lines, ...ssh.calls.flat()].join()).not.toContain(PASSWORD);
});

it('a wrong password is tried once, so that the account is not locked', async () => {
  const { ssh, connect } = site(ASKS, 'wrong');
  const cat = connect();
  const report = { code: 'ssh-sudo', message: 'sudo on m2 does not accept the password of admin.' };
  const refused = (result: Promise<unknown>) => expect(result).rejects.toMatchObject({ report });
  await Promise.all([cat('a\nb'), cat('c')].map(refused));
  await refused(cat('d'));
  await refused(connect()('e'));
  expect(readFileSync(join(ssh.directory, 'bin/sudo.failed'), 'utf8')).toBe('Sorry, try again.\n');
});

it('requiretty in sudoers is not mistaken for a wrong password', async () => {
  const { connect } = site("echo 'sudo: sorry, you must have a tty to run sudo' >&2; exit 1", PASSWORD);
  await expect(connect()('')).rejects.toMatchObject({
    report: { hint: expect.stringContaining('Defaults:admin !requiretty') as string },
  });
});

async function asked(keys: string, isTTY: boolean) {
  const input = Object.assign(new PassThrough(), { isTTY });
  input.end(keys);
  let shown = '';
  const given = await withSudoPassword(
    { ssh: { user: 'admin' } } as Arguments,
    input,
    text => (shown += text),
  );
  return [given?.ssh?.password, shown];
}

it('the password is typed without being shown, or comes from a pipe', async () => {
  const prompt = 'sudo password of admin on the other hosts: \n';
  expect(await asked('a bx\x7f\r', true)).toEqual(['a b', prompt]);
  expect(await asked('a\x03', true)).toEqual([undefined, prompt]);
  expect(await asked('a b\r\nmore\n', false)).toEqual(['a b', '']);
  await expect(asked('', false)).rejects.toThrow('No password');
});

it.each([
  ['', 'problems'],
  ['--ssh', 'problems'],
  ['--ssh --ssh-user admin', 'arguments'],
])('--ask-sudo-password with "%s" gives %s', (flags, kind) => {
  const words = `upgrade --ask-sudo-password ${flags}`.trim().split(' ');
  expect(parseArguments(words, { terminal: true }).kind).toBe(kind);
});
