import { nearlyFullFix } from '../../../cluster/access';
import type { Master } from '../../../inputs/master';
import type { HostReader } from '../../../engine/host';
import type { Nested } from '../../../engine/nested';
import { count, DAY_MS, listed } from '../../../engine/format';
import { ETCD_MEMBER, SNAPSHOTS } from '../../../hosts/paths';
import { nearlyFullText, parseMetrics, sizeText, type EtcdMetrics } from '../../../kubernetes/etcd/cluster';
import { droppedEntries, type Entries } from '../../../snapshots/wal/log';
import {
  listSnapshots,
  scheduleStatus,
  type ListedSnapshot,
  type ScheduleStatus,
} from '../../../snapshots/inventory';
import { SERVICE_UNIT, TIME_LIMIT_MINUTES } from '../../../snapshots/schedule';
import { examination } from '../examination';
import { orHealthy, problem, type Found, healthy } from '../../../diagnosis/health/findings';

/**
 * Log entries that a member has not applied yet.
 * At 5000, etcd rejects requests (etcdserver/v3_server.go, maxGapBetweenApplyAndCommitIndex).
 */
const BEHIND = 1000;
const SOON_DAYS = 30;

interface Read {
  readonly now: Date;
  readonly here: Master;
  /** By hostname. */
  readonly members: ReadonlyMap<string, EtcdMetrics>;
  /** Snapshots of this host's member, oldest first. */
  readonly saved: readonly ListedSnapshot[];
  /** Entries that a single master's etcd has dropped from its log. With several masters, the other members resend them. */
  readonly dropped?: Entries | undefined;
}

/** The size and growth of etcd's database, and members that lag behind. */
export const database = examination<Read>({
  id: 'database',
  title: 'etcd database',
  read: async (host, { now, record, metrics }) => {
    const etcdMetrics = await metrics;
    if (etcdMetrics.size === 0) return undefined;
    const members = new Map([...etcdMetrics].map(([name, body]) => [name, parseMetrics(body)]));
    const [saved, dropped] = await Promise.all([
      verifiedSnapshots(host),
      record.masters.length > 1 ? undefined : droppedEntries(host, ETCD_MEMBER),
    ]);
    return { now, here: record.here, members, saved, dropped };
  },
  judge: read => orHealthy([shortened(read), quota(read), behind(read), growth(read)], summary(read)),
});

/**
 * etcd skips an entry whose index is already in its database (etcdserver/server.go, applyEntryNormal).
 * New entries start where the log was truncated, so they may be skipped.
 */
function shortened({ here, members, dropped }: Read): Nested<Found> {
  if (dropped === undefined) return [];
  const [from, to] = dropped.map(Number) as [number, number];
  const left = to - (members.get(here.hostname)?.applied ?? to);
  const ignored = left > 0 ? ` It also ignores up to ${left} new writes, which time out.` : '';
  return problem(
    'etcd-log-shortened',
    `etcd's log was damaged when it last started, and etcd dropped the entries ${from} to ${to}. Those that its database did not have yet are lost.${ignored}`,
    left > 0
      ? 'Run `systemctl stop kubelet`, `pkill -x etcd`, then `kube-el7-install readd-member`: it creates etcd again from its own data, which then accepts all writes.'
      : `Check the changes that were made just before that start, and the disk (\`dmesg\`). Then remove the copy of the damaged log: \`rm ${ETCD_MEMBER}/wal/*.broken\``,
  );
}

function quota({ members, here }: Read): Nested<Found> {
  const what = nearlyFullText(members);
  if (what === '') return [];
  return problem('etcd-quota', `etcd's quota is nearly used up. ${what}.`, nearlyFullFix(here));
}

function behind({ members }: Read): Nested<Found> {
  const newest = Math.max(...[...members.values()].map(({ committed = 0 }) => committed));
  const late = [...members].filter(([, { applied = newest }]) => newest - applied > BEHIND);
  if (late.length === 0) return [];
  const names = listed(late.map(([name, { applied = 0 }]) => `${name} by ${newest - applied} entries`));
  return problem(
    'etcd-behind',
    `etcd is behind the leader on ${names}. Clients there read old data, and at 5000 entries behind, it refuses requests.`,
    'Check the load and the disk there: `top`, `vmstat 1` (wa: the share of time that it waits for the disk). If it does not catch up, restart its etcd container.',
  );
}

/** The growth per day, from an earlier snapshot. Neither file shrinks before a defragmentation, so their sizes can be compared. */
function perDay({ now, here, members, saved }: Read): number | undefined {
  const size = members.get(here.hostname)?.databaseBytes;
  const ageOf = ({ time }: ListedSnapshot): number => now.getTime() - Date.parse(time);
  const before = saved.find(one => ageOf(one) >= DAY_MS && ageOf(one) <= SOON_DAYS * DAY_MS);
  if (size === undefined || before === undefined) return undefined;
  return Math.max(0, ((size - before.bytes) * DAY_MS) / ageOf(before));
}

function growth(read: Read): Nested<Found> {
  const { databaseBytes = 0, quotaBytes = 0 } = read.members.get(read.here.hostname) ?? {};
  const bytes = perDay(read) ?? 0;
  const days = Math.floor((quotaBytes - databaseBytes) / bytes);
  if (quotaBytes === 0 || bytes === 0 || days > SOON_DAYS || days < 0) return [];
  return problem(
    'etcd-growth',
    `etcd's database grows by ${sizeText(bytes)} a day and reaches its quota in about ${days} days.`,
    nearlyFullFix(read.here),
  );
}

