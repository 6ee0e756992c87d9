import { beforeAll, describe, expect, it } from 'vitest';
import {
  listSnapshots,
  snapshotLines,
  statusLines,
  scheduleStatus,
} from '../../../source/snapshots/inventory';
import { scheduleFiles } from '../../../source/steps/etcd/schedule';
import {
  meantSnapshots,
  resultOf,
  verifiedLine,
  verifyBackup,
  verifySnapshot,
} from '../../../source/snapshots/verify';
import { snapshotScript } from '../../../source/steps/etcd/snapshot';
import { SNAPSHOT_PROGRAM } from '../../../source/hosts/paths';
import { apply } from '../../steps/node/el7';
import { recorded, recordOf } from '../../diagnosis/recorded';
import { SnapshotHost, SNAPSHOTS } from './snapshot-host';

beforeAll(recorded);

const OLD = '20260101T000000Z-saved';
const NEW = '20260102T000000Z-scheduled-10.0.0.100';

describe('snapshot list', () => {
  it('lists all snapshots newest first, including those that the installer did not save', async () => {
    const host = new SnapshotHost().withSnapshot(OLD).withSnapshot(NEW);
    host.put(`${SNAPSHOTS}/mine.db`, 'x'.repeat(3 * 2 ** 20)).put(`${SNAPSHOTS}/.saving/half.db`, 'x');
    host.put('/var/lib/etcd/kube-el7-install-snapshots/20250101T000000Z-before-x.db', 'x');
    host.put(`${SNAPSHOTS}/${OLD}.tar`, 'files');
    host.answer(/^stat --format=%Y/, '1750000000\n');
    const all = await listSnapshots(host);
    const time = '2026-01-02T00:00:00Z';
    expect(all[0]).toEqual({ path: `${SNAPSHOTS}/${NEW}.db`, time, bytes: 4, revision: 42 });
    expect(snapshotLines(all)).toEqual([
      `${SNAPSHOTS}:`,
      'TIME                  SIZE   REVISION  FILES  NAME',
      `${time}  1 KiB  42        no     ${NEW}.db`,
      `2026-01-01T00:00:00Z  1 KiB  42        yes    ${OLD}.db`,
      'unknown               3 MiB  unknown   no     mine.db',
      '',
      '/var/lib/etcd/kube-el7-install-snapshots:',
      'TIME                  SIZE   REVISION  FILES  NAME',
      '2025-01-01T00:00:00Z  1 KiB  unknown   no     20250101T000000Z-before-x.db',
    ]);
    expect(snapshotLines([])[0]).toContain('kube-el7-install snapshot save');
  });
});

describe('snapshot verify', () => {
  it('has etcd open the newest snapshot, one named as in the list, or a file', async () => {
    const host = new SnapshotHost().withSnapshot(OLD).withSnapshot(NEW);
    const meant = (...words: readonly string[]) => meantSnapshots(host, words, path => `/here/${path}`);
    expect(await meant()).toEqual([`${SNAPSHOTS}/${NEW}.db`]);
    expect(await meant(`${OLD}.db`, 'other.db')).toEqual([`${SNAPSHOTS}/${OLD}.db`, '/here/other.db']);
    expect(await meant(`${OLD}.tar`)).toEqual([`${SNAPSHOTS}/${OLD}.db`]);
    await host.link(`${SNAPSHOTS}/latest.db`, `${SNAPSHOTS}/${OLD}.db`);
    expect(await meant('latest.db')).toEqual([`${SNAPSHOTS}/${OLD}.db`]);
    host.calls.length = 0;
    const none = meantSnapshots(new SnapshotHost(), [], path => path);
    await expect(none).rejects.toThrow('There are no snapshots');
    const found = await verifyBackup(host, recordOf(3), `${SNAPSHOTS}/${NEW}.db`);
    expect(verifiedLine(found)).toContain(`DATA ONLY ${SNAPSHOTS}/${NEW}.db: etcd opens it, revision 42;`);
    expect(host.changes).toEqual([]);
  });

  it.each([
    ['damaged', '', 'checksum'],
    ['etcd', '[{"Status":{"header":{"revision":41}}}]', 'only up to revision 41 of 42'],
  ])('reports an unusable snapshot: %s', async (text, opens, why) => {
    const host = new SnapshotHost().withSnapshot(NEW, text);
    host.opens = opens;
    const found = await verifySnapshot(host, recordOf(3), `${SNAPSHOTS}/${NEW}.db`);
    expect(verifiedLine(found)).toMatch(new RegExp(`^DAMAGED .*${why}`));
  });

  const SUMS = /^sh -c set -e\nhead /;
  const STATUS = /^(?!sh ).*snapshot status /;
  const OPEN = /^sh -c [^]*# Starts etcd with a copy/;
  const STOPPED = "docker-current: Cannot connect to the Docker daemon.\nSee 'docker run --help'.\n";

  it.each([
    ['not-checked', 'Cannot connect', STATUS, { code: 125, stderr: STOPPED }],
    ['not-checked', 'not found', STATUS, { code: 1, stderr: 'ctr: image "etcd:3.4": not found\n' }],
    ['not-checked', 'within 10 min', STATUS, { code: 124 }],
    ['not-checked', 'exit code 137', STATUS, { code: 137 }],
    [
      'not-checked',
      'permission denied',
      STATUS,
      { code: 1, stderr: 'Error: open x.db: permission denied\n' },
    ],
    ['not-checked', 'out of memory', STATUS, { code: 2, stderr: 'fatal error: out of memory\n' }],
    ['not-checked', 'within 10 min', SUMS, { code: 124 }],
    [
      'not-checked',
      'Stale file',
      SUMS,
      { stdout: 'a\nb\n', stderr: 'head: error reading: Stale file handle\n' },
    ],
    ['not-checked', 'exhausted', SUMS, { code: 2, stderr: 'grep: memory exhausted\n' }],
    ['not-checked', 'too little space', OPEN, { code: 9, stdout: '200 100\n' }],
    ['not-checked', 'within 15 min', OPEN, { code: 8 }],
    ['not-checked', 'Cannot connect', OPEN, { code: 7, stdout: STOPPED }],
    ['not-checked', 'no space left', OPEN, { code: 7, stdout: 'Error: write db: no space left on device\n' }],
    ['not-checked', 'no space left', OPEN, { code: 7, stdout: 'panic: write db: no space left on device\n' }],
    ['not-checked', 'gave no output', OPEN, { code: 7 }],
    ['damaged', 'invalid database', STATUS, { code: 1, stderr: 'Error: invalid database\n' }],
    ['damaged', 'expected sha256', OPEN, { code: 7, stdout: 'Error: expected sha256 [1], got [2]\n' }],
    [
      'damaged',
      'freepages',
      OPEN,
      { code: 7, stdout: 'panic: freepages: failed to get all reachable pages\n' },
    ],
  ])('has the result %s, with the cause "%s"', async (result, cause, command, outcome) => {
    const host = new SnapshotHost().withSnapshot(NEW).answer(command, outcome);
    const found = await verifySnapshot(host, recordOf(3), `${SNAPSHOTS}/${NEW}.db`);
    expect(resultOf(found)).toBe(result);
    expect(verifiedLine(found)).toMatch(
      new RegExp(`^${result === 'damaged' ? 'DAMAGED' : 'NOT CHECKED'} .*${cause}`),
    );
  });
});

