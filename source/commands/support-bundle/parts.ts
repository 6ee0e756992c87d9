import { basename } from 'node:path';
import { etcdRequest, membersRequest } from '../../cluster/access';
import {
  type View,
  fstabView,
  jsonView,
  tomlView,
  keepalivedView,
  namesView,
  objectsView,
  variablesView,
  yamlView,
} from '../../cluster/disclosure/files';
import { messageOf } from '../../engine/failure';
import type { Command, HostReader } from '../../engine/host';
import {
  KUBELET_CONFIG,
  KUBELET_FLAGS,
  KUBELET_SYSCONFIG,
  ETCD_DATA,
  ETCD_PKI,
  KEEPALIVED,
  LOGS,
  PKI,
  SNAPSHOTS,
  STATE,
  STATIC_PODS,
} from '../../hosts/paths';
import { journalOf } from '../../hosts/ask';
import { findMaster } from '../../inputs/own-address';
import type { Runtime } from '../../runtime/runtime';
import { kubectl } from '../../kubernetes/api/api';
import { MASTERS_SELECTOR } from '../../kubernetes/masters/objects';
import type { BundlePart } from './collect';

/** An item from a command, in a short notation. */
export function printed(name: string, file: string, ...args: readonly string[]): BundlePart {
  return { name, kind: 'command', command: { file, args } };
}

/** The number of runs whose journals and logs are included, latest first. */
const RUNS = 5;
/** The number of containers whose logs are included, latest first. */
const CONTAINERS = 60;
const CONTAINER_LINES = 2000;
const unitLines = (runtime: Runtime) =>
  [
    ['kubelet', '3000'],
    [runtime.name, '1500'],
  ] as const;
/** The journal of a run; its end shows how the run ended. */
const JOURNAL_BYTES = 4 * 1024 * 1024;

function shown(name: string, command: Command): BundlePart {
  return { name, kind: 'command', command };
}

function file(name: string, path: string, shown: View): BundlePart {
  return { name, kind: 'file', path, shown };
}

/** Items that every host has, installed or not. */
function system(runtime: Runtime): readonly BundlePart[] {
  return [
    printed('host/os-release', 'cat', '/etc/os-release'),
    printed('host/kernel', 'uname', '-a'),
    printed('host/uptime', 'uptime'),
    printed('host/hostname', 'hostname'),
    printed('host/addresses', 'ip', 'addr'),
    printed('host/routes', 'ip', 'route', 'show', 'table', 'all'),
    printed('host/listening', 'ss', '-lntu'),
    printed('host/disks', 'df', '-hT'),
    printed('host/inodes', 'df', '-i'),
    printed('host/memory', 'free', '-m'),
    printed('host/time', 'timedatectl'),
    printed('host/selinux', 'getenforce'),
    printed('host/modules', 'lsmod'),
    // Only names: the arguments of other programs may be confidential.
    printed('host/processes', 'ps', '-eo', 'pid,ppid,user,stat,etime,rss,comm'),
    printed('host/failed-units', 'systemctl', 'list-units', '--failed', '--no-pager'),
    printed('host/kernel-messages', 'journalctl', '-k', '-n', '500', '--no-pager'),
    {
      name: 'host/iptables-counts',
      kind: 'command',
      command: { file: 'iptables-save', args: [] },
      shown: ruleCounts,
    },
    file('host/hosts', '/etc/hosts', namesView),
    file('host/resolv.conf', '/etc/resolv.conf', namesView),
    file('host/fstab', '/etc/fstab', fstabView),
    printed(
      'versions/packages',
      'rpm',
      '-q',
      'kubelet',
      'kubeadm',
      'kubectl',
      'kubernetes-cni',
      ...runtime.packages.slice(0, 2),
    ),
    shown(`versions/${runtime.name}`, runtime.report.version),
    printed('versions/kubelet', 'kubelet', '--version'),
    printed('versions/kubeadm', 'kubeadm', 'version', '-o', 'short'),
  ];
}

/** The number of rules by table and chain: enough to see whether other programs have added rules. */
function ruleCounts(rules: string): string {
  const counts = new Map<string, number>();
  let table = '';
  for (const line of rules.split('\n')) {
    if (line.startsWith('*')) table = line.slice(1);
    const chain = /^-A (\S+)/.exec(line)?.[1];
    if (chain === undefined) continue;
    const kind = chain.replace(/^(KUBE-(?:SVC|SEP|FW|XLB))-.*/, '$1-…');
    counts.set(`${table} ${kind}`, (counts.get(`${table} ${kind}`) ?? 0) + 1);
  }
  return `${[...counts].map(([chain, count]) => `${String(count).padStart(6)}  ${chain}`).join('\n')}\n`;
}

