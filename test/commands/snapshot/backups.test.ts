import { beforeAll, describe, expect, it } from 'vitest';
import { CLUSTER_CA, ETCDCTL } from '../../../source/hosts/paths';
import { LAST_BACKUP, LAST_COPY, readLastGood } from '../../../source/snapshots/last-good';
import { copyNote, resultOf, verifiedLine, verifyBackup } from '../../../source/snapshots/verify';
import { ownSnapshots } from '../../../source/steps/teardown/clear';
import { recorded, recordOf } from '../../diagnosis/recorded';
import { packed, snapshotBytes } from '../../support/backup';
import { keyFor, make as certify } from '../../support/certificates';
import { SnapshotHost, SNAPSHOTS } from './snapshot-host';

beforeAll(recorded);

const NAME = '20260101T000000Z-saved';
const pod = (program: string) => `kind: Pod\nspec:\n  containers:\n  - command: [${program}]\n`;
const FILES = [
  ...[
    'admin.conf',
    'controller-manager.conf',
    'scheduler.conf',
    'manifests/kube-scheduler.yaml',
    'manifests/kube-controller-manager.yaml',
    'pki/ca.crt',
  ].map(name => [name, name]),
  ...['etcd', 'kube-apiserver'].map(name => [`manifests/${name}.yaml`, pod(name)]),
  ['pki/sa.key', 'key'],
].map(([name = '', text = '']) => [`/etc/kubernetes/${name}`, text] as const);

describe('snapshot verify', () => {
  it.each([
    ['a whole backup', () => packed(Object.fromEntries(FILES)), 'good', true, /^ok .* can rebuild/],
    ['a bare snapshot', () => undefined, 'good', false, /^DATA ONLY .* no \.tar/],
    [
      'an archive without a key',
      () => packed(Object.fromEntries(FILES.slice(0, -1))),
      'damaged',
      undefined,
      /lacks .*sa\.key/,
    ],
    [
      'a cut archive',
      () => packed(Object.fromEntries(FILES)).subarray(0, 2000),
      'damaged',
      undefined,
      /cut short/,
    ],
  ])('judges %s', async (_, archive, result, whole, line) => {
    const host = new SnapshotHost().withSnapshot(NAME);
    host.answer(/^sh -c tail --bytes=32/, snapshotBytes().subarray(-32).toString('hex'));
    const bytes = archive();
    if (bytes !== undefined) await host.write(`${SNAPSHOTS}/${NAME}.tar`, bytes, 0o600);
    const found = await verifyBackup(host, recordOf(3), `${SNAPSHOTS}/${NAME}.db`);
    expect([resultOf(found), found.whole, verifiedLine(found)]).toEqual([
      result,
      whole,
      expect.stringMatching(line),
    ]);
  });

  it('takes a backup from before the CAs were replaced for data only', async () => {
    const [saved, current] = ['old', 'new'].map(name => certify({ name, ca: true, key: keyFor('any') }).pem);
    const host = new SnapshotHost().withSnapshot(NAME);
    host.answer(/^sh -c tail --bytes=32/, snapshotBytes().subarray(-32).toString('hex'));
    const archive = packed({ ...Object.fromEntries(FILES), [CLUSTER_CA.certPath]: saved });
    await host.write(`${SNAPSHOTS}/${NAME}.tar`, archive, 0o600);
    const verified = ca =>
      verifyBackup(host.put(CLUSTER_CA.certPath, ca), recordOf(3), `${SNAPSHOTS}/${NAME}.db`);
    expect(await verified(saved)).toMatchObject({ whole: true });
    const found = await verified(current);
    expect([resultOf(found), found.whole]).toEqual(['good', false]);
    expect(verifiedLine(found)).toMatch(/^DATA ONLY .*\.tar has CAs that were replaced since\./);
  });

  it.each([
    [`${'A'.repeat(344)}\nSalted__`, /^NOT CHECKED .*--private-key/],
    ['', /^DAMAGED .*: it is damaged or truncated/],
  ])('does not approve an encrypted copy that it has not opened', async (text, line) => {
    const host = new SnapshotHost().put(`/mnt/${NAME}.enc`, text).answer(/^rm -rf /);
    expect(verifiedLine(await verifyBackup(host, recordOf(3), `/mnt/${NAME}.enc`))).toMatch(line);
  });

  it.each([
    ['', /^No copy .*--copy-to/],
    ['2026-01-01T00:00:00Z whole local /srv/a b', /\/srv\/a b .* has not left/],
    ['2026-01-01T00:00:00Z bare remote nas:/a', /without the keys.*--encrypt-for/],
    ['2026-01-01T00:00:00Z whole remote nas:/a', /^The last copy went to nas:\/a at \S+Z\.$/],
  ])('says where the last copy went: %s', async (line, note) => {
    const { copy } = await readLastGood(new SnapshotHost().put(LAST_COPY, `${line}\n`), recordOf(3));
    expect(copyNote(copy)).toMatch(note);
  });
});

describe('the last good backup', () => {
  const now = new Date('2026-02-01T00:00:00Z');

  it.each([
    ['a later one of another master', '2026-01-09T00:00:00Z\n', '2026-01-09T00:00:00Z'],
    ['an earlier one', '2026-01-01T00:00:00Z\n', '2026-01-05T00:00:00Z'],
    ['one from a clock that was ahead', '2036-01-01T00:00:00Z\n', '2026-01-05T00:00:00Z'],
    ['no answer', { code: 1 }, '2026-01-05T00:00:00Z'],
  ])('if etcd has %s', async (_, answer, backup) => {
    const host = new SnapshotHost().put(LAST_BACKUP, '2026-01-05T00:00:00Z\n').put(ETCDCTL, '');
    host.answer(/ get --prefix .* kube-el7-install\/last-$/, answer);
    expect(await readLastGood(host, recordOf(3), now)).toEqual({ backup });
  });
});

it("a reset takes a backup's archive and the records for its own, but not an operator's archive", () => {
  const own = [
    ...['db', 'json', 'sha256', 'tar'].map(end => `${NAME}.${end}`),
    'last-backup',
    'last-copy',
    '.first-backup',
  ];
  expect(ownSnapshots([...own, '20250101T000000Z-saved.tar', 'mine.tar'], '7')).toEqual(own);
});
