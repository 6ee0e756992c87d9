import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { LocalHost } from '../../source/hosts/local';
import { tarHeader } from '../../source/hosts/tar';
import { lackForRebuild, readBackup, withSaved } from '../../source/snapshots/backup';
import { findLivePeers } from '../../source/snapshots/live-peers';
import { membersRequest } from '../../source/cluster/access';
import { MASTERS } from '../fakes/etcd';
import { FakeHost } from '../support/fake-host';
import { packed, snapshotBytes } from '../support/backup';

const STATE = '/var/lib/kube-el7-install';
const LONG = `/etc/kubernetes/pki/${'long-'.repeat(30)}name é.pem`;
const APISERVER = `kind: Pod
spec:
  containers:
  - command:
    - kube-apiserver
    - --encryption-provider-config=/keys/encryption.yaml
    - --oidc-ca-file=/etc/pki/tls/certs/oidc.pem
    - --audit-log-path=/data/audit/events
    volumeMounts:
    - {name: keys, mountPath: /keys}
    - {name: pki, mountPath: /etc/pki}
    - {name: audit, mountPath: /data/audit}
  volumes:
  - name: keys
    hostPath:
      path: "/srv/keys/"
  - name: pki
    hostPath: {path: /etc/pki}
  - name: audit
    hostPath: {path: /var/log/audit-of-api}
`;
const NEEDED = {
  '/etc/kubernetes/manifests/kube-apiserver.yaml': APISERVER,
  '/etc/kubernetes/manifests/etcd.yaml':
    'kind: Pod\nspec:\n  containers:\n  - command: [etcd]\n  volumes:\n  - hostPath:\n      path: /data/etcd\n',
  ...Object.fromEntries(
    [
      ...['admin.conf', 'controller-manager.conf', 'scheduler.conf', 'pki/ca.crt', 'pki/sa.key'].map(
        name => `/etc/kubernetes/${name}`,
      ),
      ...['scheduler', 'controller-manager'].map(name => `/etc/kubernetes/manifests/kube-${name}.yaml`),
      ...['/srv/keys/encryption.yaml', '/srv/keys/named-by-it.pem', '/etc/pki/tls/certs/oidc.pem', LONG],
      ...['/var/lib/kubelet/config.yaml', '/var/lib/kubelet/config.json', '/etc/docker/daemon.json'],
      '/var/lib/kubelet/instance-config.yaml',
      ...[`${STATE}/sealing/key`, `${STATE}/kubeadm-init.yaml`, '/root/the site/ca.pem'],
      '/etc/systemd/system/kube-el7-install-doctor.timer',
      '/etc/systemd/system/kubelet.service.d/20-site.conf',
    ].map(path => [path, `content of ${path.slice(1)}`]),
  ),
  '/etc/kube-el7-install/host-variables': "DOCKER_REGISTRY_CA='/root/the site/ca.pem'\n",
};
const UNWANTED = Object.fromEntries(
  [
    ...['snapshots/old.db', 'program/node', 'bundle/index.json', 'journal.jsonl', 'restore.json'].map(
      name => `${STATE}/${name}`,
    ),
    ...['/data/etcd/member/wal/0.wal', '/var/log/audit-of-api/events', '/etc/kubernetes/tmp/etcd/db'],
    ...['/etc/pki/tls/private/localhost.key', '/root/.docker/config.json', '/root/.ssh/id_rsa'],
  ].map(path => [path, 'unwanted']),
);

const folder = mkdtempSync(join(tmpdir(), 'kube-el7-test-'));
afterAll(() => rmSync(folder, { recursive: true }));
const host = new LocalHost();
let count = 0;

function placed(archive?: Buffer, snapshot = snapshotBytes()) {
  const base = join(folder, String((count += 1)));
  writeFileSync(`${base}.db`, snapshot);
  if (archive !== undefined) writeFileSync(`${base}.tar`, archive);
  return `${base}.db`;
}

const whole = packed({ ...NEEDED, ...UNWANTED });
const edited = (from: string, to: string) =>
  Buffer.from(whole.toString('latin1').replace(from, to), 'latin1');
