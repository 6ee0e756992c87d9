import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { difference, type Desired } from '../../source/changes/desired';
import type { CertificateSpec } from '../../source/engine/change';
import { Secret } from '../../source/engine/secret';
import { LocalHost } from '../../source/hosts/local';
import { makeCertificate, type MadeCertificate } from '../../source/pki/make';
import { caSpec as ca } from '../support/ca-spec';
import { FakeHost } from '../support/fake-host';
import { temporaryDirectory } from '../support/temporary-directory';

const client: CertificateSpec = {
  ...ca,
  certPath: '/pki/client.crt',
  keyPath: '/pki/client.key',
  commonName: 'client',
  usage: 'client',
  issuer: { certPath: ca.certPath, keyPath: ca.keyPath },
  minutes: 365 * 1440,
};

let madeCa: MadeCertificate;
let madeClient: MadeCertificate;

beforeAll(async () => {
  madeCa = await makeCertificate(ca);
  madeClient = await makeCertificate(client, { issuer: madeCa });
});

function pkiHost(): FakeHost {
  return new FakeHost({
    '/pki/ca.crt': madeCa.cert,
    '/pki/ca.key': { content: madeCa.key.reveal(), mode: 0o600 },
    '/pki/client.crt': madeClient.cert,
    '/pki/client.key': { content: madeClient.key.reveal(), mode: 0o600 },
  });
}

describe('files', () => {
  const file: Desired = { kind: 'write', path: '/etc/a', content: 'text\n', mode: 0o644 };

  it('are written if they are absent or differ in content or mode, and not otherwise', async () => {
    const write = [{ kind: 'write', path: '/etc/a', content: 'text\n', mode: 0o644 }];
    expect(await difference(new FakeHost(), [file])).toEqual(write);
    expect(await difference(new FakeHost({ '/etc/a': 'other\n' }), [file])).toEqual(write);
    expect(await difference(new FakeHost({ '/etc/a': { content: 'text\n', mode: 0o600 } }), [file])).toEqual(
      write,
    );
    expect(await difference(new FakeHost({ '/etc/a': 'text\n' }), [file])).toEqual([]);
  });

  it('with a secret are compared without revealing it', async () => {
    const desired: Desired[] = [{ kind: 'write', path: '/s', content: new Secret('canary-1'), mode: 0o600 }];
    const host = new FakeHost({ '/s': { content: 'canary-1', mode: 0o600 } });
    expect(await difference(host, desired)).toEqual([]);
    const changed = await difference(new FakeHost({ '/s': 'canary-1' }), desired);
    expect(JSON.stringify(changed)).toContain('[secret]');
  });

  it('composed from other files are rewritten if one of those changes', async () => {
    const composed: Desired = {
      kind: 'write',
      path: '/kubeconfig',
      content: {
        template: 'cert: {{cert}}\n',
        files: { cert: { path: client.certPath, encoding: 'base64', secret: false } },
      },
      mode: 0o600,
    };
    const desired: Desired[] = [{ kind: 'certificate', certificate: client }, composed];
    const host = pkiHost().put(
      '/kubeconfig',
      `cert: ${Buffer.from(madeClient.cert).toString('base64')}\n`,
      0o600,
    );
    expect(await difference(host, desired)).toEqual([]);
    host.drop(client.keyPath);
    expect((await difference(host, desired)).map(change => change.kind)).toEqual(['certificate', 'write']);
    expect((await difference(new FakeHost(), [composed])).map(change => change.kind)).toEqual(['write']);
  });

  it('composed from a template throw if a placeholder has no file', async () => {
    const content = {
      template: '{{a}}{{b}}',
      files: { a: { path: '/a', encoding: 'text', secret: false } },
    } as const;
    const host = new FakeHost({ '/a': 'x', '/c': 'x' });
    await expect(difference(host, [{ kind: 'write', path: '/c', content, mode: 0o644 }])).rejects.toThrow(
      '{{b}}',
    );
  });
});

describe('directories, links and removals', () => {
  it('are planned only if the host differs', async () => {
    const desired: Desired[] = [
      { kind: 'directory', path: '/d', mode: 0o700 },
      { kind: 'link', path: '/l', target: '/d' },
      { kind: 'remove', path: '/gone' },
    ];
    const host = new FakeHost({ '/gone': '' });
    expect((await difference(host, desired)).map(change => change.kind)).toEqual([
      'directory',
      'link',
      'remove',
    ]);
    await host.makeDirectory('/d', 0o700);
    await host.link('/l', '/d');
    await host.remove('/gone');
    expect(await difference(host, desired)).toEqual([]);
    await host.link('/l', '/elsewhere');
    expect((await difference(host, desired)).map(change => change.kind)).toEqual(['link']);
  });
});

describe('a directory that is a link to another disk', () => {
  it('is compared by the mode of its target', async () => {
    const root = temporaryDirectory();
    await mkdir(join(root, 'disk'), { mode: 0o700 });
    await symlink(join(root, 'disk'), join(root, 'etcd'));
    const of = async (mode: number) => {
      const desired: Desired[] = [{ kind: 'directory', path: join(root, 'etcd'), mode }];
      return (await difference(new LocalHost(), desired)).map(({ kind }) => kind);
    };
    expect([await of(0o700), await of(0o755)]).toEqual([[], ['directory']]);
  });
});

describe('certificates', () => {
  const desired: Desired[] = [
    { kind: 'certificate', certificate: ca },
    { kind: 'certificate', certificate: client },
  ];

  it('are created in order if they are absent, and are unchanged afterwards', async () => {
    expect(await difference(new FakeHost(), desired)).toEqual([
      { kind: 'certificate', certificate: ca },
      { kind: 'certificate', certificate: client },
    ]);
    expect(await difference(pkiHost(), desired)).toEqual([]);
  });

  it('get mode 0600 for a key that others can read', async () => {
    const host = pkiHost().put(client.keyPath, madeClient.key.reveal(), 0o644);
    expect(await difference(host, desired)).toMatchObject([
      { kind: 'run', command: { file: 'chmod', args: ['600', client.keyPath] } },
    ]);
  });

  it('are reissued if their CA is recreated', async () => {
    const host = pkiHost().drop(ca.certPath).drop(ca.keyPath);
    expect((await difference(host, desired)).map(change => change.kind)).toEqual([
      'certificate',
      'certificate',
    ]);
  });

  it('never replace a CA whose key is missing or does not match', async () => {
    await expect(difference(pkiHost().drop(ca.keyPath), desired)).rejects.toMatchObject({
      report: { code: 'ca-unusable' },
    });
    const foreign = pkiHost().put(ca.keyPath, madeClient.key.reveal(), 0o600);
    await expect(difference(foreign, desired)).rejects.toThrow('not replaced');
  });
});
