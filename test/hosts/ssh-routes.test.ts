import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { SshLogin } from '../../source/hosts/ssh-login';
import { routesTo } from '../../source/hosts/ssh-routes';
import { temporaryDirectory } from '../support/temporary-directory';

const worker = { hostname: 'worker1', address: '10.0.0.2' };

/** The routes with a stand-in for `ssh -G`, which prints these lines for the name, and those of every host for both. */
function routes(forName: string, { forAll = '', user = undefined } = {}) {
  const ssh = join(temporaryDirectory(), 'ssh');
  const text = `#!/bin/sh
for host; do :; done
[ "$host" != worker1 ] || printf '${forName}\\n'
printf '${forAll}\\nhostname %s\\nport 22\\nuser %s\\n' "$host" "$(id -un)"
`;
  writeFileSync(ssh, text, { mode: 0o755 });
  return routesTo(ssh, worker, user);
}

describe('the routes to a host', () => {
  it('lead to its address, with a host key that is known by the address or by the name', async () => {
    expect(await routes('')).toMatchObject([
      { destination: '10.0.0.2', user: 'root', options: [], isAlias: false },
      { destination: 'worker1', options: ['HostName=10.0.0.2', 'HostKeyAlias=worker1'], isAlias: true },
    ]);
  });

  it('begin with the name if it has settings of its own', async () => {
    expect(await routes('port 2222\\nuser admin\\nidentityfile ~/.ssh/site')).toMatchObject([
      {
        ...{ destination: 'worker1', user: 'admin', identities: ['~/.ssh/site'], isAlias: false },
        options: ['HostName=10.0.0.2', 'HostKeyAlias=[worker1]:2222'],
      },
      { destination: 'worker1', options: ['HostName=10.0.0.2', 'HostKeyAlias=worker1'], isAlias: true },
      { destination: '10.0.0.2', user: 'root' },
    ]);
  });

  it.each(['proxyjump bastion', 'proxycommand nc -x socks'])('know a proxy: %s', async setting => {
    expect(await routes(setting)).toMatchObject([{ isProxied: true }, { isProxied: false }]);
  });

  it("leave a HostName alone, and prefer the operator's user", async () => {
    const [first] = await routes('hostname 192.0.2.7\\nuser admin', { user: 'ops' });
    expect(first).toMatchObject({ destination: 'worker1', user: 'ops', options: [] });
  });

  it.each([
    ['stricthostkeychecking false', 'StrictHostKeyChecking no'],
    ['userknownhostsfile /dev/null', 'UserKnownHostsFile /dev/null'],
    ['stricthostkeychecking ask', undefined],
  ])('name a setting with which plain ssh verifies nothing: %s', async (forAll, unverifiedBy) => {
    expect(await routes('', { forAll })).toMatchObject([{ unverifiedBy }, { unverifiedBy }]);
  });
});

it.each([
  ['No ED25519 host key is known for [worker1]:2222', true],
  ['Host key for [worker1]:2222 has changed', false],
])('after %j, a login tries the key without the port: %s', async (refusal, isTried) => {
  const ssh = join(temporaryDirectory(), 'ssh');
  const text = `#!/bin/sh
[ "$1" != -G ] || { echo port 2222; exit; }
echo "$*" >>"$0.calls"; echo '${refusal}. Host key verification failed.' >&2; exit 255
`;
  writeFileSync(ssh, text, { mode: 0o755 });
  const login = new SshLogin(worker, ssh);
  await expect(login.open()).rejects.toMatchObject({ report: { code: 'ssh-host-key' } });
  await login.close();
  expect(readFileSync(`${ssh}.calls`, 'utf8').includes('HostKeyAlias=worker1 ')).toBe(isTried);
});
