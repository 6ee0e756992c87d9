import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { readText, isFinished, readTexts, targetOf } from '../../hosts/ask';
import {
  APISERVER_MANIFEST,
  ETCD_ADDED_TO,
  ETCD_DATA,
  ETCD_LOG,
  ETCD_CLUSTER_ID,
  UNIT_FOLDERS,
} from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { membersRequest } from '../access';
import { askGateway } from './answers';

export interface EtcdData {
  readonly directory: string;
  /** The systemd unit of this etcd, if there is one. */
  readonly unit?: string;
  /** This etcd's configuration file. */
  readonly configuration?: string;
  /** It uses files below /etc/kubernetes, for example certificates. */
  readonly needsKubernetes?: true;
}

/** Files that configure the data directory of etcd units: of EL7's package, Kubespray and Debian. */
const CONFIGURATIONS = ['/etc/etcd/etcd.conf', '/etc/etcd.env', '/etc/default/etcd'];
/** A site may name the unit as it likes. Others, such as those of backups, run only etcdctl. */
const UNIT = /etcd.*\.service$/;
const RUNS_ETCD = /^ExecStart=(?:.*\\\n)*.*\betcd2?(?:-wrapper)?(?:["'\s]|$)/m;
/** A file in YAML, and one with variables, which a unit may name. */
const CONFIG_FILE = /(?:^\s*(?:Environment=.*)?ETCD_CONFIG_FILE=|--?config-file[= ])["']?(\/[^"'\s\\]+)/m;
const ENVIRONMENT_FILE = /^EnvironmentFile=-?(\/\S+)/gm;
/**
 * etcd's own data in the default directory, and the installer's files next to it. Our copies end with a time or a member ID.
 * Operators name theirs member.before-upgrade, or end them with a date of 14 digits.
 */
const OURS =
  /^(member|member\.before-(restore-\d{8}T\d{6}Z|(?!\d{14}$)[\da-f]{13,16}(\.\d+)?)|kube-el7-install-.*)$/;

/** Whether a name in etcd's data directory belongs to etcd or to this installer. */
export function isMemberData(name: string): boolean {
  return OURS.test(name);
}

/**
 * Finds all directories with data of an etcd member: the default one and its subdirectories
 * (EL7's package uses /var/lib/etcd/default.etcd), the configured ones, and `also`.
 */
export async function readEtcdData(
  host: HostReader,
  also: readonly string[] = [],
): Promise<readonly EtcdData[]> {
  const [names, unit] = await Promise.all([host.list(ETCD_DATA), firstUnit(host)]);
  const named = [...(unit?.text ?? '').matchAll(ENVIRONMENT_FILE)].map(([, path = '']) => path);
  const paths = [...new Set([...CONFIGURATIONS, ...named])];
  const texts = await readTexts(host, paths);
  const flags = [...texts, unit?.text ?? ''];
  const configuration = flags.map(text => CONFIG_FILE.exec(text)?.[1]).find(path => path !== undefined);
  const sources = configuration === undefined ? flags : [...flags, await readText(host, configuration)];
  const configured = sources.flatMap(directoryIn);
  const needs = sources.some(text => text.includes('/etc/kubernetes/'))
    ? { needsKubernetes: true as const }
    : {};
  const inside = (names ?? []).filter(name => !isMemberData(name)).map(name => `${ETCD_DATA}/${name}`);
  const directories = [...new Set([ETCD_DATA, ...inside, ...configured, ...also])];
  const found = await Promise.all(
    directories.map(async (directory): Promise<readonly EtcdData[]> => {
      // An empty directory contains nothing to lose.
      const full = ((await host.list(`${directory}/member`)) ?? []).length > 0;
      if (!full) return [];
      if (unit === undefined || also.includes(directory)) return [{ directory }];
      return [{ directory, unit: unit.name, ...(configuration && { configuration }), ...needs }];
    }),
  );
  return found.flat();
}

async function firstUnit(
  host: HostReader,
): Promise<{ readonly name: string; readonly text: string } | undefined> {
  for (const folder of UNIT_FOLDERS) {
    for (const name of ((await host.list(folder)) ?? []).filter(one => UNIT.test(one))) {
      const files = [`${folder}/${name}`, ...(await dropIns(host, name))];
      const text = (await readTexts(host, files)).join('\n');
      if (RUNS_ETCD.test(text)) return { name, text };
    }
  }
  return undefined;
}

async function dropIns(host: HostReader, unit: string): Promise<readonly string[]> {
  const found = UNIT_FOLDERS.map(async folder => {
    const names = (await host.list(`${folder}/${unit}.d`)) ?? [];
    return names.filter(name => name.endsWith('.conf')).map(name => `${folder}/${unit}.d/${name}`);
  });
  return (await Promise.all(found)).flat();
}

/** The mount points at and below `member` in a data directory, the deepest first. It cannot be renamed or removed then. `table` has the format of fstab. */
export async function memberMounts(
  host: HostReader,
  directory = ETCD_DATA,
  table = '/proc/mounts',
): Promise<readonly string[]> {
  // The kernel lists the path behind a link; fstab may have either.
  const places = [directory, await targetOf(host, directory)];
  return [...(await readText(host, table)).matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\S+)/gm)]
    .map(([, point = '']) => point)
    .filter(point => places.some(place => `${point}/`.startsWith(`${place}/member/`)))
    .sort()
    .reverse();
}

function directoryIn(text: string): readonly string[] {
  const found = [
    ...text.matchAll(
      /(?:^\s*(?:export\s+|Environment=.*)?ETCD_DATA_DIR=|--data-dir[= ]|^data-dir:\s*)["']?(\/[^"'\s\\]+)/gm,
    ),
  ];
  return found.map(([, directory = '']) => directory.replace(/\/+$/, ''));
}

/** Keys that kubeadm creates in every cluster, and that a running cluster does not lose. */
const OF_KUBEADM: readonly (readonly [key: string, end?: string])[] = [
  ['/registry/configmaps/kube-system/kubeadm-config'],
  ['/registry/clusterrolebindings/kubeadm:', '/registry/clusterrolebindings/kubeadm;'],
  ['/registry/daemonsets/kube-system/kube-proxy'],
];

/** Whether etcd's data is there: `member` and `wal` may be the mount points of disks that are not. */
export async function hasLog(host: HostReader): Promise<boolean> {
  return ((await host.list(ETCD_LOG)) ?? []).some(name => name.endsWith('.wal'));
}

/** Whether an installation has finished here, so that etcd must not start without its data. */
export async function hasFinished(host: HostReader): Promise<boolean> {
  return (await isFinished(host)) || (await host.stat(ETCD_CLUSTER_ID)) !== undefined;
}

/** The cluster ID that this host expects; empty if it has no record. If it was added again since, that cluster's ID counts. */
export async function recordedClusterId(host: HostReader): Promise<string> {
  const recorded = (await readText(host, ETCD_CLUSTER_ID)).trim();
  return recorded === '' ? '' : (await readText(host, ETCD_ADDED_TO)).trim() || recorded;
}

/** The cluster ID of a master's etcd; undefined if it does not answer. */
export async function clusterIdOf(host: HostReader, { address }: Master): Promise<string | undefined> {
  const answer = await host.request(membersRequest(address));
  return 'status' in answer ? answer.headers['x-etcd-cluster-id'] : undefined;
}

/**
 * What is wrong with etcd's data on a master with a finished installation: it is missing, or it is not the expected data, for
 * example because a disk is not mounted. Undefined if nothing is wrong, and before there is a control plane.
 */
export async function dataFault(
  host: HostReader,
  master: Master,
  others: readonly Master[],
): Promise<FailureReport | undefined> {
  const finished = await hasFinished(host);
  // If /var is not mounted, the records are missing, too.
  if (!finished && (await host.stat(APISERVER_MANIFEST)) === undefined) return undefined;
  const [there, known, answered] = await Promise.all([
    hasLog(host),
    recordedClusterId(host),
    clusterIdOf(host, master),
  ]);
  const { hostname } = master;
  if (!there && answered === undefined) return missing(hostname);
  if (!finished || answered === undefined) return undefined;
  if (known !== '' && known !== answered)
    return (await isShared(host, others, answered)) ? undefined : foreign(hostname, known, answered);
  return known === '' && (await isEmpty(host, master)) ? emptied(hostname) : undefined;
}

/** Whether another master's etcd has this cluster ID, too. A restore there has changed the ID, and this member was added again. */
async function isShared(host: HostReader, others: readonly Master[], id: string): Promise<boolean> {
  return (await Promise.all(others.map(other => clusterIdOf(host, other)))).includes(id);
}

const MOUNT = `Check \`findmnt --target ${ETCD_DATA}\`, /etc/fstab and \`dmesg\`: is the disk of ${ETCD_DATA} mounted, and is it the right one?`;
/** To be tried before a restore, if the data is missing. */
export const MOUNT_AGAIN = `${MOUNT} Mount it: etcd then starts by itself.`;
const RESTORE =
  'If its data is lost for good: with several masters, run `kube-el7-install readd-member` on a healthy one; with a single master, restore a snapshot with `kube-el7-install readd-member --snapshot FILE`.';

function missing(hostname: string): FailureReport {
  return {
    code: 'etcd-data-missing',
    message: `The data of etcd on ${hostname} (${ETCD_DATA}/member) is gone, but a cluster was installed here. Without its data, etcd would start as a new, empty cluster, and the kubelets would stop all pods.`,
    hint: `${MOUNT_AGAIN} ${RESTORE} To create a new cluster here, run \`kube-el7-install reset\` first.`,
  };
}

function emptied(hostname: string): FailureReport {
  return {
    code: 'etcd-empty',
    message: `etcd on ${hostname} is empty, but a cluster was installed here. etcd was started without its data, as a new cluster.`,
    hint: `Stop the kubelet first (\`systemctl stop kubelet\`, and etcd's container). ${MOUNT} Mount it, and start the kubelet again. ${RESTORE}`,
  };
}

function foreign(hostname: string, known: string, answered: string): FailureReport {
  return {
    code: 'etcd-other-data',
    message: `etcd on ${hostname} has the data of another cluster: its cluster ID is ${answered}, but the cluster that was installed here has ${known}.`,
    hint: `Stop the kubelet first (\`systemctl stop kubelet\`, and etcd's container). ${MOUNT} ${RESTORE} If you have restored etcd from a snapshot by hand, or on another master, this is expected: remove ${ETCD_CLUSTER_ID}, and run again.`,
  };
}

/** Asks etcd directly, because an apiserver creates some objects again. An etcd that does not answer does not count as empty. */
async function isEmpty(host: HostReader, master: Master): Promise<boolean> {
  const counts = await Promise.all(OF_KUBEADM.map(([key, end]) => countOf(host, master, key, end)));
  return counts.every(count => count === 0);
}

function countOf(host: HostReader, master: Master, key: string, end: string | undefined) {
  const encoded = (text: string): string => Buffer.from(text).toString('base64');
  const body = {
    key: encoded(key),
    ...(end === undefined ? {} : { range_end: encoded(end) }),
    count_only: true,
    serializable: true,
  };
  // A count of zero is omitted.
  return askGateway(host, master, 'kv/range', body, answer =>
    answer.includes('"header"') ? Number(/"count":\s*"?(\d+)/.exec(answer)?.[1] ?? 0) : undefined,
  );
}
