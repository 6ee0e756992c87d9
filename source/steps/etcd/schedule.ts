import type { Desired } from '../../changes/desired';
import { etcdctlCommand, ETCDCTL_LONG } from '../../cluster/access';
import { snapshotProgram, snapshotProgramText } from '../../cluster/etcd/etcdctl';
import { clusterName, type ClusterRecord } from '../../cluster/record/record';
import { run, write } from '../../engine/change';
import type { Command } from '../../engine/host';
import { type Step, step } from '../../engine/step';
import { SNAPSHOT_PROGRAM, SNAPSHOT_TIMER, SNAPSHOTS } from '../../hosts/paths';
import { withoutLogin } from '../../inputs/fields';
import type { Master } from '../../inputs/master';
import type { Problem } from '../../inputs/settings';
import type { Arguments } from '../../installer';
import { TIME_LIMIT_MINUTES, type Schedule } from '../../snapshots/schedule';
import { startTimer, timerUnits } from '../shared/timer';

const HOURS = [1, 2, 3, 4, 6, 8, 12, 24];
const DEFAULT: Schedule = { hours: 24, keep: 7 };
/** A host and its user, before a path there. */
const HOST = /^(?:\w[\w.-]*@)?[A-Za-z0-9][A-Za-z0-9.-]*:/;
/** What is special in a quoted value of systemd, or separates a host from its path. */
const SPECIAL = /[\p{C}"'\\%$`:]/u;

/** Reports a problem if --copy-to is not a valid destination. */
export function placeProblems({ copyTo }: Pick<Arguments, 'copyTo'>): readonly Problem[] {
  if (copyTo === undefined) return [];
  const path = copyTo.replace(HOST, '');
  const isPath = path.startsWith('/') && !/^(smb|cifs|nfs|s3|https?|ftp):\/\//i.test(copyTo);
  const [special] = SPECIAL.exec(path) ?? [];
  if (isPath && special === undefined) return [];
  const cause = isPath
    ? `has the character ${special ?? ''}, which the name of this directory cannot have`
    : 'is not the absolute path of a directory';
  return [
    wrong('--copy-to', copyTo, cause, 'a directory such as /mnt/snapshots, or root@10.0.0.9:/snapshots'),
  ];
}

/** Applies the flags to the existing schedule, or to the defaults. Returns the new schedule, or all problems. */
export function scheduleOf(
  args: Arguments,
  before = DEFAULT,
): Schedule | { readonly problems: readonly Problem[] } {
  const { every, keep, keepDays, copyTo } = args;
  const hours = every === undefined ? before.hours : Number(/^(\d+)h$/.exec(every)?.[1]);
  const problems = [
    ...(HOURS.includes(hours)
      ? []
      : [
          wrong(
            '--every',
            every,
            'is not one of the possible intervals',
            HOURS.map(one => `${one}h`).join(', '),
          ),
        ]),
    ...countProblems('--keep', keep),
    ...countProblems('--keep-days', keepDays),
    ...placeProblems(args),
  ];
  if (problems.length > 0) return { problems };
  return {
    ...before,
    hours,
    ...(keep === undefined ? {} : { keep: Number(keep) }),
    ...(keepDays === undefined ? {} : { days: Number(keepDays) }),
    ...(copyTo === undefined ? {} : { copyTo }),
  };
}

function countProblems(field: string, value: string | undefined): readonly Problem[] {
  return value === undefined || /^[1-9]\d{0,3}$/.test(value)
    ? []
    : [wrong(field, value, 'is not a number from 1 to 9999', 'a number such as 7')];
}

function wrong(field: string, value: string | undefined, what: string, right: string): Problem {
  return { field, value: withoutLogin(value ?? '').slice(0, 60), where: 'flag', wrong: what, right };
}

/** systemd splits an assignment at its blanks, unless it is in quotes. */
function assignment(text: string): string {
  return /^[\w./+@:=-]+$/.test(text) ? text : `"${text}"`;
}

/** The program and its two units. systemd runs what it missed while the host was off. */
export function scheduleFiles(
  record: ClusterRecord,
  { hours, keep, days, copyTo }: Schedule,
): readonly Desired[] {
  const times = Array.from({ length: 24 / hours }, (_, at) => String(at * hours).padStart(2, '0'));
  const environment = { KEEP: keep, DAYS: days, COPY_TO: copyTo, PATIENCE: 300 };
  const words = [SNAPSHOT_PROGRAM, 'scheduled', SNAPSHOTS, clusterName(record), ...ownEtcdctl(record.here)];
  const service = [
    'Type=oneshot',
    // A timer does not start a service that is still running, and a copy to a lost NFS server hangs forever.
    `TimeoutStartSec=${TIME_LIMIT_MINUTES}min`,
    ...Object.entries(environment).flatMap(([name, value]) =>
      value === undefined ? [] : [`Environment=${assignment(`${name}=${value}`)}`],
    ),
    `ExecStart=/bin/sh ${words.join(' ')}`,
    'Nice=10',
    'IOSchedulingClass=idle',
  ];
  const what = "Save a snapshot of etcd, if this host's etcd leads";
  const when = `*-*-* ${times.join(',')}:00:00`;
  return [
    write(SNAPSHOT_PROGRAM, snapshotProgramText(), 0o700),
    ...timerUnits({ timer: SNAPSHOT_TIMER }, what, when, service),
  ];
}

export function startSchedule(record: ClusterRecord, schedule: Schedule): Step {
  const named = {
    id: 'snapshot-schedule',
    title: 'Let systemd save snapshots of etcd',
    timer: SNAPSHOT_TIMER,
  };
  return startTimer(named, scheduleFiles(record, schedule));
}

const COPY_MS = 30 * 60_000;

/** Saves a named snapshot of etcd, even without a quorum, and copies it to `copyTo` if that is set. */
export function saveNow(here: Master, name: string, copyTo?: string): Step {
  const snapshot = `${SNAPSHOTS}/${name}`;
  const copied = copyTo === undefined ? '' : `, and copy it to ${copyTo}`;
  return step({
    id: 'snapshot-save',
    title: 'Save a snapshot of etcd',
    probe: async host => (await host.stat(`${snapshot}.db`)) !== undefined,
    plan: saved =>
      saved
        ? []
        : run(
            `Save etcd to ${snapshot}.db${copied}`,
            {
              ...snapshotProgram('save', snapshot, ...ownEtcdctl(here)),
              ...(copyTo === undefined ? {} : { env: { COPY_TO: copyTo } }),
            },
            // The file is written once, and read twice.
            3 * ETCDCTL_LONG.timeoutMs + (copyTo === undefined ? 0 : COPY_MS),
          ),
  });
}

/** The etcdctl command for this host's member. It uses the loopback address, because the host's address may change. */
function ownEtcdctl(here: Master): readonly string[] {
  const { file, args }: Command = etcdctlCommand({ ...here, address: '127.0.0.1' });
  return [file, ...args];
}
