import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory';

const PROGRAM = join(__dirname, '../../templates/snapshot.sh');
const shells = [['dash'], ['bash'], ['busybox', 'sh']].filter(([name = '']) =>
  ['/bin', '/usr/bin'].some(folder => existsSync(join(folder, name))),
);

/** Answers as etcdctl does; `broken` says what fails. */
const etcdctl = `#!/bin/sh
[ "$ETCDCTL_API" = 3 ] || exit 9
case " $* " in *" $(cat "$TRIAL/broken" 2>/dev/null || echo none) "*) echo '{"level":"info"}' >&2; echo 'Error: context deadline exceeded' >&2; exit 1 ;; esac
for last; do :; done
case "$*" in
*'endpoint status'*) printf '[{"Endpoint":"e","Status":{"header":{"cluster_id":7,"member_id":31,"revision":42},"dbSize":%s%s}}]\\n' "$(cat "$TRIAL/size")" "$(cat "$TRIAL/leader")" ;;
*'snapshot save'*) cat "$TRIAL/data" >"$last" ;;
*' put '*) echo "$last" >"$TRIAL/key" ;;
*' get '*) cat "$TRIAL/key" ;;
*'snapshot status'*) echo '{"hash":7,"revision":42,"totalKey":9,"totalSize":3}' ;;
esac
`;
const df = `#!/bin/sh
echo 'Filesystem 1024-blocks Used Available Capacity Mounted on'
echo "//nas/etcd backups   1000000     0    $(cat "$TRIAL/free")   1% /mnt/a share"
`;
/** Logs in nowhere: the other host's disk is this one, below $TRIAL/remote. A login shell reads the line. */
const ssh = `#!/bin/sh
while [ "$1" = -o ]; do shift 2; done
echo "$1" >>"$TRIAL/logins"
[ "$1" != stranger ] || { echo 'Host key verification failed.' >&2; exit 255; }
shift
exec sh -c "$*"
`;

let root: string;
let own: string;

beforeEach(() => {
  root = temporaryDirectory();
  own = join(root, 'snapshots');
  // The whole machine's disks would be waited for.
  const programs = { etcdctl, df, ssh, sync: '#!/bin/sh\n' };
  for (const [name, text] of Object.entries(programs)) {
    writeFileSync(join(root, name), text);
    chmodSync(join(root, name), 0o755);
  }
  const files = { data: 'all of etcd', size: '2048', leader: ',"leader":31', free: '900000' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
});

/** As an earlier run has left it. */
function saved(directory: string, name: string): void {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, `${name}.db`), name);
  writeFileSync(join(directory, `${name}.json`), '{}');
  writeFileSync(join(directory, `${name}.sha256`), `${createHash('sha256').update(name).digest('hex')}  -\n`);
}

const snapshotsIn = (directory: string): readonly string[] =>
  readdirSync(directory).filter(name => name.endsWith('.db'));