/** The files of the installer and kubeadm: their content if it is not secret, otherwise names, modes and sizes. */
function files(runtime: Runtime): readonly BundlePart[] {
  const names = (name: string, ...paths: readonly string[]) =>
    printed(`names/${name}`, 'ls', '-lR', '--time-style=full-iso', '--', ...paths);
  return [
    names('state', STATE),
    names('kubernetes', '/etc/kubernetes'),
    names('etcd-data', ETCD_DATA),
    file('files/kubelet-config.yaml', KUBELET_CONFIG, yamlView),
    file('files/kubeadm-flags.env', KUBELET_FLAGS, variablesView),
    file('files/sysconfig-kubelet', KUBELET_SYSCONFIG, variablesView),
    file(
      `files/${runtime.name}-${basename(runtime.configurationFile)}`,
      runtime.configurationFile,
      runtime.configurationFile.endsWith('.json') ? jsonView : tomlView,
    ),
  ];
}

function units(runtime: Runtime): readonly BundlePart[] {
  return unitLines(runtime).flatMap(([unit, count]) => [
    printed(`units/${unit}`, 'systemctl', 'status', unit, '--no-pager', '-l', '-n', '0'),
    printed(`units/${unit}.journal`, 'journalctl', ...journalOf(unit), '-n', count, '--no-pager'),
  ]);
}

async function named(
  host: HostReader,
  folder: string,
  fits: RegExp,
  part: (name: string) => BundlePart,
): Promise<readonly BundlePart[]> {
  try {
    const names = (await host.list(folder)) ?? [];
    return names.filter(name => fits.test(name)).map(part);
  } catch (error) {
    const why = messageOf(error);
    return [{ name: folder.slice(1), kind: 'missing', why }];
  }
}

async function runs(host: HostReader): Promise<readonly BundlePart[]> {
  const [journals, logs] = await Promise.all([
    named(host, STATE, /^journal.*\.jsonl$/, name => ({
      name: `journals/${name}`,
      kind: 'file',
      path: `${STATE}/${name}`,
      bytes: JOURNAL_BYTES,
    })),
    named(host, LOGS, /^[A-Za-z0-9-]+$/, name => ({
      name: `logs/${name}.log`,
      kind: 'file',
      path: `${LOGS}/${name}/all.log`,
    })),
  ]);
  // The current journal has no run in its name, and comes last.
  return [...journals.slice(-RUNS - 1), ...logs.slice(-RUNS)];
}

async function manifests(host: HostReader): Promise<readonly BundlePart[]> {
  const all = await Promise.all([
    named(host, STATIC_PODS, /./, name => file(`manifests/${name}`, `${STATIC_PODS}/${name}`, yamlView)),
    named(host, KEEPALIVED, /\.conf$/, name =>
      file(`keepalived/${name}`, `${KEEPALIVED}/${name}`, keepalivedView),
    ),
    named(host, SNAPSHOTS, /\.json$/, name => file(`snapshots/${name}`, `${SNAPSHOTS}/${name}`, jsonView)),
    ...[PKI, ETCD_PKI].map(folder =>
      named(host, folder, /\.crt$/, name =>
        printed(
          `certificates/${folder === PKI ? '' : 'etcd-'}${name}.txt`,
          ...(['openssl', 'x509', '-noout', '-subject', '-issuer', '-serial', '-dates', '-in'] as const),
          `${folder}/${name}`,
        ),
      ),
    ),
  ]);
  return all.flat();
}

/** The logs of the containers in kube-system and kube-flannel, including exited ones. */
async function containers(host: HostReader, runtime: Runtime): Promise<readonly BundlePart[]> {
  const all = await runtime.containers.ofPods(host);
  const own = all.filter(({ namespace }) => namespace === 'kube-system' || namespace === 'kube-flannel');
  const { info, images } = runtime.report;
  return [
    shown('containers/all', runtime.report.all),
    shown(`containers/${runtime.name}-info`, info),
    shown('containers/images', images),
    ...own
      .slice(0, CONTAINERS)
      .map(({ id, name, pod, attempt }) =>
        shown(
          `containers/${pod}_${name}_${attempt}.log`.replace(/[^A-Za-z0-9._/-]/g, '-'),
          runtime.containers.log(id, CONTAINER_LINES, '--timestamps'),
        ),
      ),
  ];
}

