import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync, existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parseArguments } from '../../../source/commands/parse';
import { supportBundle } from '../../../source/commands/support-bundle';
import { tarball } from '../../../source/commands/support-bundle/collect';
import { secretsIn } from '../../../source/commands/support-bundle/secrets';
import { FakeHost } from '../../support/fake-host';
import { leakingHost, makeCanaries, pieces } from './canaries';
import { supportBundleRequest } from '../../../source/commands/requests';

let directory = '';

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'bundle-'));
});

afterAll(() => {
  rmSync(directory, { recursive: true });
});

/** Makes a bundle of a host, without settings. */
async function bundle(host: FakeHost, file: string, signal = new AbortController().signal) {
  const parsed = parseArguments(['support-bundle', file], { terminal: false });
  if (parsed.kind !== 'arguments') throw new Error(JSON.stringify(parsed));
  const result = { code: 0, printed: '', complained: '' };
  result.code = await supportBundle(supportBundleRequest(parsed.arguments), {
    host,
    workingDirectory: directory,
    environment: { HOME: '/root' },
    product: 'kube-el7-install 0.1.0',
    root: true,
    signal,
    print: text => (result.printed += text),
    complain: text => (result.complained += text),
    openInstaller: () => Promise.reject(new Error('no settings here')),
  });
  return result;
}

/** What the system's own tar finds in a bundle. */
function unpacked(file: string): {
  readonly names: readonly string[];
  readonly text: (name: string) => string;
} {
  const path = join(directory, file);
  const names = execFileSync('tar', ['tzf', path], { encoding: 'utf8' }).trim().split('\n');
  return {
    names,
    text: name =>
      execFileSync('tar', ['xOzf', path, '--wildcards', `*/${name}`], {
        encoding: 'utf8',
        maxBuffer: 1 << 28,
      }),
  };
}

describe('a bundle of a host on which everything leaks', () => {
  const canaries = makeCanaries();

  it('contains no secret in any encoding, and only its owner can read it', async () => {
    const host = leakingHost(canaries);
    expect(await bundle(host, 'leak.tar.gz')).toMatchObject({ code: 0, complained: '' });
    const path = join(directory, 'leak.tar.gz');
    expect(statSync(path).mode & 0o777).toBe(0o600);
    const everything = gunzipSync(readFileSync(path)).toString('latin1');
    expect(everything.length).toBeGreaterThan(100_000);
    const bare = everything.replace(/%[0-9a-fA-F]{2}|\\+[nrt]|[^A-Za-z0-9]/g, '');
    for (const piece of pieces(canaries)) {
      const letters = piece.replace(/[^A-Za-z0-9]/g, '');
      if (letters.length < 8) continue;
      expect(everything.includes(piece), piece).toBe(false);
      expect(bare.includes(letters), piece).toBe(false);
    }
    expect(host.changes).toEqual([]);
  });

  it('redacts secrets from a file that only a systemd drop-in refers to', async () => {
    const host = new FakeHost({
      '/etc/systemd/system/docker.service.d/proxy.conf': '[Service]\nEnvironmentFile=-/srv/proxy.env\n',
      '/srv/proxy.env': 'PROXY_PASS=hunter-zwei\nEnvironmentFile=/srv/proxy.env\n',
    }).answer(() => true, 'it said hunter-zwei');
    await bundle(host, 'named.tar.gz');
    expect(unpacked('named.tar.gz').text('host/uptime')).toBe('it said [secret]');
  });

  it.each([
    ['Latin-1', Buffer.from('Passwort für root', 'latin1')],
    ['GBK', Buffer.from('c3dcc2eb', 'hex')],
    ['KOI8-R', Buffer.from('d0c1d2cfccd8', 'hex')],
  ])('hides a password that is announced in %s, and keeps the other lines and JSON', async (name, word) => {
    const line = `login ${word.toString()}: "zebra-42"`;
    const output = ['before', line, JSON.stringify({ line, seq: 7 }), 'after'].join('\n');
    await bundle(
      new FakeHost().answer(() => true, output),
      `${name}.tar.gz`,
    );
    const text = unpacked(`${name}.tar.gz`).text('host/uptime');
    expect(text).not.toContain('zebra');
    const [before, hidden, json = '', after] = text.split('\n');
    expect([before, after]).toEqual(['before', 'after']);
    expect(hidden).toMatch(/^login /);
    expect(JSON.parse(json)).toEqual({ line: hidden, seq: 7 });
  });

  it('has manifests, journals, logs, containers and etcd, and no file that is a secret', async () => {
    await bundle(leakingHost(canaries), 'names.tar.gz');
    const { names, text } = unpacked('names.tar.gz');
    const short = names.map(name => name.slice(name.indexOf('/') + 1));
    for (const name of [
      'manifests/kube-apiserver.yaml',
      'manifests/.etcd-init.yaml',
      'journals/journal.jsonl',
      'journals/journal-20261123T052400Z-1a2b.jsonl',
      'logs/20261123T052400Z-1a2b.log',
      'containers/etcd-master1_etcd_0.log',
      'etcd/10.0.0.1-members',
      'etcd/10.0.0.1-alarms',
      'keepalived/keepalived.conf',
      'snapshots/a.json',
      'certificates/ca.crt.txt',
      'cluster/events',
      'units/kubelet.journal',
    ]) {
      expect(short).toContain(name);
    }
    expect(short.filter(name => /\.key|token|join-worker|password|admin\.conf|POD|\.db$/.test(name))).toEqual(
      [],
    );
    const index = text('README.txt');
    expect(index).toContain('plan: no settings here');
    expect(index).toMatch(/replaces the \d\d+ secrets/);
    expect(text('manifests/.etcd-init.yaml')).toContain("hidden: 'yes'\nodd: '[hidden]'");
  });
});

