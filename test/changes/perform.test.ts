import { describe, expect, it } from 'vitest';
import { changesOn } from '../../source/changes';
import { difference, type Desired } from '../../source/changes/desired';
import type { PerformableChange } from '../../source/engine/change';
import type { CertificateSpec, Change } from '../../source/engine/change';
import { Secret } from '../../source/engine/secret';
import { caSpec as ca } from '../support/ca-spec';
import { FakeHost } from '../support/fake-host';

const server: CertificateSpec = {
  ...ca,
  certPath: '/pki/server.crt',
  keyPath: '/pki/server.key',
  commonName: 'master1',
  organization: 'site',
  dnsNames: ['master1'],
  addresses: ['10.0.0.1'],
  usage: 'server',
  issuer: { certPath: ca.certPath, keyPath: ca.keyPath },
};

async function perform(host: FakeHost, ...changes: PerformableChange[]) {
  const lines: string[] = [];
  const notes: string[] = [];
  const secrets: Secret[] = [];
  for (const change of changes) {
    await changesOn(host).perform(change, {
      output: (stream, line) => lines.push(`${stream}: ${line}`),
      note: line => notes.push(line),
      secret: secret => secrets.push(secret),
    });
  }
  return { lines, notes, secrets };
}

function describeChange(change: Change) {
  return changesOn(new FakeHost()).describe(change);
}

