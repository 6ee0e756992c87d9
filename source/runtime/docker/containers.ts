import type { Command, HostReader } from '../../engine/host';
import { list, object, parseObject, text } from '../../engine/json';
import { ask, lines, readText } from '../../hosts/ask';
import { parseEnvironmentFile } from '../../hosts/environment-file';
import { KUBELET_CONF } from '../../hosts/paths';
import { unitEnvironment } from '../puller';
import type { Runtime, RuntimeInfo } from '../runtime';

/** A docker command. */
export function docker(...args: readonly string[]): Command {
  return { file: 'docker', args };
}

const ID = /^[0-9a-f]{12,64}$/;
/** All containers of dockershim: their names are k8s_CONTAINER_POD_NAMESPACE_UID_ATTEMPT; POD is the sandbox. */
const OF_PODS = 'name=^/?k8s_';
/** Those that a killed run of this installer has left. */
const OWN = 'kube-el7-install-';
/** docker returns the containers that match one of several filters. */
const OF_CLUSTER = ['--filter', OF_PODS, '--filter', `name=^/?${OWN}`] as const;

/** A site may send logs elsewhere, from where `docker logs` cannot read them. */
const READABLE = ['--log-driver', 'json-file'] as const;
/**
 * Like etcd's pod. With SELinux, a container may write only to files with its label, and etcd's data has another one.
 * The seccomp profile of docker before 20.10.10 allows no threads in images with glibc 2.34 or later (moby#42681).
 */
const UNCONFINED = ['--security-opt', 'label=disable', '--security-opt', 'seccomp=unconfined'] as const;
/** docker 1.13.1-84 fails to run programs in running containers (Red Hat's bug 1655214), but starts others in their network. */
const RUN_IN = [
  'run_in() {',
  '  case $(rpm -q docker 2>/dev/null) in docker-1.13.1-84.*) ;; *) docker exec "$@"; return ;; esac',
  '  beside=$1 program=$2 && shift 2',
  // The output may contain Secrets, and EL7's docker would copy it to the journal.
  `  docker run --rm --log-driver none --user 0 --network "container:$beside" --volumes-from "$beside" ${UNCONFINED.join(' ')} --env ETCDCTL_API=3 \\`,
  `    --entrypoint "$program" "$(docker inspect --format '{{.Image}}' "$beside")" "$@"`,
  '}',
].join('\n');