describe.each(shells)('the program that saves etcd, in %s', (...shell) => {
  const [file = '', ...first] = shell;
  const run = (words: readonly string[], environment: Readonly<Record<string, string>> = {}) => {
    const env = { PATH: `${root}:${process.env['PATH'] ?? ''}`, TRIAL: root, SHLVL: '2', ...environment };
    const { status, stdout, stderr } = spawnSync(file, [...first, PROGRAM, ...words], { encoding: 'utf8', env });
    return { status, stdout, stderr };
  };
  const save = (environment = {}) => run(['save', join(own, 'NAME'), 'etcdctl', '--endpoints=e'], environment);
  const scheduled = (environment = {}) =>
    run(['scheduled', own, 'vip.example', 'etcdctl', '--endpoints=e'], { KEEP: '2', ...environment });
  const last = () => readFileSync(join(own, 'last-scheduled'), 'utf8').split('\n');

  it('keeps it from others, with what it was verified to be', () => {
    expect(save()).toEqual({ status: 0, stdout: `saved ${own}/NAME.db\n`, stderr: '' });
    expect(readdirSync(own)).toEqual(['.lock', 'NAME.db', 'NAME.json', 'NAME.sha256']);
    expect(readFileSync(join(own, 'NAME.db'), 'utf8')).toBe('all of etcd');
    expect(JSON.parse(readFileSync(join(own, 'NAME.json'), 'utf8'))).toMatchObject({ revision: 42 });
    expect(statSync(own).mode & 0o777).toBe(0o700);
    for (const name of readdirSync(own)) expect(statSync(join(own, name)).mode & 0o777).toBe(0o600);
  });

  it.each([
    ['status', 'etcd on this host does not answer: Error: context deadline exceeded\n'],
    ['save', 'etcd could not be saved: Error: context deadline exceeded\n'],
  ])('says what etcd says where %s fails, and leaves nothing half done', (broken, output) => {
    writeFileSync(join(root, 'broken'), broken);
    expect(save()).toEqual({ status: 1, stdout: '', stderr: output });
    expect(existsSync(own) ? readdirSync(own) : ['.lock']).toEqual(['.lock']);
  });

  it('leaves a tenth of the disk free', () => {
    writeFileSync(join(root, 'size'), String(2 ** 50));
    const { status, stderr } = save();
    expect(status).toBe(1);
    expect(stderr).toMatch(/the snapshot needs 1073741825 MiB, and \d+ MiB are available if a tenth/);
    expect(readdirSync(own)).toEqual(['.lock']);
  });

  it('clears up what an interrupted run has left, and nothing else', () => {
    mkdirSync(join(own, '.saving'), { recursive: true });
    for (const name of ['.saving/CUT.db', 'CUT.json', 'CUT.sha256', 'mine.db', 'mine.json'])
      writeFileSync(join(own, name), name);
    expect(save().status).toBe(0);
    expect(readdirSync(own)).toEqual(['.lock', 'NAME.db', 'NAME.json', 'NAME.sha256', 'mine.db', 'mine.json']);
  });

  it('keeps as many of a schedule as it is told, here and where copies are, and all that is not of this schedule', () => {
    const copies = join(root, 'copies');
    for (const directory of [own, copies]) {
      for (const day of [10, 11, 12]) saved(directory, `202601${day}T000000Z-scheduled-vip.example-7`);
      for (const name of ['20260101T000000Z-saved', '20260101T000000Z-scheduled-vip.example-8', '20260101T000000Z-before-x'])
        saved(directory, name);
      writeFileSync(join(directory, '20260110T000000Z-scheduled-vip.example-7.db'), 'changed since');
    }
    const { status, stdout } = scheduled({ COPY_TO: copies });
    expect([status, stdout.split('\n').at(-2)]).toEqual([0, `copied to ${copies}`]);
    for (const directory of [own, copies])
      expect(snapshotsIn(directory)).toEqual([
        '20260101T000000Z-before-x.db',
        '20260101T000000Z-saved.db',
        '20260101T000000Z-scheduled-vip.example-8.db',
        '20260110T000000Z-scheduled-vip.example-7.db',
        '20260112T000000Z-scheduled-vip.example-7.db',
        expect.stringMatching(/^20\d{6}T\d{6}Z-scheduled-vip\.example-7\.db$/),
      ]);
    expect(last()[0]).toMatch(/^20\S+Z 0$/);
  });

  it('counts those from before the cluster got another name, or from a version that wrote no ID, as its own', () => {
    const copies = join(root, 'copies');
    for (const directory of [own, copies])
      for (const name of ['master1-7', 'vip.example', 'vip.example-8', 'master1'])
        saved(directory, `20260101T000000Z-scheduled-${name}`);
    expect(scheduled({ KEEP: '1', COPY_TO: copies }).status).toBe(0);
    const left = (directory: string) => snapshotsIn(directory).map(name => name.slice(27, -3));
    expect(left(own)).toEqual(['master1', 'vip.example-8', 'vip.example-7']);
    // Of several clusters with the same name, nobody knows whose it is.
    expect(left(copies)).toEqual(['master1', 'vip.example-8', 'vip.example', 'vip.example-7']);
  });

  it('keeps those with later data than etcd has now, which was started without its data or with an older copy', () => {
    for (const day of [10, 11, 12]) saved(own, `202601${day}T000000Z-scheduled-vip.example-7`);
    for (const [day, revision] of [[10, 9000], [11, 41]] as const)
      writeFileSync(join(own, `202601${day}T000000Z-scheduled-vip.example-7.json`), `{"hash":7,"revision":${revision}}`);
    const { status, stdout } = scheduled({ KEEP: '1' });
    expect([status, snapshotsIn(own).length, snapshotsIn(own)[0]]).toEqual([0, 2, '20260110T000000Z-scheduled-vip.example-7.db']);
    expect(stdout).toContain('it has revision 9000, and etcd has only 42 now');
  });

  it('counts those from a time when the clock was ahead as the oldest', () => {
    for (const day of ['26000101', '26000102', '20260112']) saved(own, `${day}T000000Z-scheduled-vip.example-7`);
    expect(scheduled().status).toBe(0);
    expect(snapshotsIn(own)).toHaveLength(2);
    expect(snapshotsIn(own)[0]).toBe('20260112T000000Z-scheduled-vip.example-7.db');
  });

  it('lets those go that are too old, the oldest first, and not all at once: the clock may have jumped', () => {
    for (const day of [10, 11, 12]) saved(own, `202001${day}T000000Z-scheduled-vip.example-7`);
    expect(scheduled({ KEEP: '9', DAYS: '30' }).status).toBe(0);
    expect(snapshotsIn(own)).toHaveLength(2);
    expect(snapshotsIn(own)[0]).toBe('20200112T000000Z-scheduled-vip.example-7.db');
  });

  it('saves nothing where another master leads, and keeps its newest', () => {
    for (const day of [11, 12]) saved(own, `202001${day}T000000Z-scheduled-vip.example-7`);
    writeFileSync(join(root, 'leader'), ',"leader":32');
    expect(scheduled({ DAYS: '30' })).toMatchObject({ status: 0, stdout: 'not saved: another master leads etcd, and saves the snapshot\n' });
    expect(snapshotsIn(own)).toEqual(['20200112T000000Z-scheduled-vip.example-7.db']);
    expect(last()[1]).toBe('not saved: another master leads etcd, and saves the snapshot');
  });

  it('saves one itself if the leader has saved none since its last run', () => {
    scheduled();
    expect(readFileSync(join(root, 'key'), 'utf8')).toMatch(/Z-scheduled-/);
    writeFileSync(join(root, 'leader'), ',"leader":32');
    expect(scheduled().stdout).toMatch(/^not saved/);
    writeFileSync(join(root, 'key'), 'a later one');
    expect(scheduled().stdout).toMatch(/^not saved/);
    expect(scheduled().stdout).toMatch(/^saved /m);
  });

  it('notes that there is no quorum, and lets nothing go then', () => {
    saved(own, '20200111T000000Z-scheduled-vip.example-7');
    writeFileSync(join(root, 'leader'), '');
    expect(scheduled({ DAYS: '30' }).status).toBe(1);
    expect(last()).toEqual([
      expect.stringMatching(/Z 1$/),
      'not saved: etcd has no leader, so it has no quorum',
      '',
    ]);
    expect(snapshotsIn(own)).toHaveLength(1);
  });

  it('copies to another host over ssh, byte by byte', () => {
    const there = join(root, "it's there");
    mkdirSync(there);
    expect(save({ COPY_TO: `backup@nas:${there}` })).toMatchObject({ status: 0, stderr: '' });
    expect(readFileSync(join(there, 'NAME.db'), 'utf8')).toBe('all of etcd');
    expect(statSync(join(there, 'NAME.db')).mode & 0o777).toBe(0o600);
    expect(readFileSync(join(root, 'logins'), 'utf8')).toMatch(/^(backup@nas\n)+$/);
  });

  it('makes no directory for copies: its disk may not be mounted', () => {
    const place = join(root, 'unmounted');
    expect(run(['reach', place]).status).toBe(1);
    expect(save({ COPY_TO: place })).toMatchObject({ status: 1, stdout: `saved ${own}/NAME.db\n` });
    expect(existsSync(place)).toBe(false);
    expect(run(['reach', 'stranger:/backup']).stderr.split('\n')[0]).toBe('Host key verification failed.');
    expect(run(['reach', root]).status).toBe(0);
  });
});