const withMember = (name: string) =>
  Buffer.concat([tarHeader({ name, size: 0, mode: 0o600, seconds: 0 }), whole]);

describe("the archive of a master's files", () => {
  it('has what a blank host needs, and no data, logs or keys of others', async () => {
    const backup = await readBackup(host, placed(whole));
    if ('fault' in backup) throw new Error(backup.fault);
    expect(backup).toMatchObject({ hostname: 'master1', revision: 4711 });
    const files = backup.files.flatMap(({ path, content }) => (content ? [[path, String(content)]] : []));
    expect(Object.fromEntries(files)).toEqual(NEEDED);
    expect(backup.files).toContainEqual({ path: '/var/log/audit-of-api', mode: 0o755 });
    expect(backup.files.find(({ path }) => path.endsWith('sa.key'))?.mode).toBe(0o600);
    expect(await lackForRebuild(host, placed(whole))).toBeUndefined();
  });

  it('has the content of what links lead to', async () => {
    const archive = packed({ '/disk/pki/ca.key': 'the key', '/etc/kubernetes/pki': { link: '/disk/pki' } });
    expect(await readBackup(host, placed(archive))).toMatchObject({
      files: expect.arrayContaining([
        { path: '/etc/kubernetes/pki/ca.key', mode: 0o600, content: Buffer.from('the key') },
      ]) as unknown,
    });
  });

  it('says all that a rebuild would lack', async () => {
    const archive = packed({ ...NEEDED, '/srv/keys/encryption.yaml': '', '/etc/kubernetes/admin.conf': '' });
    expect((await lackForRebuild(host, placed(archive)))?.text).toMatch(
      /\.tar lacks \/etc\/kubernetes\/admin\.conf and \/srv\/keys\/encryption\.yaml$/,
    );
  });

  it.each([
    ['is missing', undefined, 'does not exist'],
    ['is empty', Buffer.alloc(0), 'is cut short'],
    ['is cut', whole.subarray(0, 9000), 'is cut short'],
    ['is an error page', Buffer.from('<html>'.repeat(200)), 'is not an uncompressed tar archive'],
    ["is another program's", Buffer.alloc(10_240), 'was not written by'],
    [
      'has a changed file',
      edited('of srv/keys/enc', 'of srv/keys/ENC'),
      'encryption.yaml is not as it was saved',
    ],
    ['has a changed list', edited('REVISION=4711', 'REVISION=4712'), 'its list of contents'],
    ['has an added file', withMember('etc/cron.d/job'), '/etc/cron.d/job is not as it was saved'],
    ['has a path with ..', withMember('etc/../../x'), 'leaves its directory'],
    ['has an absolute path', withMember('/etc/x'), 'leaves its directory'],
    ['is of another snapshot', packed(NEEDED, { snapshot: snapshotBytes('other') }), 'with another snapshot'],
  ])('is refused if it %s', async (_, archive, cause) => {
    expect((await lackForRebuild(host, placed(archive)))?.text).toContain(cause);
  });

  it('is not taken for damaged if a later build wrote it', async () => {
    await expect(readBackup(host, placed(edited('FORMAT=1', 'FORMAT=2')))).rejects.toMatchObject({
      report: { code: 'later-format' },
    });
  });
});

it('a plan on a blank host takes its own lack of certificates for no sign of the other masters', async () => {
  const record = { here: MASTERS[0], masters: MASTERS } as never;
  const blank = new FakeHost().respond(/./, { error: 'ENOENT: no such file or directory' });
  const { certFile } = membersRequest(MASTERS[1]);
  const saved = [{ path: certFile ?? '', mode: 0o644, content: Buffer.from('a certificate') }];
  expect((await findLivePeers(withSaved(blank, saved), record)).answering).toEqual([]);
  blank.put(certFile ?? '', 'a certificate').respond(/./, { error: 'alert bad certificate' });
  expect((await findLivePeers(withSaved(blank, saved), record)).answering).toEqual(['master2', 'master3']);
});
