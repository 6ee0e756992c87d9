import { EventEmitter } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { verifySignatures } from '../../../../source/commands/supplies/bundle/package-signatures';
import { untilIdle } from '../../../../source/commands/supplies/bundle/serve';
import { askYum } from '../../../../source/packages/transaction';
import { BUNDLE, REPOSITORY_FILE } from '../../../../source/hosts/paths';
import { FakeHost } from '../../../support/fake-host';

// With real timers: fake ones let a cleared timer be refreshed, which Node does not.
it("the bundle's registry stops when it is idle, and not during a request", async () => {
  const [server, response, ended] = [new EventEmitter(), new EventEmitter(), vi.fn()];
  void untilIdle(server, new AbortController().signal, 1).then(ended);
  server.emit('request', {}, response);
  await delay(20);
  expect(ended).not.toHaveBeenCalled();
  response.emit('close');
  await delay(20);
  expect(ended).toHaveBeenCalled();
});

const NO_KEY = 'RSA sha1 ((MD5) PGP) md5 NOT OK (MISSING KEYS: (MD5) PGP#f4a80eb5) ';

function verify(withOwnKeys: string, withImported: string, gpgcheck = '1') {
  const host = new FakeHost()
    .answer('rpm --checksig /p/a.rpm', `/p/a.rpm: ${withOwnKeys}\n`)
    .answer(/^rpm -q --provides/, 'system-release(releasever) = 7\n')
    .answer('rpm --root /r/keys-base --import file:///KEY-7')
    .answer('rpm --root /r/keys-base --checksig /p/a.rpm', `/p/a.rpm: ${withImported}\n`);
  const options = new Map(Object.entries({ gpgcheck, gpgkey: 'file:///KEY-$releasever' }));
  return verifySignatures(
    host,
    new Map([['base', options]]),
    [{ path: '/p/a.rpm', repository: 'base' }],
    '/r',
  );
}

it('a package is accepted if a host or repository key signed it, or if gpgcheck=0', async () => {
  await expect(verify('rsa sha1 (md5) pgp md5 OK', NO_KEY)).resolves.toBeUndefined();
  await expect(verify('rsa sha1 md5 OK', NO_KEY)).resolves.toBeUndefined();
  await expect(verify(NO_KEY, 'digests signatures OK')).resolves.toBeUndefined();
  await expect(verify(NO_KEY, NO_KEY, '0')).resolves.toBeUndefined();
});

it.each([NO_KEY, 'sha1 md5 OK', 'digests OK', 'digests SIGNATURES NOT OK', 'rsa sha1 (md5) pgp MD5 NOT OK'])(
  'a package is refused if rpm --checksig prints: %s',
  async verdict => {
    await expect(verify(verdict, verdict)).rejects.toThrow('keys signed a.rpm');
  },
);

it("yum disables other repositories only if the bundle is the site's repository", async () => {
  for (const [url, only] of [
    [`file://${BUNDLE}/rpms`, true],
    ['http://mirror.example/el7', false],
  ] as const) {
    const target = new FakeHost({ [REPOSITORY_FILE]: `baseurl=${url}\n` }).answer(/^yum /);
    await askYum(target, ['list', 'kubelet'], undefined);
    const asked = target.calls.find(({ kind }) => kind === 'query')?.what;
    expect(asked?.includes('--disablerepo=* --enablerepo=kube-el7-install list')).toBe(only);
  }
});