describe('performing changes', () => {
  it('reaches the desired state, so that no difference remains', async () => {
    const desired: Desired[] = [
      { kind: 'certificate', certificate: ca },
      { kind: 'certificate', certificate: server },
      {
        kind: 'write',
        path: '/kubeconfig',
        content: {
          template: 'ca: {{ca}}\nkey: {{key}}\n',
          files: {
            ca: { path: ca.certPath, encoding: 'base64', secret: false },
            key: { path: server.keyPath, encoding: 'base64', secret: true },
          },
        },
        mode: 0o600,
      },
      { kind: 'directory', path: '/d', mode: 0o700 },
      { kind: 'link', path: '/l', target: '/d' },
      { kind: 'remove', path: '/old' },
    ];
    const host = new FakeHost({ '/old': '' });
    const changes = await difference(host, desired);
    expect(changes).toHaveLength(6);
    const { secrets } = await perform(host, ...(changes as PerformableChange[]));
    expect(await difference(host, desired)).toEqual([]);
    expect((await host.stat(server.keyPath))?.mode).toBe(0o600);
    expect(secrets.map(secret => secret.reveal())).toContain(host.text(server.keyPath));
    // The key is written before the certificate.
    const order = host.changes.map(call => call.what);
    expect(order.indexOf(server.keyPath)).toBeLessThan(order.indexOf(server.certPath));
  });

  it('reuses a CA key whose certificate was not yet written', async () => {
    const host = new FakeHost();
    await perform(host, { kind: 'certificate', certificate: ca });
    const key = host.text(ca.keyPath);
    host.drop(ca.certPath);
    await perform(host, { kind: 'certificate', certificate: ca });
    expect(host.text(ca.keyPath)).toBe(key);
    const desired: Desired[] = [{ kind: 'certificate', certificate: ca }];
    expect(await difference(host, desired)).toEqual([]);
  });

  it('names the missing file that another file is created from', async () => {
    await expect(perform(new FakeHost(), { kind: 'certificate', certificate: server })).rejects.toThrow(
      ca.certPath,
    );
    const content = {
      template: '{{a}}',
      files: { a: { path: '/a', encoding: 'text', secret: false } },
    } as const;
    await expect(
      perform(new FakeHost(), { kind: 'write', path: '/b', content, mode: 0o644 }),
    ).rejects.toMatchObject({
      report: { code: 'file-missing', message: '/b is created from /a, which does not exist.' },
    });
  });

  it('streams the output of a command, and logs its command line', async () => {
    const host = new FakeHost().answer('modprobe br_netfilter', { stdout: 'a\n', stderr: 'b\n' });
    const { lines, notes } = await perform(host, {
      kind: 'run',
      title: 'Load br_netfilter',
      command: { file: 'modprobe', args: ['br_netfilter'] },
      timeoutMs: 1000,
    });
    expect(lines).toEqual(['stdout: a', 'stderr: b']);
    expect(notes).toEqual(['$ modprobe br_netfilter', 'exit code 0']);
  });

  it('treats a failed command as done if its output matches "already"', async () => {
    const change = {
      kind: 'run',
      title: 'Give the lead away',
      command: { file: 'etcdctl', args: [] },
      timeoutMs: 1000,
      already: 'no leader',
    } as const;
    const host = new FakeHost().answer('etcdctl', { code: 1, stderr: 'Error: no leader endpoint given\n' });
    const { notes } = await perform(host, change);
    expect(notes).toContain('exit code 1');
    expect(describeChange(change).detail).toEqual(['etcdctl', 'counts as done if the output has no leader']);
    host.answer('etcdctl', { code: 1, stderr: 'Error: connection refused\n' });
    await expect(perform(host, change)).rejects.toThrow('with code 1');
  });

  it('saves the output of a command to a file only if it succeeds', async () => {
    const change = {
      kind: 'run',
      title: 'Look at the snapshot',
      command: { file: 'etcdctl', args: [] },
      timeoutMs: 1000,
      keepOutput: { path: '/snapshots/a.json', mode: 0o600 },
    } as const;
    const host = new FakeHost().answer('etcdctl', { code: 1, stdout: 'half' });
    await expect(perform(host, change)).rejects.toThrow('with code 1');
    expect(host.text('/snapshots/a.json')).toBeUndefined();
    host.answer('etcdctl', { stdout: '{"hash":1}\n', stderr: 'a warning\n' });
    await perform(host, change);
    expect(host.text('/snapshots/a.json')).toBe('{"hash":1}\n');
    expect((await host.stat('/snapshots/a.json'))?.mode).toBe(0o600);
    expect(describeChange(change).detail).toEqual(['etcdctl', 'output to /snapshots/a.json, mode 0600']);
  });

  it.each([
    [3, 'Load it: modprobe exited with code 3: line 39.'],
    [124, 'Load it: modprobe did not finish within 60 s and was stopped.'],
    [127, 'Load it: the program modprobe does not exist on this host.'],
    [143, 'Load it: modprobe was terminated by SIGTERM from outside of the installer.', 'command-killed'],
  ])(
    'explains exit code %i, with the last lines of output',
    async (code, message, failure = 'command-failed') => {
      const stdout = Array.from({ length: 40 }, (_, index) => `line ${index}\n`).join('');
      const host = new FakeHost().answer(/modprobe/, { code, stdout });
      const command = { file: 'modprobe', args: [] };
      const failed = perform(host, { kind: 'run', title: 'Load it', command, timeoutMs: 60_000 });
      await expect(failed).rejects.toMatchObject({ report: { code: failure, message } });
      await failed.catch((error: unknown) => {
        const { report } = error as { report: { seen: string[] } };
        expect(report.seen).toHaveLength(15);
        expect(report.seen.at(-1)).toBe('line 39');
      });
    },
  );

  it('verifies installed packages with rpm, even if yum succeeds', async () => {
    const host = new FakeHost()
      .answer('yum -y --disableexcludes=all install kubelet-1.20.2 iptables', 'Nothing to do\n')
      .answer(/^rpm -q /, { code: 1 })
      .answer('rpm -q kubelet-1.20.2', {});
    await expect(
      perform(host, { kind: 'install', packages: ['kubelet-1.20.2', 'iptables'] }),
    ).rejects.toMatchObject({
      report: {
        code: 'package-not-installed',
        message: expect.stringContaining('iptables is not') as string,
      },
    });
    host.answer('rpm -q --whatprovides iptables', {});
    await perform(host, { kind: 'install', packages: ['kubelet-1.20.2', 'iptables'] });
  });

  it('runs systemctl for service changes', async () => {
    const host = new FakeHost().answer(/^systemctl /);
    const service = (action: 'enable' | 'restart' | 'reload-units') =>
      ({ kind: 'service', unit: 'kubelet.service', action }) as const;
    await perform(host, service('enable'), service('restart'), service('reload-units'));
    expect(host.executed).toEqual([
      'systemctl enable kubelet.service',
      'systemctl restart kubelet.service',
      'systemctl daemon-reload',
    ]);
  });

  it('explains file system errors, and rethrows other errors', async () => {
    const full = new FakeHost();
    full.write = () =>
      Promise.reject(
        Object.assign(new Error('ENOSPC: no space'), { code: 'ENOSPC', syscall: 'write', path: '/a' }),
      );
    const write = { kind: 'write', path: '/a', content: '', mode: 0o644 } as const;
    await expect(perform(full, write)).rejects.toMatchObject({
      report: { code: 'file-not-written', message: '/a cannot be changed: the file system is full.' },
    });
    full.write = () =>
      Promise.reject(
        Object.assign(new Error('ENOSPC: no space left on device, write'), {
          code: 'ENOSPC',
          syscall: 'write',
        }),
      );
    await expect(perform(full, write)).rejects.toMatchObject({
      report: { code: 'file-not-written', message: '/a cannot be changed: the file system is full.' },
    });
    full.write = () => Promise.reject(new TypeError('fault'));
    await expect(perform(full, write)).rejects.toBeInstanceOf(TypeError);
  });
});