describe('a bundle of a host with nothing on it', () => {
  it('is still created, and explains why each part is missing', async () => {
    const host = new FakeHost({}, 'bare host/1').answer(() => true, { code: 127 });
    expect((await bundle(host, 'bare.tar.gz')).code).toBe(0);
    const { names, text } = unpacked('bare.tar.gz');
    expect(names).toEqual([
      'kube-el7-install-support-bare-host-1/README.txt',
      'kube-el7-install-support-bare-host-1/versions/product',
    ]);
    const index = text('README.txt');
    expect(index).toContain('units/kubelet.journal: there is no journalctl');
    expect(index).toContain('etcd: there is no etcd on this host');
  });

  it('is still created if every host call throws', async () => {
    const host = new FakeHost();
    for (const way of ['read', 'stat', 'list', 'query', 'request'] as const) {
      Object.assign(host, { [way]: () => Promise.reject(new Error('EACCES: permission denied')) });
    }
    expect((await bundle(host, 'denied.tar.gz')).code).toBe(0);
    const index = unpacked('denied.tar.gz').text('README.txt');
    expect(index).toContain('host/disks: EACCES: permission denied');
    expect(index).toContain('These files could not be searched for secrets');
  });
});

describe('the bundle file', () => {
  it('never overwrites a file, and needs an existing directory', async () => {
    writeFileSync(join(directory, 'there'), 'mine');
    const { code, complained } = await bundle(new FakeHost(), 'there');
    expect(code).toBe(3);
    expect(complained).toContain('already exists');
    expect(readFileSync(join(directory, 'there'), 'utf8')).toBe('mine');
    expect((await bundle(new FakeHost(), 'no/folder')).complained).toContain(
      'is in a directory that does not exist',
    );
    expect(existsSync(join(directory, 'no'))).toBe(false);
  });

  it('lists the parts that an interruption skipped', async () => {
    const host = new FakeHost().answer(() => true, 'x');
    const { code } = await bundle(host, 'interrupted.tar.gz', AbortSignal.abort());
    expect(code).toBe(130);
    expect(unpacked('interrupted.tar.gz').text('README.txt')).toContain('host/disks: interrupted');
  });
});

