import { expect, it } from 'vitest';
import { lookedUpHost, settings } from '../../../inputs/load-settings';
import { copying } from './copying';

const login = (kind, user, file) =>
  `DOCKER_REGISTRY_${kind}USER=${user}\nDOCKER_REGISTRY_${kind}PASSWORD_FILE=${file}\n`;

it('a copy pushes with the login for that, not with that of the nodes', async () => {
  const { to, write, site, mirror, home } = await copying({ target: 'pusher:push-pw' });
  const puller = login('', 'puller', write('pull', 'pull-pw'));
  site(to.address, puller);
  expect(await mirror()).toMatchObject({
    code: 1,
    printed: expect.stringContaining('DOCKER_REGISTRY_PUSH_USER'),
  });
  site(to.address, puller + login('PUSH_', 'pusher', `${home}/push`));
  await expect(mirror()).rejects.toThrow(/push, in DOCKER_REGISTRY_PUSH_PASSWORD_FILE, does not exist/);
  write('push', 'push-pw');
  expect(await mirror()).toMatchObject({ code: 0 });
});

it('an installation neither needs nor uses the login that pushes', async () => {
  const text = `DOCKER_REGISTRY=r.example\n${login('PUSH_', 'pusher', '/push')}`;
  for (const host of [lookedUpHost(), lookedUpHost().put('/push', 'push-pw', 0o600)])
    expect((await settings({ text, host })).registry.login).toBeUndefined();
});