function summary(read: Read): string {
  const [largest] = [...read.members.values()].sort(
    (a, b) => (b.databaseBytes ?? 0) - (a.databaseBytes ?? 0),
  );
  const bytes = perDay(read);
  const grows = bytes === undefined ? '' : `, growing by ${sizeText(bytes)} a day`;
  const { databaseBytes = 0, quotaBytes = 0 } = largest ?? {};
  const of = quotaBytes > 0 ? ` of ${sizeText(quotaBytes)}` : '';
  return `${sizeText(databaseBytes)}${of}${grows}; no member is behind`;
}

/** A restore loses all changes since the snapshot. */
const OLD_MS = 7 * DAY_MS;

/** The snapshots on this host that were verified when they were saved, including copies from other masters, oldest first. */
async function verifiedSnapshots(host: HostReader): Promise<readonly ListedSnapshot[]> {
  const all = await listSnapshots(host);
  return all.filter(({ revision }) => revision !== undefined).reverse();
}

interface ReadSnapshots {
  readonly now: Date;
  readonly saved: readonly ListedSnapshot[];
  readonly schedule: ScheduleStatus | undefined;
  /** When the cluster's first node was registered; only without snapshots and a schedule. */
  readonly since: string | undefined;
}

/** The schedule of snapshots, or the age of the last verified one. */
export const snapshots = examination<ReadSnapshots>({
  id: 'snapshots',
  title: 'Snapshots',
  read: async (host, cluster) => {
    const [saved, schedule] = await Promise.all([verifiedSnapshots(host), scheduleStatus(host)]);
    // Without either, the cluster's age says whether a snapshot is due.
    const nodes = schedule === undefined && saved.length === 0 ? await cluster.nodes : [];
    if (nodes === undefined) return undefined;
    const [since] = nodes.flatMap(({ metadata }) => metadata.creationTimestamp ?? []).sort();
    return { now: cluster.now, saved, schedule, since };
  },
  judge: read => (read.schedule === undefined ? unscheduled(read) : scheduled(read.schedule, read)),
});

function scheduled(
  { hours, next, last, outdated, copyTo }: ScheduleStatus,
  { now, saved }: ReadSnapshots,
): Found {
  const runsMs = last?.outcome === 'running' ? now.getTime() - Date.parse(last.time) : 0;
  if (runsMs > (TIME_LIMIT_MINUTES + 5) * 60_000) {
    return problem(
      'snapshot-schedule',
      `A scheduled snapshot of etcd has been running for ${ageText(runsMs)}. No other one is saved until it ends.`,
      `Check whether ${copyTo ?? 'the disk'} answers. Then run \`systemctl stop ${SERVICE_UNIT}\`, and \`kube-el7-install snapshot schedule --yes\`.`,
    );
  }
  if (next === undefined) {
    const message = 'Snapshots of etcd are scheduled, but the timer on this host is not active.';
    return problem('snapshot-schedule', message, 'Run `kube-el7-install snapshot schedule --yes`.');
  }
  if (last?.outcome === 'failed' || last?.outcome === 'cut-off') {
    const reported = last.output.length === 0 ? '' : ` It reported: ${last.output.join(' ')}`;
    const message = `The last scheduled snapshot of etcd failed (${last.time}).${reported}`;
    return problem('snapshot-schedule', message, 'Fix the cause. Then run `kube-el7-install snapshot save`.');
  }
  if (outdated === true) {
    const message = 'The script that saves snapshots here is from another version of kube-el7-install.';
    return problem('snapshot-schedule', message, 'Run `kube-el7-install snapshot schedule --yes` here.');
  }
  // Once the schedule has run, the snapshots may be on the master that leads etcd.
  if (last === undefined && saved.length === 0)
    return problem(
      'snapshot-none',
      `This host has no snapshot of etcd until ${next} at the earliest. ${NEEDED}`,
      SAVE,
    );
  return healthy(`saved every ${hours === 1 ? 'hour' : `${hours} hours`} by the master that leads etcd`);
}

/** In a cluster's first week, missing snapshots are only a notice. */
function unscheduled({ now, saved, since }: ReadSnapshots): Found {
  const newest = saved.at(-1);
  const age = now.getTime() - Date.parse(newest?.time ?? since ?? now.toISOString());
  if (age <= OLD_MS) {
    return newest === undefined
      ? problem(
          'snapshot-none',
          `No snapshots of etcd are scheduled, and this host has none. ${NEEDED}`,
          `${SAVE} ${SCHEDULE}`,
        )
      : healthy(`the last verified one here is ${ageText(age)} old`);
  }
  return newest === undefined
    ? problem('snapshot-missing', `No snapshots of etcd are scheduled, and ${SNAPSHOTS} has none.`, SCHEDULE)
    : problem(
        'snapshot-old',
        `No snapshots of etcd are scheduled, and the last verified one on this host is ${ageText(age)} old: ${newest.path}. A restore from it would lose everything since.`,
        SCHEDULE,
      );
}

const NEEDED = "If etcd's data is lost, only a snapshot brings the cluster back.";
const SAVE = 'Save one now: `kube-el7-install snapshot save`.';
const SCHEDULE =
  'Run `kube-el7-install snapshot schedule --every 24h --keep 7` on each master, with `--copy-to` for copies on another host.';

/** "3 days", "5 hours" */
export function ageText(ms: number): string {
  if (ms < 60_000) return 'less than a minute';
  const [amount, unit] =
    ms >= 2 * DAY_MS
      ? [ms / DAY_MS, 'day']
      : ms >= 2 * 60 * 60_000
        ? [ms / (60 * 60_000), 'hour']
        : [ms / 60_000, 'minute'];
  return count(Math.floor(amount), unit);
}