it('tar can read the written archive, including long names', async () => {
  const long = `folder/${'a'.repeat(120)}/${'b'.repeat(90)}`;
  const entries = [
    { name: 'one', content: Buffer.from('1\n') },
    { name: long, content: Buffer.alloc(1500, 'x') },
    { name: 'empty', content: Buffer.alloc(0) },
  ];
  writeFileSync(join(directory, 'made.tar.gz'), await tarball(entries, 1_700_000_000));
  const listed = execFileSync('tar', ['tvzf', join(directory, 'made.tar.gz')], { encoding: 'utf8' });
  expect(listed.split('\n').map(line => line.split(/\s+/).slice(0, 3).join(' '))).toEqual([
    '-rw------- 0/0 2',
    '-rw------- 0/0 1500',
    '-rw------- 0/0 0',
    '',
  ]);
  expect(listed).toContain(long);
});

it('secrets are found in files by file name and by content', () => {
  const values = (path: string, text: string) => secretsIn(path, text).map(secret => secret.reveal());
  expect(values('/x/a.conf', 'token: "s3cret-one"\npassword=two-2\n')).toEqual(['s3cret-one', 'two-2']);
  expect(values('/x/bootstrap-token', 'whatever\n')).toEqual(['whatever']);
  expect(values('/etc/chrony.keys', '# For more information\n1 hunter-one\n')).toEqual(['hunter-one']);
  const logins = 'a * "hunter 2" 10.0.0.5\nb * hunter3\nc * hunter4 10.0.0.5\n"d-1" * "hunter5" *\n';
  expect(values('/etc/ppp/chap-secrets', logins)).toEqual(['hunter 2', 'hunter3', 'hunter4', 'hunter5']);
  expect(values('/etc/ppp/chap-secrets', 'a * hun/t:er 10.0.0.5 10.0.0.6\n#b * c *\n')).toEqual(['hun/t:er']);
  const shares = '# a b c\nhttps://dav/x bob hunter\n"/mnt/my d" "bob" "hun ter"\n';
  expect(values('/etc/davfs2/secrets', shares)).toEqual(['hunter', 'hun ter']);
  expect(values('/etc/pam_radius.conf', '# a b\n10.0.0.1:1812 hunter 3\n')).toEqual(['hunter']);
  expect(values('/etc/frr/frr.conf', 'password hunter\nenable password 8 zwei\n')).toEqual([
    'hunter',
    'zwei',
  ]);
  const mail = '# a b:c\n[mail.example]:587 bob@mail.example:hun/t:er 2\nmail2\tbob:hunter3\n';
  expect(values('/etc/postfix/sasl_passwd', mail)).toEqual(['hun/t:er 2', 'hunter3']);
  const databases = '#a:1:b:c:d\ndb:5432:*:bob:hun/ter 2\n*:*:*:d\\:e:hun\\:ter\n';
  expect(values('/root/.pgpass', databases)).toEqual(['hun/ter 2', 'hun\\:ter', 'hun:ter']);
  expect(values('/x/pod.yaml', 'kind: Secret\nmetadata:\n  secret:\n    secretName: certs\n')).toEqual([]);
  expect(values('/x/api.yaml', '- --client-cert-auth=true\n- --authorization-mode=Node,RBAC\n')).toEqual([]);
});

it('names the file if its file system is full, and removes it', async () => {
  const handle = await open(join(directory, 'any'), 'w');
  await handle.close();
  const full = vi
    .spyOn(Object.getPrototypeOf(handle), 'writeFile')
    .mockRejectedValue(Object.assign(new Error('write'), { code: 'ENOSPC' }));
  onTestFinished(() => full.mockRestore());
  await expect(bundle(new FakeHost(), 'full.tar.gz')).rejects.toThrow(
    /full\.tar\.gz cannot be written: the file system is full/,
  );
  expect(existsSync(join(directory, 'full.tar.gz'))).toBe(false);
});
