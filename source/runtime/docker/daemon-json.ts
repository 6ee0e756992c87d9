import type { HostReader } from '../../engine/host';
import { jsonFault, object, parseObject, text, texts } from '../../engine/json';
import { listed } from '../../engine/format';
import { fileMode, readText, readToEdit } from '../../hosts/ask';
import { DOCKER_IO, registryHost, registryName } from '../../inputs/images';
import type { Registry, Settings } from '../../inputs/settings';
import { compareVersions } from '../../versions/table';
import { isInsecure, OWN_CA, registryFiles } from '../puller';
import type { Configured } from '../runtime';
import {
  DAEMON_JSON,
  LABELS,
  OPTIONS_FILE,
  installedVersion,
  readDaemonJson,
  readDockerFlags,
  readDockerInfo,
  valuesOf,
} from './containers';
import { malformed } from './daemon-settings';
import { signatureProblem } from './image-signatures';

/** Docker's current configuration, from files and flags. */
interface DaemonConfig {
  /** The text of daemon.json, '' if it does not exist. */
  readonly json: string;
  readonly exists: boolean;
  readonly flags: string;
  /** The version of the running docker, or of an installed one. */
  readonly version: string | undefined;
  /** The insecure registries of the running docker, or those in the flags of a stopped one. */
  readonly insecure: readonly string[];
  /** Whether the host has SELinux. The installer sets it to permissive, so docker's labels protect nothing. */
  readonly selinux: boolean;
}

/** Reads the files, the unit, and the running docker. */
export async function readConfiguration(
  host: HostReader,
  { registry }: Pick<Settings, 'registry'>,
): Promise<Configured> {
  const flags = await readDockerFlags(host);
  const info = await readDockerInfo(host);
  const inputs: DaemonConfig = {
    json: await readDaemonJson(host),
    exists: (await host.stat(DAEMON_JSON)) !== undefined,
    flags,
    version: info?.serverVersion ?? (await installedVersion(host)),
    insecure: info?.insecureRegistries ?? valuesOf(flags, 'insecure-registry'),
    selinux: (await host.stat('/sys/fs/selinux/enforce')) !== undefined,
  };
  const options = await readToEdit(host, OPTIONS_FILE);
  const problem =
    configurationProblem(registry, inputs) ??
    labelsProblem(inputs, options) ??
    (await signatureProblem(host, registry, inputs));
  const wanted = daemonJson(registry, inputs);
  // Only docker 23.0 and later starts with a byte order mark (moby#44777), so it is removed for others.
  const staysAsItIs = wanted === inputs.json && compareVersions(inputs.version ?? '0', '23.0') >= 0;
  const content = staysAsItIs ? await readText(host, DAEMON_JSON) : wanted;
  // Unchanged.
  const mode = await fileMode(host, DAEMON_JSON);
  return {
    problem: problem && { code: 'docker-configuration', ...problem },
    files: [
      ...(content === undefined ? [] : [{ path: DAEMON_JSON, content, mode }]),
      ...(inputs.selinux && LABELS.test(options)
        ? [
            {
              path: OPTIONS_FILE,
              content: options.replace(new RegExp(LABELS, 'gm'), '$1'),
              mode: await fileMode(host, OPTIONS_FILE),
            },
          ]
        : []),
    ],
  };
}

/** The installer removes the flag only from /etc/sysconfig/docker: a unit is the site's own. */
function labelsProblem({ selinux, flags }: DaemonConfig, options: string) {
  const [command = ''] = flags.split('\n');
  if (!selinux || !(LABELS.test(command) || (LABELS.test(flags) && !LABELS.test(options)))) return undefined;
  return {
    message: "docker is started with --selinux-enabled, with which EL7's kernel does not start CoreDNS.",
    hint: 'Remove that flag where it is set (`systemctl cat docker`), run `systemctl daemon-reload`, restart docker, and run again.',
  };
}