describe('the status of the snapshot schedule', () => {
  /** As systemd 219 prints it. */
  const TIMERS = `NEXT                         LEFT     LAST                         PASSED        UNIT                            ACTIVATES
Fri 2026-01-02 18:00:00 CET  3h left  Fri 2026-01-02 12:00:00 CET  2h 59min ago  kube-el7-install-snapshot.timer kube-el7-install-snapshot.service

1 timers listed.
`;

  function scheduled(last: string): SnapshotHost {
    const host = new SnapshotHost().put(`${SNAPSHOTS}/last-scheduled`, last);
    host.answer(/^systemctl list-timers /, TIMERS).answer(/^systemctl is-active /, 'inactive\n');
    const schedule = { hours: 6, keep: 28, days: 1, copyTo: 'nas:/backup' };
    for (const one of scheduleFiles(recordOf(3), schedule))
      if (one.kind === 'write') host.put(one.path, one.content as string);
    return host;
  }

  it('shows the time of the next snapshot and the result of the last one', async () => {
    const host = scheduled('2026-01-02T11:00:04Z 1\nnas:/backup cannot be reached\n');
    expect(statusLines(await scheduleStatus(host))).toEqual([
      'every    6h, by the master that leads etcd',
      'keeps    28, none older than 1 day',
      'copies   nas:/backup',
      'next     2026-01-02 18:00:00 CET',
      'last     2026-01-02T11:00:04Z, failed',
      '         nas:/backup cannot be reached',
    ]);
  });

  it('reports an outdated script, which the next installation replaces', async () => {
    const host = scheduled('2026-01-02T11:00:04Z 0\nsaved\n').put(SNAPSHOT_PROGRAM, '# earlier\n', 0o700);
    expect(statusLines(await scheduleStatus(host)).at(-1)).toBe('  kube-el7-install snapshot schedule --yes');
    await apply(snapshotScript, host);
    expect((await scheduleStatus(host))?.outdated).toBeUndefined();
    // Without a schedule, no script is written.
    expect(await apply(snapshotScript, new SnapshotHost())).toEqual([]);
  });

  it('reports an interrupted snapshot, an inactive timer, and a missing schedule', async () => {
    const host = scheduled('2026-01-02T11:00:04Z begun\n\n');
    expect((await scheduleStatus(host))?.last?.outcome).toBe('cut-off');
    host.answer(/^systemctl list-timers /, TIMERS.replace(/Fri 2026-01-02 18:00:00 CET/, 'n/a'.padEnd(27)));
    expect(statusLines(await scheduleStatus(host)).join()).toContain('the timer is not active');
    const none = statusLines(await scheduleStatus(new SnapshotHost()));
    expect(none[0]).toContain('No snapshots are scheduled on this host');
  });
});
