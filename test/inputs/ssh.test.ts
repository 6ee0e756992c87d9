import { existsSync, readFileSync, statSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { SshConnection } from '../../source/hosts/ssh-connection';
import { FakeSsh } from '../hosts/fake-ssh';
import { lookedUpHost, problems, settings } from './load-settings';

describe('ssh', () => {
  const key = '-----BEGIN OPENSSH PRIVATE KEY-----\nx\n-----END OPENSSH PRIVATE KEY-----\n';
  const withKey = (content: string, mode: number) =>
    lookedUpHost({ '/root/key': { content, mode }, '/root/key.pub': 'ssh-ed25519 AAAA root\n' });
  const keyFile = { argument: 'key', path: '/root/key' };

  it('leaves the user and the key to the configuration of ssh, unless they are given', async () => {
    expect((await settings({ ssh: {} })).ssh).toEqual({});
    const made = await settings({ ssh: { user: 'admin', keyFile }, host: withKey(key, 0o600) });
    expect(made.ssh).toEqual({ user: 'admin', keyFile: '/root/key' });
    expect(made.values).toContainEqual({
      name: '--ssh',
      value: 'as admin, with the key /root/key',
      source: 'flag --ssh',
    });
  });

  it.each([
    [{ user: '-oProxyCommand=x' }, '--ssh-user', /not a user name/],
    [{ user: 'a b' }, '--ssh-user', /not a user name/],
    [{ keyFile: { argument: 'none', path: '/root/none' } }, '--ssh-key', /does not exist on master1/],
    [{ keyFile: { argument: 'key.pub', path: '/root/key.pub' } }, '--ssh-key', /not a private key/],
  ])('refuses %j', async (ssh, field, wrong) => {
    const found = await problems({ ssh, host: withKey(key, 0o600) });
    expect(found.map(problem => problem.field)).toEqual([field]);
    expect(found[0]?.wrong).toMatch(wrong);
  });

  it.each([
    [key.slice(0, 40), /not a private key/],
    ['PuTTY-User-Key-File-2: ssh-rsa\r\nEncryption: none\r\n', /PuTTY/],
    [key.replace(/OPENSSH/g, 'RSA').trimEnd(), undefined],
  ])('refuses a key only if ssh cannot read its format: %j', async (content, wrong) => {
    const [found] = await problems({ ssh: { keyFile }, host: withKey(content, 0o600) });
    if (wrong === undefined) expect(found).toBeUndefined();
    else expect(found?.wrong).toMatch(wrong);
  });

  it.each([
    ['Windows line ends', Buffer.from(key.replace(/\n/g, '\r\n'))],
    ['no final line feed', Buffer.from(key.trimEnd())],
    ['UTF-16', Buffer.from(`\ufeff${key}`, 'utf16le')],
  ])('gives ssh a private copy of a key with %s, until the connection is closed', async (_, content) => {
    const host = lookedUpHost().put('/root/key', content, 0o600);
    const { ssh } = await settings({ ssh: { keyFile }, host });
    const fake = new FakeSsh();
    const connection = new SshConnection(
      { hostname: 'master2', address: '127.0.0.1', user: 'root', ...ssh },
      fake.program,
    );
    await connection.run({ file: 'true', args: [] }, { timeoutMs: 30_000 });
    const [words = []] = fake.calls;
    const copy = words[words.indexOf('-i') + 1] ?? '';
    expect([readFileSync(copy, 'utf8'), statSync(copy).mode & 0o777]).toEqual([key, 0o600]);
    await connection.close();
    fake.remove();
    expect(existsSync(copy)).toBe(false);
  });

  it('refuses a key that others may read, since ssh does', async () => {
    const found = await problems({ ssh: { keyFile }, host: withKey(key, 0o640) });
    expect(found).toMatchObject([{ field: '--ssh-key', value: 'key' }]);
    expect(found[0]?.wrong).toContain('mode 0640');
  });
});
