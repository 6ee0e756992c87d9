import type { Command, HostReader } from '../../engine/host';
import { list, object, parseObject, text } from '../../engine/json';
import { isFault, parseImage } from '../../inputs/images';
import type { Runtime, PodContainer } from '../runtime';

export const SOCKET = '/run/containerd/containerd.sock';
export const ENDPOINT = `unix://${SOCKET}`;
/** A generated ID, as the containers of pods have. */
const ID = /^[0-9a-f]{64}$/;

/**
 * For pods. By default, it waits only 2 s for each answer.
 * For images, it would prefer the socket in /etc/crictl.yaml, which may be docker's (cri-tools, cmd/crictl/main.go).
 */
export function crictl(...args: readonly string[]): Command {
  const endpoints = ['--runtime-endpoint', ENDPOINT, '--image-endpoint', ENDPOINT];
  return { file: 'crictl', args: [...endpoints, '--timeout', '20s', ...args] };
}

/** For all other containers, with the images that pods have. */
export function ctr(...args: readonly string[]): Command {
  return { file: 'ctr', args: ['--namespace', 'k8s.io', ...args] };
}

/** containerd expands no short names: "docker.io/etcd:3" is "docker.io/library/etcd:3". */
export function referenceOf(image: string): string {
  const parsed = parseImage(image);
  return isFault(parsed) ? image : `${parsed.registry}/${parsed.path}:${parsed.tag}`;
}

interface Listed extends PodContainer {
  readonly runs: boolean;
}

/** The containers of pods, latest first. */
async function listed(host: HostReader, ...flags: readonly string[]): Promise<readonly Listed[]> {
  const { stdout } = await host.query(crictl('ps', ...flags, '--output', 'json'), { timeoutMs: 25_000 });
  return list(parseObject(stdout)?.['containers'])
    .map(object)
    .sort((one, other) => Number(other['createdAt']) - Number(one['createdAt']))
    .map(one => {
      const { name, attempt } = object(one['metadata']);
      const labels = object(one['labels']);
      return {
        id: text(one['id']),
        name: text(name),
        pod: text(labels['io.kubernetes.pod.name']),
        namespace: text(labels['io.kubernetes.pod.namespace']),
        attempt: String(attempt),
        runs: one['state'] === 'CONTAINER_RUNNING',
      };
    });
}

async function statusOf(host: HostReader, id: string): Promise<Record<string, unknown>> {
  const { stdout } = await host.query(crictl('inspect', '--output', 'json', id));
  return object(parseObject(stdout)?.['status']);
}

/** The output of a container that runs in the background. */
const logOf = (name: string): string => `/run/${name}.log`;

/** The directory where a container's image is mounted. */
const filesOf = (name: string): string => `/run/${name}.files`;

const CRICTL = ['crictl', ...crictl().args].join(' ');

/**
 * `ctr_` leaves out the warning that EL7's version prints at every call if config.toml has a login. It would be taken for the cause of a failure.
 * `fetch IMAGE` pulls a missing image, which docker does by itself: a new host does not have etcd's. If that fails, the next command reports it.
 */
export const CLIENTS = `ctr_() { CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=1 ctr --namespace k8s.io "$@"; }
fetch() { ${CRICTL} inspecti "$1" >/dev/null 2>&1 || ${CRICTL} pull "$1" >/dev/null || :; }`;

/**
 * `as_root IMAGE NAME FLAG… ARGUMENT…` runs a program in an image. By the image's name, `ctr run` would take the user of the image, which may not read
 * root's files, and only containerd 1.7 and later have --user. In a mounted image, it takes root, and none of the image's variables.
 */
const FUNCTIONS = `${CLIENTS}
release() {
  ctr_ images unmount --rm "$1" >/dev/null 2>&1 || :
  rmdir "$1" 2>/dev/null || :
}
as_root() {
  from=$1 files=${filesOf('$2')}
  shift 2
  release "$files"
  fetch "$from"
  mkdir -p "$files" && ctr_ images mount --rw "$from" "$files" >/dev/null &&
    ctr_ run --env PATH=/usr/local/bin:/usr/bin:/bin:/opt/bitnami/etcd/bin "$@"
}
remove() {
  ctr_ tasks delete --force "$1" >/dev/null 2>&1 || :
  rm -f "${logOf('$1')}"
  release "${filesOf('$1')}"
  ctr_ containers delete "$1"
}
`;
/** The same until the program exits or is stopped, for a shell of its own. */
const ONCE = `trap 'release "${filesOf('$2')}"' EXIT
trap 'exit 143' HUP INT TERM
as_root "$@"`;

/** Names of processes and of containers without one must be unique. */
let count = 0;
const unique = (): string => `kube-el7-install-${process.pid}-${(count += 1)}`;

