import { etcdRequest } from '../../cluster/access';
import { answerOf, askMember, askMembers } from '../../cluster/etcd/answers';
import type { EtcdView } from '../../cluster/etcd/view';
import { snapshotProgram } from '../../cluster/etcd/etcdctl';
import { answered, type Probe } from '../../engine/change';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { ETCD_DATA } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { sizeText, TRANSFER_METRICS } from '../../kubernetes/etcd/cluster';

const MIB = 1024 ** 2;
/** A smaller database is sent within seconds, and fits into the space that every master needs. */
const LARGE = 256 * MIB;
/** etcd keeps five log files of 64 MB, and allocates the next one in advance. */
const LOG_BYTES = 384 * MIB;
/** The leader starts again after each failed transfer, without a limit. The pattern in databaseReceived needs a single digit. */
const ATTEMPTS = 5;

/** Adds the metrics of the healthy members to a view that lacks them. The others are not asked again: each may take a timeout. */
export async function withMetrics(
  host: HostReader,
  view: EtcdView,
  all: readonly Master[],
): Promise<EtcdView> {
  const healthy = all.filter(master => answerOf(view, master).healthy);
  const { answers } = await askMembers(host, healthy);
  return { ...view, answers: new Map([...view.answers, ...answers]) };
}

/** The bytes that a new member receives, if they are many: the leader sends its whole file, with the unused pages. */
function largeDatabase({ answers }: EtcdView): number | undefined {
  const { databaseBytes = 0 } = [...answers.values()].find(({ leader }) => leader) ?? {};
  return databaseBytes < LARGE ? undefined : databaseBytes;
}

/**
 * Why a master must not become a member: etcd's data would not fit on its disk.
 * Undefined also if its free space is unknown, as before it has joined, or if `kubectl exec` is denied.
 */
export async function noRoomForMember(
  host: HostReader,
  view: EtcdView,
  { hostname }: Master,
): Promise<FailureReport | undefined> {
  const bytes = largeDatabase(view);
  // Only a plan or a check sees an alarm here. Clearing it comes first, and may shrink the database.
  if (bytes === undefined || view.alarms.length > 0) return undefined;
  const { stdout } = await host.query(snapshotProgram('on', hostname, 'df', '-Pk', ETCD_DATA));
  const free = 1024 * Number(/ (\d+) +\d+% /.exec(stdout)?.[1] ?? Infinity);
  if (free >= bytes + LOG_BYTES) return undefined;
  return {
    code: 'member-no-room',
    message: `etcd's data does not fit on ${hostname}: the database and its log need ${sizeText(bytes + LOG_BYTES)}, and ${ETCD_DATA} there has ${sizeText(free)} free.`,
    hint: `${hostname} was not added to etcd. Enlarge that file system, or free space on it: \`du -sh ${ETCD_DATA}/*\` there shows earlier data and copies of snapshots. Then run the same command again.`,
  };
}

/** Met while a new member is not receiving a large database; it ends the wait if the transfer keeps failing. None for a small one. */
export function databaseReceived(view: EtcdView, { hostname, address }: Master): readonly Probe[] {
  const bytes = largeDatabase(view);
  if (bytes === undefined) return [];
  const title = `${hostname} has received etcd's database of ${sizeText(bytes)}`;
  const isIdle = `^(?![^]*\\n${TRANSFER_METRICS.running}\\S* [1-9])`;
  return [
    {
      ...answered(title, etcdRequest(address, '/metrics'), isIdle),
      unmet: 'the leader is sending it',
      never: `\\n${TRANSFER_METRICS.failed}\\S* (?:[${ATTEMPTS}-9]|\\d\\d)`,
    },
  ];
}

/** The cause and the remedy if a new member keeps failing to receive the database. */
export async function failedTransfer(
  host: HostReader,
  master: Master,
): Promise<Pick<FailureReport, 'message' | 'hint'> | undefined> {
  const { healthy, failedTransfers = 0 } = await askMember(host, master);
  if (healthy || failedTransfers < ATTEMPTS) return undefined;
  return {
    message: `It failed ${failedTransfers} times to receive the database from the leader.`,
    hint: `Check that ${ETCD_DATA} on ${master.hostname} has space for the database (\`df -h ${ETCD_DATA}\`), and that the network passes large packets (MTU) and long connections on TCP 2380.`,
  };
}