export const containers: Runtime['containers'] = {
  newest: async (host, pod) => {
    const filter = ['--no-trunc', '--filter', `name=k8s_.*_${pod}`];
    const format = ['--format', '{{.ID}} {{.Names}} {{.Status}}'];
    const { stdout } = await host.query(docker('ps', '--all', ...filter, ...format));
    const newest = stdout.split('\n').find(line => line !== '' && !line.includes(' k8s_POD_'));
    const [id, , ...status] = newest?.split(' ') ?? [];
    return id === undefined ? undefined : { id, status: status.join(' ') };
  },
  ofPods: async host => {
    const listed = await host.query(docker('ps', '-a', '--no-trunc', '--format', '{{.ID}} {{.Names}}'), {
      timeoutMs: 15_000,
    });
    return listed.stdout.split('\n').flatMap(line => {
      const [id = '', full = ''] = line.trim().split(' ');
      const [k8s, name = '', pod = '', namespace = '', , attempt = ''] = full.split('_');
      const is = ID.test(id) && k8s === 'k8s' && name !== 'POD';
      return is ? [{ id, name, pod, namespace, attempt }] : [];
    });
  },
  others: async host => {
    const { code, stdout } = await host.query(docker('ps', '--format', '{{.Names}}'));
    const isOther = (name: string) => !['k8s_', OWN].some(start => name.startsWith(start));
    return code === 0 ? stdout.split('\n').filter(name => name !== '' && isOther(name)) : [];
  },
  left: async host => (await ids(host, '--all', '--quiet', ...OF_CLUSTER)).length > 0,
  running: (host, name) => ids(host, '--quiet', '--filter', `${OF_PODS}${name}_`),
  named: async (host, name) =>
    (await ids(host, '--all', '--quiet', '--filter', `name=^/?${name}$`)).length > 0,
  startError: async (host, id) => {
    const { stdout } = await host.query(docker('inspect', '--format', '{{.State.Error}}', id));
    return /^\S.*: .+$/m.exec(stdout)?.[0] ?? '';
  },
  log: (id, lines, ...more) => docker('logs', ...more, '--tail', String(lines), id),
  run: ({ image, program, network, environment, directory }, ...args) =>
    docker(
      ...['run', '--rm', '--user', '0', '--network', network, ...UNCONFINED, '--env', environment],
      ...['--volume', `${directory}:${directory}:ro`, '--entrypoint', program, image],
      ...args,
    ),
  exec: (...args) => ({ file: 'sh', args: ['-c', `${RUN_IN}\nrun_in "$@"`, 'sh', ...args] }),
  stop: (all, seconds) => docker('stop', '--time', String(seconds), ...all),
  stopPods: (pods, seconds) => {
    const each = 'for pod; do docker ps --quiet --filter "label=io.kubernetes.pod.name=$pod" || exit; done';
    const stop = `xargs --no-run-if-empty docker stop --time ${seconds}`;
    return { file: 'sh', args: ['-c', `ids=$(${each}) && echo "$ids" | ${stop}`, 'sh', ...pods] };
  },
  remove: name => docker('rm', '--force', name),
  removeLeft: {
    file: 'sh',
    args: [
      '-c',
      `docker ps --all --quiet ${OF_CLUSTER.join(' ')} | xargs --no-run-if-empty docker rm --force --volumes`,
    ],
  },
  functions: [
    `isolated="--user 0 --network none ${UNCONFINED.join(' ')} --env ETCDCTL_API=3"`,
    'run_once() {',
    '  image=$1 directory=$2 data=$3 program=$4 && shift 4',
    '  docker run --rm $isolated --volume "$directory:$directory" --volume "$data:$data:ro" --entrypoint "$program" "$image" "$@"',
    '}',
    'run_behind() {',
    '  name=$1 image=$2 directory=$3 program=$4 && shift 4',
    `  docker run --detach ${READABLE.join(' ')} --name "$name" $isolated --volume "$directory:$directory" --entrypoint "$program" "$image" "$@"`,
    '}',
    `runs() { [ "$(docker inspect --format '{{.State.Running}}' "$1")" = true ]; }`,
    RUN_IN,
    'log_of() { docker logs --tail 5000 "$1" 2>&1; }',
    'remove() { docker rm --force "$1"; }',
    '',
  ].join('\n'),
};

async function ids(host: HostReader, ...args: readonly string[]): Promise<readonly string[]> {
  const { code, stdout } = await host.query(docker('ps', ...args));
  return code === 0 ? stdout.split('\n').filter(id => id.trim() !== '') : [];
}

/** Packages with a docker.service; they conflict with each other. `docker` is EL7's own and the default. */
export const DOCKER_PACKAGES = ['docker', 'docker-ce', 'docker-ee', 'docker-engine', 'moby-engine'] as const;

/** "24.0.9", from its package; undefined if there is none. */
export async function installedVersion(host: HostReader): Promise<string | undefined> {
  const { stdout } = await ask(host, 'rpm', ['-q', '--qf', '%{NAME} %{VERSION}\\n', ...DOCKER_PACKAGES]);
  const found = lines(stdout).map(line => /^(\S+) (\d\S*)$/.exec(line)?.[2]);
  return found.find(version => version !== undefined);
}