export const containers: Runtime['containers'] = {
  newest: async (host, pod) => {
    const found = (await listed(host, '--all')).find(one => one.pod.startsWith(pod));
    if (found === undefined) return undefined;
    const { id, runs } = found;
    const { exitCode, startedAt, finishedAt } = await statusOf(host, id);
    const status = runs
      ? `Up since ${text(startedAt)}`
      : `Exited (${String(exitCode)}) at ${text(finishedAt)}`;
    return { id, status };
  },
  ofPods: host => listed(host, '--all'),
  others: async host => {
    const lines = async (...args: readonly string[]): Promise<readonly string[]> => {
      const { code, stdout } = await host.query({ file: 'ctr', args });
      return code === 0 ? stdout.split('\n').filter(line => line !== '') : [];
    };
    const found = (await lines('namespaces', 'list', '--quiet')).map(async namespace =>
      (await lines('--namespace', namespace, 'tasks', 'list'))
        .flatMap(line => /^(\S+) +\d+ +(?:RUNNING|PAUS)/.exec(line)?.[1] ?? [])
        .filter(id => namespace !== 'k8s.io' || !(ID.test(id) || id.startsWith('kube-el7-install-')))
        .map(id => `${namespace}/${ID.test(id) ? id.slice(0, 12) : id}`),
    );
    return (await Promise.all(found)).flat();
  },
  left: async host => {
    const { code, stdout } = await host.query(crictl('pods', '--quiet'));
    return code === 0 && stdout.trim() !== '';
  },
  running: async (host, name) =>
    (await listed(host)).filter(one => one.runs && one.name === name).map(({ id }) => id),
  named: async (host, name) => {
    const { code, stdout } = await host.query(ctr('containers', 'list', '--quiet', `id==${name}`));
    return code === 0 && stdout.trim() !== '';
  },
  startError: async (host, id) => {
    const { reason, message } = await statusOf(host, id);
    return reason === 'StartError' ? text(message) : '';
  },
  log: (id, lines, ...more) =>
    ID.test(id)
      ? crictl('logs', ...more, '--tail', String(lines), id)
      : { file: 'tail', args: ['-n', String(lines), logOf(id)] },
  run: ({ image, program, network, environment, directory }, ...args) => {
    const name = unique();
    const words = [
      ...[referenceOf(image), name, '--rm'],
      ...[...(network === 'host' ? ['--net-host'] : []), '--env', environment],
      ...['--mount', `type=bind,src=${directory},dst=${directory},options=rbind:ro`],
      ...['--rootfs', filesOf(name), name, program, ...args],
    ];
    return { file: 'sh', args: ['-c', FUNCTIONS + ONCE, 'sh', ...words] };
  },
  exec: (name, ...args) => ctr('tasks', 'exec', '--exec-id', unique(), name, ...args),
  stop: (all, seconds) => crictl('stop', '--timeout', String(seconds), ...all),
  stopPods: (pods, seconds) => {
    const filter =
      'labels.\\"io.cri-containerd.kind\\"==container,labels.\\"io.kubernetes.pod.name\\"==\\"$pod\\"';
    const each = `for pod; do ctr --namespace k8s.io containers list --quiet "${filter}" || exit; done`;
    const stop = `xargs --no-run-if-empty -n 1 ${CRICTL} stop --timeout ${seconds}`;
    return { file: 'sh', args: ['-c', `ids=$(${each}) && echo "$ids" | ${stop}`, 'sh', ...pods] };
  },
  remove: name => ({ file: 'sh', args: ['-c', `${FUNCTIONS}remove "$1"`, 'sh', name] }),
  removeLeft: {
    file: 'sh',
    args: [
      '-c',
      [
        'for pod in $("$@" pods --quiet); do "$@" stopp "$pod" && "$@" rmp "$pod" || failed=1; done',
        'exit "${failed:-0}"',
      ].join('\n'),
      ...['sh', 'crictl', ...crictl().args],
    ],
  },
  functions: [
    FUNCTIONS,
    'bound() { echo "type=bind,src=$1,dst=$1,options=rbind:$2"; }',
    'run_once() (',
    '  image=$1 directory=$2 data=$3 name=kube-el7-install-$$ && shift 3',
    `  set -- "$image" "$name" --rm --env ETCDCTL_API=3 --mount "$(bound "$directory" rw)" --mount "$(bound "$data" ro)" --rootfs "${filesOf('$name')}" "$name" "$@"`,
    ONCE,
    ')',
    'run_behind() {',
    '  name=$1 image=$2 directory=$3 && shift 3',
    `  as_root "$image" "$name" --detach --log-uri "file://${logOf('$name')}" --env ETCDCTL_API=3 --mount "$(bound "$directory" rw)" --rootfs "${filesOf('$name')}" "$name" "$@"`,
    '}',
    'runs() { ctr_ tasks list | grep -q "^$1 .*RUNNING"; }',
    'run_in() { name=$1 && shift && ctr_ tasks exec --exec-id "exec-$$" "$name" "$@"; }',
    `log_of() { tail -n 5000 "${logOf('$1')}"; }`,
    '',
  ].join('\n'),
};
