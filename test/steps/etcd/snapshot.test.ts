import { beforeAll, describe, expect, it } from 'vitest';
import { memberAdditionSteps } from '../../../source/steps/etcd/add';
import { startMark, saveBefore } from '../../../source/steps/etcd/snapshot';
import { stamp } from '../../../source/engine/format';
import { RESTORE, UNDO, UPGRADE_NOTE } from '../../../source/hosts/paths';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';
import type { FakeHost } from '../../support/fake-host';
import { applyRecorded, recordOn } from '../../commands/undo/undoable';
import { apply } from '../../support/apply';
import { EtcdHost, MASTERS } from '../../commands/install/etcd-host';

const [MASTER, SECOND] = MASTERS;
const SNAPSHOTS = '/var/lib/kube-el7-install/snapshots';

let settings: Settings;

beforeAll(async () => {
  settings = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
});

describe('a snapshot', () => {
  const names = (host: EtcdHost): readonly string[] =>
    host
      .modes()
      .map(([path]) => path)
      .filter(path => path.startsWith(`${SNAPSHOTS}/`))
      .map(path => path.slice(SNAPSHOTS.length + 1));

  it('is verified, readable only by root, and stored with its hash and revision', async () => {
    const host = new EtcdHost();
    await apply(memberAdditionSteps(settings, MASTER, SECOND).slice(0, 1), host);
    expect(names(host)).toEqual([
      expect.stringMatching(/^\d{8}T\d{6}Z-before-master2\.db$/),
      expect.stringMatching(/^\d{8}T\d{6}Z-before-master2\.json$/),
    ]);
    const [, verdict = ''] = names(host);
    expect(JSON.parse(host.text(`${SNAPSHOTS}/${verdict}`) ?? '')).toMatchObject({
      hash: 566411975,
      revision: 42,
    });
    expect(host.modes().filter(([path]) => path.startsWith(SNAPSHOTS))).toEqual([
      [SNAPSHOTS, 0o700],
      ...names(host).map(name => [`${SNAPSHOTS}/${name}`, 0o600]),
    ]);
  });

  it.each(['an installation', 'another command'])(
    'of %s that was killed right after the verification loses its start marker',
    async who => {
      const host = new EtcdHost();
      const [added] = memberAdditionSteps(settings, MASTER, SECOND);
      const save =
        who === 'an installation' && added ? added : saveBefore(MASTER, 'save', 'before-x', 600_000);
      await apply([save], host);
      const saved = names(host);
      const { path, text } = startMark((saved[0] ?? '').replace(/\.db$/, ''));
      await apply([save], host.put(path, text));
      expect(names(host)).toEqual(saved);
    },
  );

  const STATUS = '{"hash":566411975,"revision":42}';
  const ours = (host: EtcdHost, day: number, status = STATUS): string => {
    const name = `202601${day}T000000Z-before-master2`;
    host.put(`${SNAPSHOTS}/${name}.db`, 'etcd').put(`${SNAPSHOTS}/${name}.json`, status);
    return name;
  };
  const save = (host: EtcdHost): Promise<unknown> =>
    apply(memberAdditionSteps(settings, MASTER, SECOND).slice(0, 1), host);

  it('is deleted unless it is one of the five newest that the installer saved', async () => {
    const host = new EtcdHost();
    for (let day = 10; day < 17; day += 1) ours(host, day);
    await save(host);
    expect(names(host).length).toBe(10);
    expect(names(host).slice(0, 2)).toEqual([
      '20260113T000000Z-before-master2.db',
      '20260113T000000Z-before-master2.json',
    ]);
  });

  const attempt = (source: string) =>
    JSON.stringify({
      id: '20260101T000000Z',
      source: `${SNAPSHOTS}/${source}.db`,
      revision: 1,
      known: 1,
      own: '',
    });

  it.each([
    ['an upgrade can be reverted', 'before-upgrade-1.21.14', UPGRADE_NOTE, '{}'],
    ['it is being restored', 'before-x', RESTORE, attempt('20260101T000000Z-before-x')],
    ['the restore that saved it is unfinished', 'before-restore', RESTORE, attempt('other')],
    ['the record of a restore cannot be understood', 'before-x', RESTORE, '{"id'],
  ])('is kept while %s, and no longer', async (_, kind, path, record) => {
    const name = `20260101T000000Z-${kind}`;
    for (const isUnfinished of [true, false]) {
      const host = new EtcdHost()
        .put(`${SNAPSHOTS}/${name}.db`, 'etcd')
        .put(`${SNAPSHOTS}/${name}.json`, STATUS);
      for (let day = 10; day < 17; day += 1) ours(host, day);
      await save(isUnfinished ? host.put(path, record) : host);
      expect(names(host).includes(`${name}.db`)).toBe(isUnfinished);
    }
  });

  it('is never deleted if it is not ours: other names, wrong or missing hashes, links, directories', async () => {
    const host = new EtcdHost();
    const theirs = [
      ...['nightly.db', 'nightly.json', 'README', '20260101T000000Z.db', '20260101T000000Z-mine.db'],
      ...[
        '20260101T000000Z-mine.json',
        '20260102T000000Z-before-master2.db',
        '20260117T000000Z-before-x.db.part',
      ],
    ];
    for (const name of theirs) host.put(`${SNAPSHOTS}/${name}`, STATUS);
    const other = ours(host, 10, '{"hash":1,"revision":42}');
    const older = ours(host, 11, '{"hash":566411975,"revision":41}');
    const unread = ours(host, 12, 'half a verd');
    const linked = '20260103T000000Z-before-master2';
    await host.link(`${SNAPSHOTS}/${linked}.db`, '/root/nightly.db');
    host.put(`${SNAPSHOTS}/${linked}.json`, STATUS);
    await host.makeDirectory(`${SNAPSHOTS}/20260104T000000Z-before-master2.db`, 0o700);
    host.put(`${SNAPSHOTS}/20260104T000000Z-before-master2.json`, STATUS);
    const gone = ours(host, 13);
    for (let day = 14; day < 18; day += 1) ours(host, day);
    const before = names(host);
    await save(host);
    const after = names(host);
    expect(before.filter(name => !after.includes(name))).toEqual([`${gone}.db`, `${gone}.json`]);
    for (const name of [other, older, unread, linked]) expect(after).toContain(`${name}.db`);
  });

  it('is kept if all later ones have a lower revision, because etcd has lost data', async () => {
    const status = '{"hash":1,"revision":9000}';
    const host = new EtcdHost().answer(/snapshot status \S+20260110T/, status);
    const full = ours(host, 10, status);
    for (let day = 11; day < 17; day += 1) ours(host, day);
    await save(host);
    expect(names(host).slice(0, 3)).toEqual([
      `${full}.db`,
      `${full}.json`,
      '20260113T000000Z-before-master2.db',
    ]);
  });

  it('counts as the oldest if its timestamp is in the future', async () => {
    const host = new EtcdHost();
    const [ahead, before] = ['26000101T000000Z-before-master2', ours(host, 10)];
    host.put(`${SNAPSHOTS}/${ahead}.db`, 'etcd').put(`${SNAPSHOTS}/${ahead}.json`, STATUS);
    for (let day = 11; day < 14; day += 1) ours(host, day);
    await save(host);
    expect(names(host)).toContain(`${before}.db`);
    expect(names(host)).not.toContain(`${ahead}.db`);
  });

  it('is deleted if the installer was interrupted while saving it, and only then', async () => {
    const host = new EtcdHost();
    const cut = '20260101T000000Z-before-master2';
    const mark = `kube-el7-install is saving ${cut}.db\n`;
    host.put(`${SNAPSHOTS}/${cut}.begun`, mark).put(`${SNAPSHOTS}/${cut}.db.part`, 'et');
    const whole = ours(host, 12);
    host.put(`${SNAPSHOTS}/${whole}.begun`, mark.replace(cut, whole));
    host.put(`${SNAPSHOTS}/20260102T000000Z-before-x.begun`, 'not ours');
    host.put(`${SNAPSHOTS}/20260102T000000Z-before-x.db.part`, 'theirs');
    await save(host);
    expect(names(host).filter(name => name.startsWith('202601'))).toEqual([
      '20260102T000000Z-before-x.begun',
      '20260102T000000Z-before-x.db.part',
      `${whole}.db`,
      `${whole}.json`,
    ]);
  });

  it('is not backed up for undo when it is deleted', async () => {
    const host = new EtcdHost();
    for (let day = 10; day < 17; day += 1) ours(host, day);
    const read: string[] = [];
    const { read: real } = Object.getPrototypeOf(Object.getPrototypeOf(host)) as { read: FakeHost['read'] };
    host.read = path => (read.push(path), real.call(host, path));
    const [step] = memberAdditionSteps(settings, MASTER, SECOND);
    if (step === undefined) throw new Error('no step');
    await applyRecorded([step], host, recordOn(host, 'run1'));
    expect(read.filter(path => path.endsWith('.db'))).toEqual([]);
    expect(host.text(`${UNDO}/run1.jsonl`)).not.toContain('202601');
  });

  it('is not saved again while a recent one exists, unless that was not verified', async () => {
    const host = new EtcdHost();
    const [snapshot] = memberAdditionSteps(settings, MASTER, SECOND);
    if (!snapshot) throw new Error('no step');
    await apply([snapshot], host);
    expect(await apply([snapshot], host)).toEqual([]);
    const verdict = names(host).find(name => name.endsWith('.json')) ?? '';
    host.drop(`${SNAPSHOTS}/${verdict}`);
    expect(await apply([snapshot], host)).toEqual([snapshot.id]);
  });
});

it.each([
  ['the schedule has saved another one meanwhile', -1, 'scheduled-10.0.0.100-c1', false],
  ['another one has a future date', 600, 'before-master2', false],
  ['another change of the members has followed', -1, 'before-master2', true],
])('the snapshot before a change of the members, if %s', async (_, minutes, other, isDue) => {
  const host = new EtcdHost();
  const at = (offset: number): string => stamp(new Date(Date.now() + offset * 60_000));
  for (const name of [`${at(-2)}-before-readd-master3`, `${at(minutes)}-${other}`])
    for (const end of ['db', 'json']) host.put(`${SNAPSHOTS}/${name}.${end}`, '');
  const step = saveBefore(MASTER, 'save', 'before-readd-master3', 30 * 60_000, { latest: true });
  expect(step.plan(await step.probe(host)).length > 0).toBe(isDue);
});