/** `graph` and -g are the names before 17.05. */
export async function configuredRoot(host: HostReader): Promise<string | undefined> {
  const json = parseObject(await readDaemonJson(host));
  const [, flag = ''] =
    /(?:^|[\s"'])(?:--data-root|--graph|-g)[= ]+["']?(\/[^\s"']*)/.exec(await readDockerFlags(host)) ?? [];
  return [text(json?.['data-root']), text(json?.['graph']), flag].find(path => path !== '');
}

/** Whether EL7's docker may not pull from a registry; "all" stands for those that are not added, and "public" for docker.io (its registry/config.go, IsIndexBlocked). */
function isBlocked(flags: string, registry: string): boolean {
  const added = valuesOf(flags, 'add-registry').includes(registry);
  const names = [registry, ...(added ? [] : ['all']), ...(registry === DOCKER_IO ? ['public'] : [])];
  return valuesOf(flags, 'block-registry').some(name => names.includes(name));
}

/** Why docker cannot start, or cannot be configured, in the current state. */
function configurationProblem(registry: Registry, { json, flags, insecure, version }: DaemonConfig) {
  if (json.trim() !== '' && parseObject(json) === undefined) {
    return {
      message: `${DAEMON_JSON} is not a JSON object${jsonFault(json)}, so docker cannot start.`,
      hint: `Fix ${DAEMON_JSON}, or move it elsewhere.`,
    };
  }
  const form = malformed(json, flags, version);
  if (form !== undefined) {
    return {
      message: `docker does not start with ${DAEMON_JSON}: ${form}.`,
      hint: `Correct ${DAEMON_JSON}, and run again.`,
    };
  }
  const name = registryName(registry);
  if (isBlocked(flags, name)) {
    return {
      message: `docker is configured to pull no images from ${name} (--block-registry).`,
      hint: 'Remove it from the blocked registries in /etc/containers/registries.conf or /etc/sysconfig/docker, or add it to the others there if all are blocked. Restart docker, and run again.',
    };
  }
  const both = setTwice(json, flags, version);
  if (both.length > 0) {
    return {
      message: `${DAEMON_JSON} sets ${listed(both)}, which docker's flags set, too: docker refuses to start.`,
      hint: `Remove ${both.length === 1 ? 'it' : 'them'} from ${DAEMON_JSON}, or from the flags (systemctl cat docker; /etc/sysconfig/docker*), and run again.`,
    };
  }
  const hosts = texts(parseObject(json)?.['hosts']);
  if (hosts.length > 0 && hosts.every(one => one.startsWith('tcp://'))) {
    return {
      message: `hosts in ${DAEMON_JSON} makes docker listen only on TCP, but the kubelet uses its socket.`,
      hint: 'Add "unix:///var/run/docker.sock" to that list, restart docker if it runs, and run again.',
    };
  }
  // Only the operator can change that: docker then has none of the images and containers that it has now.
  if (text(parseObject(json)?.['userns-remap']) !== '' || /--userns-remap[= ]["']?\w/.test(flags)) {
    return {
      message:
        "docker maps the users of containers to others (userns-remap), so pods cannot use the host's network, and the control plane does not start.",
      hint: `Remove userns-remap from ${DAEMON_JSON} or docker's flags, restart docker, and run again.`,
    };
  }
  const files = openFiles(json, flags);
  if (files < LEAST_FILES) {
    return {
      message: `docker allows each container only ${files} open files (default-ulimits), too few for etcd and the apiserver.`,
      hint: `Set nofile to 65536 in default-ulimits of ${DAEMON_JSON}, or in docker's flag --default-ulimit, restart docker, and run again.`,
    };
  }
  const host = registryHost(registry);
  if (registry.plainHttp && flags.includes('--insecure-registry') && !isInsecure(insecure, host)) {
    return {
      message: `docker is started with --insecure-registry flags that do not name ${host}; it refuses to start when ${DAEMON_JSON} names more.`,
      hint: `Add --insecure-registry ${host} where the others are (systemctl cat docker; /etc/sysconfig/docker; /etc/containers/registries.conf) and restart docker, or move them all to ${DAEMON_JSON}.`,
    };
  }
  return undefined;
}

/** The usual limit of a process. The CIS benchmark has an example with 100. */
const LEAST_FILES = 1024;

function openFiles(json: string, flags: string): number {
  const { nofile } = object(parseObject(json)?.['default-ulimits']);
  const flag = /--default-ulimit[= ]["']?nofile=(\d+)/.exec(flags)?.[1];
  return Number(object(nofile)['Soft'] ?? flag ?? LEAST_FILES);
}

/**
 * The flags that EL7's package starts docker with: its docker.service, /etc/sysconfig/docker and docker-storage.
 * The package logs to journald, which rejects the options of other log drivers.
 */
export const EL7_FLAGS =
  '--add-runtime --default-runtime --authorization-plugin --exec-opt --userland-proxy-path --init-path --seccomp-profile --selinux-enabled --log-driver --log-opt --signature-verification --storage-driver';

const SHORT: Readonly<Record<string, string>> = {
  hosts: 'H',
  'storage-driver': 's',
  graph: 'g',
  bridge: 'b',
  debug: 'D',
  'log-level': 'l',
};

/**
 * The settings in daemon.json that are flags, too, even with the same value (moby daemon/config, findConfigurationConflicts). The flag of a list has
 * the singular name. Later versions than EL7's may accept `runtimes` in both.
 */
export function setTwice(json: string, flags: string, version: string | undefined): readonly string[] {
  return Object.keys(parseObject(json) ?? {}).filter(key => {
    if (key === 'runtimes') return version === '1.13.1' && flags.includes('--add-runtime');
    if (!/^[a-z-]+$/.test(key)) return false;
    const singular = key.replace(/ies$/, 'y').replace(/s$/, '');
    const names = [`--${key}`, `--${singular}`, ...(SHORT[key] === undefined ? [] : [`-${SHORT[key]}`])];
    return new RegExp(`(?:^|[\\s"'])(?:${names.join('|')})(?![\\w-])`, 'm').test(flags);
  });
}

/** The desired file; unchanged if it needs no setting, undefined if it does not have to exist. */
function daemonJson(registry: Registry, { json, exists, flags, insecure, selinux }: DaemonConfig) {
  const present = parseObject(json) ?? {};
  const added: Record<string, unknown> = {};
  const host = registryHost(registry);
  const named: readonly unknown[] = [present['insecure-registries'] ?? []].flat();
  const byFlag = flags.includes('--insecure-registry') && isInsecure(insecure, host);
  if (registry.plainHttp && !byFlag && !named.includes(host)) {
    added['insecure-registries'] = [...named, host];
  }
  // EL7's docker logs to the journal, which has its own limits; these options are only for the default driver.
  const logsElsewhere =
    /--log-(driver|opt)\b/.test(flags) || (present['log-driver'] ?? 'json-file') !== 'json-file';
  if (!logsElsewhere && Object.keys(object(present['log-opts'])).length === 0) {
    added['log-opts'] = { 'max-size': '50m', 'max-file': '3' };
  }
  if (selinux && present['selinux-enabled'] === true) added['selinux-enabled'] = false;
  // Docker does not start with an empty file (moby#41268).
  if (Object.keys(added).length === 0) return json.trim() !== '' ? json : exists ? '{}\n' : undefined;
  return `${JSON.stringify({ ...present, ...added }, null, 2)}\n`;
}

/** docker-ce has this order in its unit, but EL7's docker does not. */
export const ORDER = [
  "# Written by kube-el7-install: firewalld removes docker's rules if both start at the same time.",
  '[Unit]',
  'After=firewalld.service',
  '',
  '',
].join('\n');

const DIRECTORY = '/etc/docker/certs.d';

/** The directory with a registry's CA, by its host[:port] in image names. */
export function registryCaPath(registry: string): string {
  return `${DIRECTORY}/${registry}/${OWN_CA}`;
}

export const certificatesFor = registryFiles('docker', DIRECTORY);