/** The state of etcd from each of its members: those in this host's list, and at least this one. */
async function etcd(host: HostReader): Promise<readonly BundlePart[]> {
  if ((await host.stat(ETCD_PKI).catch(() => undefined)) === undefined) {
    return [{ name: 'etcd', kind: 'missing', why: 'there is no etcd on this host' }];
  }
  const { address: here } = await findMaster(host);
  const answer = await host.request(membersRequest(here));
  const body = 'error' in answer ? '' : answer.body;
  const listed = [...body.matchAll(/https:\/\/(\d{1,3}(?:\.\d{1,3}){3}):2380/g)].map(match => match[1] ?? '');
  return [...new Set([here, ...listed])].slice(0, 9).flatMap(address => {
    const ask = (name: string, path: string, port: 'peers' | 'metrics' | 'clients'): BundlePart => ({
      name: `etcd/${address}-${name}`,
      kind: 'request',
      request: etcdRequest(address, path, { port }),
    });
    const post = (name: string, path: string, body: string): BundlePart => ({
      name: `etcd/${address}-${name}`,
      kind: 'request',
      request: { ...etcdRequest(address, path, { port: 'clients' }), method: 'POST', body },
    });
    return [
      ask('members', '/members', 'peers'),
      ask('version', '/version', 'peers'),
      ask('health', '/health', 'metrics'),
      ask('metrics', '/metrics', 'metrics'),
      // The only prefix that etcd 3.3 to 3.5 all have (embed/serve.go).
      post('status', '/v3beta/maintenance/status', '{}'),
      post('alarms', '/v3beta/maintenance/alarm', '{"action":"GET"}'),
    ];
  });
}

/** All items of a host, whatever is installed there. */
export async function hostParts(host: HostReader, runtime: Runtime): Promise<readonly BundlePart[]> {
  const found = await Promise.all(
    [runs, manifests, etcd, containers].map(async look => {
      try {
        return await look(host, runtime);
      } catch (error) {
        const why = messageOf(error);
        return [{ name: look.name, kind: 'missing', why } as const];
      }
    }),
  );
  return [...system(runtime), ...units(runtime), ...files(runtime), ...clusterParts(), ...found.flat()];
}

const API_LIMIT = '--request-timeout=10s';

/** The items that are read from the cluster's API. */
function clusterParts(): readonly BundlePart[] {
  const ask = (name: string, ...args: readonly string[]) => ({
    name: `cluster/${name}`,
    kind: 'command' as const,
    command: kubectl(API_LIMIT, ...args),
    timeoutMs: 20_000,
  });
  const objects = (name: string, ...args: readonly string[]): BundlePart => ({
    ...ask(name, 'get', ...args, '-o', 'json'),
    shown: objectsView,
  });
  const system = ['-n', 'kube-system'];
  return [
    ask('version', 'version'),
    ask('nodes', 'get', 'nodes', '-o', 'wide'),
    objects('nodes.yaml', 'nodes'),
    ask('pods', 'get', 'pods', '--all-namespaces', '-o', 'wide'),
    objects('pods.yaml', 'pods', ...system),
    // In a large cluster, only the ends of those lists fit. Masters have the first label up to 1.23, and the second from 1.20 on.
    ...['master', 'control-plane'].map(role =>
      objects(`${role}-nodes.yaml`, 'nodes', `--selector=node-role.kubernetes.io/${role}`),
    ),
    objects('masters-daemon.yaml', 'pods', ...system, `--selector=${MASTERS_SELECTOR}`),
    objects('static-pods.yaml', 'pods', ...system, '--selector=component'),
    // kubectl before 1.19.3 fails to sort by lastTimestamp, which the scheduler's events do not have (pkg/cmd/get/sorter.go).
    ask('events', 'get', 'events', ...system, '--sort-by=.metadata.creationTimestamp'),
    ask('workloads', 'get', 'daemonsets,deployments,services,endpoints,jobs', ...system, '-o', 'wide'),
    // flannel's namespace from 1.22 on.
    ask('flannel', 'get', 'daemonsets,events', '-n', 'kube-flannel'),
    ask('names', 'get', 'configmaps,secrets,serviceaccounts', ...system),
    objects('kubeadm-config.yaml', 'configmap', 'kubeadm-config', ...system),
    ask('health', 'get', '--raw', '/healthz?verbose'),
  ];
}
