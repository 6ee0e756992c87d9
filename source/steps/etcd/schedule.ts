import type { Desired } from '../../changes/desired';
import { etcdctlCommand, ETCDCTL_LONG } from '../../cluster/access';
import { clusterName, type Cluster } from '../../cluster/cluster';
import { snapshotProgram, snapshotProgramText } from '../../cluster/etcd/etcdctl';
import { run, write } from '../../engine/change';
import type { Command } from '../../engine/host';
import { type Step, step } from '../../engine/step';
import { SNAPSHOT_PROGRAM, SNAPSHOT_TIMER, SNAPSHOTS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { TIME_LIMIT_MINUTES, type Schedule } from '../../snapshots/schedule';
import { startTimer, timerUnits } from '../shared/timer';

/** systemd splits an assignment at its blanks, unless it is in quotes. */
function assignment(text: string): string {
  return /^[\w./+@:=-]+$/.test(text) ? text : `"${text}"`;
}

/** The program and its two units. systemd runs what it missed while the host was off. */
export function scheduleFiles(record: Cluster, { hours, keep, days, copyTo }: Schedule): readonly Desired[] {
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

export function startSchedule(record: Cluster, schedule: Schedule): Step {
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