/** The output of `docker info`; the same fields from 1.13 to 20.10. */
export interface DockerInfo extends RuntimeInfo {
  readonly serverVersion: string;
  /** Such as ["Data loop file", "/var/lib/docker/…"]. */
  readonly storageStatus: ReadonlyMap<string, string>;
  /** The mirrors of docker.io, as URLs. */
  readonly mirrors: readonly string[];
  /** Where it sends the logs of containers: "json-file", "splunk". */
  readonly logDriver: string;
  /** Whether it runs containers with SELinux labels, and this host is no node yet. */
  readonly labels: boolean;
  /** Whether it also runs services of Docker Swarm, and this host is no node yet. */
  readonly swarm: boolean;
  /** HTTP_PROXY, HTTPS_PROXY and NO_PROXY in its environment. */
  readonly environment: ReadonlyMap<string, string>;
}

const INFO = docker('info', '--format', '{{json .}}');
/** dockerd writes it at each start. */
const PID_FILE = '/var/run/docker.pid';

/** Undefined if docker does not answer: it may be missing, stopped or broken. */
export async function readDockerInfo(host: HostReader, age?: 'cached'): Promise<DockerInfo | undefined> {
  const { code, stdout } = await host.query(INFO, { timeoutMs: 20_000, ...(age && { cachedFor: PID_FILE }) });
  if (code !== 0) return undefined;
  const info = parseObject(stdout);
  // Without a daemon, docker 20.10 returns exit code 0 from `info`, and reports the error only in ServerErrors.
  if (info === undefined || text(info['ServerVersion']) === '')
    return age === 'cached' ? readDockerInfo(host) : undefined;
  const {
    IndexConfigs: indexes,
    InsecureRegistryCIDRs: networks,
    Mirrors: mirrors,
  } = object(info['RegistryConfig']);
  const registries = object(indexes);
  const options = list(info['SecurityOptions']).map(text);
  // On a node, a restart would stop the control plane; and its pods run.
  const isNode = (await host.stat(KUBELET_CONF)) !== undefined;
  const labels = !isNode && options.some(option => /^(?:name=)?selinux\b/.test(option));
  const storageStatus = new Map(
    list(info['DriverStatus'])
      .filter(Array.isArray)
      .map(([name, value]) => [text(name), text(value)] as const),
  );
  return {
    serverVersion: text(info['ServerVersion']),
    storageDriver: text(info['Driver']),
    storageStatus,
    ...poolOf(storageStatus),
    cgroupDriver: text(info['CgroupDriver']),
    rootDirectory: text(info['DockerRootDir']),
    insecureRegistries: [
      ...Object.entries(registries)
        .filter(([, registry]) => object(registry)['Secure'] === false)
        .map(([name]) => name),
      // docker always adds its own host.
      ...list(networks)
        .map(text)
        .filter(network => network !== '127.0.0.0/8' && network !== '::1/128'),
    ],
    mirrors: list(mirrors).map(text),
    logDriver: text(info['LoggingDriver']),
    labels,
    swarm: !isNode && object(info['Swarm'])['LocalNodeState'] === 'active',
    outdated: labels && !(await wantsLabels(host)),
    environment: new Map([
      ['HTTP_PROXY', text(info['HttpProxy'])],
      ['HTTPS_PROXY', text(info['HttpsProxy'])],
      ['NO_PROXY', text(info['NoProxy'])],
    ]),
  };
}

/** A thin pool, as EL7's docker-storage-setup creates it; a loop file is in the root directory. Sizes are decimal: "9.86 GB" (docker/go-units, HumanSize). */
function poolOf(status: DockerInfo['storageStatus']): Pick<RuntimeInfo, 'pool'> {
  const [size = NaN, free = NaN] = ['Total', 'Available'].map(name => {
    const [, number, unit = ''] =
      /^([\d.]+) ?([kMGTP]?)B$/.exec(status.get(`Data Space ${name}`) ?? '') ?? [];
    return Number(number) * 1000 ** ' kMGTP'.indexOf(unit || ' ');
  });
  return status.has('Data loop file') || !(size > 0 && free >= 0) ? {} : { pool: { size, free } };
}