describe('describing changes', () => {
  it('shows contents, and masks what is secret', () => {
    expect(describeChange({ kind: 'write', path: '/a', content: new Secret('canary'), mode: 0o600 })).toEqual(
      {
        kind: 'write',
        title: '/a',
        detail: ['mode 0600', '[secret]'],
      },
    );
    const content = {
      template: 'a: {{a}}\nb: {{b}}\n',
      files: {
        a: { path: '/pki/ca.crt', encoding: 'base64', secret: false },
        b: { path: '/pki/ca.key', encoding: 'base64', secret: true },
      },
    } as const;
    expect(describeChange({ kind: 'write', path: '/a', content, mode: 0o600 }).detail).toEqual([
      'mode 0600',
      'a: (from /pki/ca.crt, base64)',
      'b: [secret]',
    ]);
    const command = { file: 'kubectl', args: ['apply', '-f', '-', "it's"], input: new Secret('canary') };
    expect(describeChange({ kind: 'run', title: 'Apply', command, timeoutMs: 1 }).detail).toEqual([
      "kubectl apply -f - 'it'\\''s'",
      '< [secret]',
    ]);
    const script = { file: 'sh', args: ['-c', 'one\ntwo\n', 'sh'] };
    expect(describeChange({ kind: 'run', title: 'Do it', command: script, timeoutMs: 1 }).detail).toEqual([
      "sh -c 'one",
      'two',
      "' sh",
    ]);
  });

  it('shows the purpose and the expiry of a certificate', () => {
    const summary = describeChange({ kind: 'certificate', certificate: server });
    expect(summary.title).toMatch(/^\/pki\/server\.crt, server\.key \(server, expires 20\d\d\)$/);
    expect(summary.detail).toEqual([
      'subject O=site, CN=master1',
      'names master1, 10.0.0.1',
      'signed by /pki/ca.crt',
      'key /pki/server.key, mode 0600',
    ]);
  });

  it('says how long a command is retried', () => {
    const command = { file: 'promote', args: [] };
    const retry = { while: 'in sync', withinMs: 60_000 };
    expect(describeChange({ kind: 'run', title: 'Promote', command, timeoutMs: 1, retry }).detail).toEqual([
      'promote',
      'again every second while it says in sync, at most 60 s',
    ]);
  });

  it('says what is waited for', () => {
    const condition = {
      kind: 'request',
      title: 'etcd answers',
      request: { url: 'http://e/health' },
      status: 200,
    } as const;
    expect(describeChange({ kind: 'await', condition, timeoutMs: 60_000 })).toEqual({
      kind: 'await',
      title: 'wait until etcd answers',
      detail: ['at most 60 s', 'GET http://e/health'],
    });
  });
});
