import { execFileSync } from 'node:child_process';
import { chmodSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { gather } from '../../source/run/raw-inputs';
import { LocalHost } from '../../source/hosts/local';
import { readNamed } from '../../source/inputs/named-file';
import { sshAccess } from '../../source/inputs/ssh';
import { FakeHost } from '../support/fake-host';
import { printedBy } from '../support/printed';
import { temporaryDirectory } from '../support/temporary-directory';

it('a link named variables that leads nowhere is not replaced by the defaults', async () => {
  const directory = temporaryDirectory();
  symlinkSync('not-mounted/variables', join(directory, 'variables'));
  const { code, printed } = await printedBy(directory, 'images', 'list', '--docker-registry', 'r.example');
  expect(printed).toContain(`"${directory}/variables" is a link to a file that does not exist`);
  expect(code).toBe(3);
});

it('a directory and a device in the place of registry files are refused without being read', async () => {
  const directory = temporaryDirectory();
  writeFileSync(
    join(directory, 'variables'),
    `DOCKER_REGISTRY_CA=${directory}\nDOCKER_REGISTRY_USER=a\nDOCKER_REGISTRY_PASSWORD_FILE=/dev/null\n`,
  );
  const { printed } = await printedBy(directory, 'images', 'list', '--docker-registry', 'r.example');
  expect(printed).toContain(`DOCKER_REGISTRY_CA "${directory}" is a directory`);
  expect(printed).toContain(`"/dev/null" is not a regular file`);
});

it('a directory in the place of an ssh key is refused as such', async () => {
  const found = { problems: [], shown: [] };
  await sshAccess(found, new LocalHost(), { keyFile: { argument: '.ssh', path: temporaryDirectory() } });
  expect(found.problems).toMatchObject([{ field: '--ssh-key', wrong: 'is a directory' }]);
});

it('a link to a token file has the mode of that file', async () => {
  const directory = temporaryDirectory();
  writeFileSync(join(directory, 'token'), 'abcdef.0123456789abcdef\n');
  symlinkSync('token', join(directory, 'link'));
  const problemsWith = async (mode: number) => {
    chmodSync(join(directory, 'token'), mode);
    const args = { command: 'plan', yes: false, output: 'plain', external: false, answers: {} } as const;
    const around = { environment: {}, workingDirectory: directory, packageRoot: directory };
    return (await gather(new LocalHost(), { ...args, tokenFile: 'link' }, around)).problems;
  };
  expect(await problemsWith(0o644)).toMatchObject([{ wrong: 'can be read by every user (mode 0644)' }]);
  expect(await problemsWith(0o600)).toEqual([]);
});

it('a link to a named pipe is refused without being read', async () => {
  const directory = temporaryDirectory();
  execFileSync('mkfifo', [join(directory, 'pipe')]);
  symlinkSync('pipe', join(directory, 'link'));
  const host = Object.assign(new LocalHost(), { read: () => Promise.reject(new Error('it would block')) });
  expect(await readNamed(host, join(directory, 'link'))).toEqual({ wrong: 'is not a regular file' });
});

it('standard input is read, although it is a link to a pipe', async () => {
  const host = Object.assign(new FakeHost().answer(/^readlink /, '/dev/null\n'), {
    stat: (path: string) =>
      Promise.resolve({ kind: path === '/dev/stdin' ? 'link' : 'other', mode: 0o777, size: 0 } as const),
    read: () => Promise.resolve(Buffer.from('TILLER=no')),
  });
  expect(await readNamed(host, '/dev/stdin')).toMatchObject({ text: 'TILLER=no' });
});