/** Docker's configuration file. */
export const DAEMON_JSON = '/etc/docker/daemon.json';

/** Its text, without a byte order mark. */
export async function readDaemonJson(host: HostReader): Promise<string> {
  return (await readText(host, DAEMON_JSON)).replace(/^\ufeff/, '');
}

/** Its variable OPTIONS has most flags of EL7's docker. */
export const OPTIONS_FILE = '/etc/sysconfig/docker';

/**
 * The flag of EL7's docker for SELinux labels. With them, kernels before 4.14 start no container that must not gain privileges, such as
 * CoreDNS, even while SELinux is permissive (check_nnp_nosuid in security/selinux/hooks.c; kubeadm#998, container-selinux#51, moby#41951).
 */
export const LABELS = /^(?![ \t]*[#;])(.*?)--selinux-enabled(?:=true)?(?![\w=-])[ \t]*/m;

async function wantsLabels(host: HostReader): Promise<boolean> {
  const [flags, json] = await Promise.all([readDockerFlags(host), readDaemonJson(host)]);
  return LABELS.test(flags) || parseObject(json)?.['selinux-enabled'] === true;
}

/** The environment files of EL7's docker.service that its command line uses. */
const ENVIRONMENT = [OPTIONS_FILE, '/etc/sysconfig/docker-storage', '/etc/sysconfig/docker-network'];
const REGISTRIES = '/etc/containers/registries.conf';

/** The lists in registries.conf, and the flags that registries.service of EL7's docker makes of them before each start. */
const LISTS: Readonly<Record<string, string>> = {
  search: '--add-registry',
  insecure: '--insecure-registry',
  block: '--block-registry',
};

function registryFlags(toml: string): string {
  const lists = toml
    .replace(/^\s*#.*$/gm, '')
    .matchAll(/\[registries\.(search|insecure|block)\]\s*registries\s*=\s*\[([^\]]*)\]/g);
  return [...lists]
    .flatMap(([, list = '', names = '']) =>
      [...names.matchAll(/["']([^"']+)["']/g)].map(([, name = '']) => `${LISTS[list] ?? ''} ${name}`),
    )
    .join(' ');
}

/**
 * All flags of docker, from its command line and the variables that this uses, as one text. A drop-in may replace the command line.
 * Docker does not start if a setting is in both the flags and daemon.json.
 */
export async function readDockerFlags(host: HostReader): Promise<string> {
  const { code, stdout } = await ask(host, 'systemctl', ['cat', 'docker.service']);
  const unit = code === 0 ? stdout.replace(/\\\r?\n/g, ' ') : '';
  const command = [...unit.matchAll(/^[ \t]*ExecStart=[ \t]*(\S.*)$/gm)].pop()?.[1] ?? '';
  const variables = new Map([
    ...(await readDockerEnvironment(host)),
    ...(await unitEnvironment(host, 'docker.service')),
  ]);
  const used = [...variables].filter(
    ([name]) => command === '' || command.includes(`$${name}`) || command.includes(`\${${name}}`),
  );
  return [command, ...used.map(([, value]) => value)].join('\n');
}

/** The values of a flag that can occur several times. */
export function valuesOf(flags: string, name: string): readonly string[] {
  return [...flags.matchAll(new RegExp(`--${name}[= ]["']?([^\\s"']+)`, 'g'))].map(([, value = '']) => value);
}

/** docker's environment in EL7's files. */
export async function readDockerEnvironment(host: HostReader): Promise<ReadonlyMap<string, string>> {
  const values = new Map<string, string>();
  for (const path of ENVIRONMENT) {
    for (const { name, value } of parseEnvironmentFile(await readText(host, path))) values.set(name, value);
  }
  return values.set('REGISTRIES', registryFlags(await readText(host, REGISTRIES)));
}
