import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { LocalHost } from '../../source/hosts/local';
import { sshAccess } from '../../source/inputs/ssh';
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
