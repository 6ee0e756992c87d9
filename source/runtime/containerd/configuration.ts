import { check, fatal, ok, type Check, type Finding, type Findings, refusing } from '../../engine/check';
import { Failure, type FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { object, parseObject, text } from '../../engine/json';
import { flattened } from '../../engine/nested';
import { ask, fileMode, readText, readUnit, stopsWith } from '../../hosts/ask';
import { registryHost } from '../../inputs/images';
import type { Registry } from '../../inputs/settings';
import { interruption } from '../docker/interruption';
import type { Configured, NodeSettings, Runtime, RuntimeInfo } from '../runtime';
import { fatalUnlessNode } from '../severity';
import { configToml, criConfigIn } from './config-toml';
import { crictl, ENDPOINT } from './containers';
import { overrides, readEffective } from './effective';
import { CONFIG_TOML, insecureRegistries, registryFile } from './images';
import { inheritedFiles } from './inherited-registries';
import { readSystem, requiredDriver } from '../../hosts/system';

const CRICTL_YAML = '/etc/crictl.yaml';

/** containerd creates this socket at each start. */
const SOCKET = ENDPOINT.replace('unix://', '');

/** containerd has answered, but crictl cannot print that: 1.31.0 never can (cri-tools#1570), earlier ones not if a CNI error has quotes. */
const UNPRINTABLE = /unmarshal status info JSON|invalid character/;

/** The settings of the CRI plugin; undefined if it does not answer. */
async function criConfig(host: HostReader): Promise<unknown> {
  const asked = await host.query(crictl('info', '--output', 'json'), { timeoutMs: 25_000 });
  if (asked.code === 0) return parseObject(asked.stdout)?.['config'];
  if (!UNPRINTABLE.test(asked.stderr)) return undefined;
  const { code, stdout } = await ask(host, 'containerd', ['config', 'dump']);
  return code === 0 ? criConfigIn(stdout) : undefined;
}

/** From its CRI plugin, which the package's own configuration disables. */
export async function info(host: HostReader): Promise<RuntimeInfo | undefined> {
  // While containerd does not run, crictl would wait for its whole timeout.
  if ((await host.stat(SOCKET)) === undefined) return undefined;
  const config = await criConfig(host);
  if (config === undefined) return undefined;
  const { containerd, containerdRootDir: root, cni } = object(config);
  const { snapshotter, defaultRuntimeName: name, runtimes } = object(containerd);
  const { SystemdCgroup: systemd } = object(object(object(runtimes)[text(name)])['options']);
  const newer = await ask(host, 'find', ['-H', CONFIG_TOML, '-newer', SOCKET]);
  // It creates and watches this directory when it starts. If somebody has removed it, it does not find flannel's settings (containerd#6490).
  const networks = text(object(cni)['confDir']);
  const isGone = networks !== '' && (await host.stat(networks)) === undefined;
  return {
    storageDriver: text(snapshotter),
    cgroupDriver: systemd === true ? 'systemd' : 'cgroupfs',
    rootDirectory: text(root),
    insecureRegistries: await insecureRegistries(host),
    outdated: newer.stdout.trim() !== '' || isGone,
  };
}

export async function configuredRoot(host: HostReader): Promise<string | undefined> {
  return (await readEffective(host)).root;
}

/**
 * Deletes an ID that a power cut has damaged, so that containerd creates a new one. Otherwise, 1.6.29 to 1.6.34 and 1.7.14 to 1.7.20
 * fail every request for their status, and the node is never Ready (containerd#10491, Status in pkg/cri/server/status.go).
 */
export function dropIn(root: string): string {
  const file = `${root}/io.containerd.grpc.v1.introspection/uuid`;
  return `[Service]\nExecStartPre=-/bin/sh -c 'grep -qs -e - "${file}" || rm -f "${file}"'\n`;
}

export const readConfiguration: Runtime['configuration']['read'] = async (host, settings) => {
  const { inherited } = settings;
  const [system, config, crictlYaml, ownMode, registry] = await Promise.all([
    readSystem(host),
    readText(host, CONFIG_TOML),
    readText(host, CRICTL_YAML),
    fileMode(host, CONFIG_TOML),
    inherited === undefined
      ? registryFile(host, settings.registry)
      : inheritedFiles(host, inherited).then(files => ({ files, problem: undefined })),
  ]);
  const files: Configured['files'][number][] = [...registry.files];
  let problem: FailureReport | undefined = registry.problem;
  try {
    const content = configToml(config, settings, inherited?.cgroupDriver ?? requiredDriver(system));
    files.push({ path: CONFIG_TOML, content, mode: typeof content === 'string' ? ownMode : 0o600 });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    problem = error.report;
  }
  if (crictlYaml === '') {
    const content = `runtime-endpoint: ${ENDPOINT}\nimage-endpoint: ${ENDPOINT}\n`;
    files.push({ path: CRICTL_YAML, content, mode: 0o644 });
  } else if (inherited !== undefined) {
    // kubeadm gives crictl only the runtime's endpoint, so it would pull its images through the one for images in this file.
    const content = crictlYaml.replace(
      /(?:unix:\/\/)?\/[\w./-]*(?:dockershim|cri-dockerd?)\.sock/g,
      ENDPOINT,
    );
    if (content !== crictlYaml)
      files.push({ path: CRICTL_YAML, content, mode: await fileMode(host, CRICTL_YAML) });
  }
  return { problem, files };
};

/** Checks an existing containerd: whether it can run a cluster with its configuration. */
export function checkContainerd(settings: NodeSettings): Check {
  const { registry } = settings;
  return check('containerd', 'containerd', async host => {
    const { problem } = await readConfiguration(host, settings);
    const [unit, running, version] = await Promise.all([
      readUnit(host, 'containerd.service'),
      info(host),
      ask(host, 'containerd', ['--version']),
    ]);
    const [, minor] = /\bv?1\.(\d+)\.\d+/.exec(version.stdout) ?? [];
    const isUpdated = settings.inherited !== undefined && version.stdout.includes(' containerd.io ');
    const overridden = flattened(await overrides(host, settings, running));
    const state = running === undefined ? notAnswering(unit.loaded) : answering(running);
    return [
      overridden,
      problem ? refusing(problem) : [],
      minor !== undefined && Number(minor) < 6 && !isUpdated
        ? fatal(`containerd 1.${minor} is older than 1.6`, 'Update it: `yum update containerd.io`.')
        : [],
      settings.inherited === undefined ? await unasked(host, registry) : [],
      running === undefined && unit.active === 'active' ? await restarts(host) : [],
      state.level === 'ok' && overridden.length > 0 ? [] : state,
    ];
  });
}

function answering({ storageDriver, cgroupDriver }: RuntimeInfo): Finding {
  return ok(
    `containerd runs, snapshotter ${storageDriver}, cgroup driver ${cgroupDriver}; the kubelet will use the same`,
  );
}

/** The finding if containerd does not answer, which is also the case if crictl is missing. */
function notAnswering(loaded: string): Finding {
  if (loaded === 'masked') {
    return fatal('containerd.service is masked', 'systemctl unmask containerd.service');
  }
  return ok(
    loaded === 'loaded'
      ? 'containerd is installed; it will be configured and started'
      : 'containerd will be installed',
  );
}

/** docker-ce before version 23 stops with containerd, and its configuration of that has no CRI. */
async function restarts(host: HostReader): Promise<Findings> {
  return (await stopsWith(host, 'docker', 'containerd.service'))
    ? interruption(host, 'containerd will be restarted, so that the kubelet can use it, and docker with it')
    : [];
}

async function unasked(host: HostReader, registry: Registry): Promise<Findings> {
  const name = registryHost(registry);
  if (registry.plainHttp || !(await insecureRegistries(host)).includes(name)) return [];
  // The run removes a hosts.toml that the installer has written.
  if ((await registryFile(host, registry)).files.length > 0) return [];
  return (await fatalUnlessNode(host, 'containerd'))(
    `containerd pulls from ${name} over plain HTTP (hosts.toml), but DOCKER_REGISTRY_PLAIN_HTTP is not yes`,
    `Remove it from /etc/containerd/certs.d/${name}/hosts.toml, or set DOCKER_REGISTRY_PLAIN_HTTP=yes.`,
  );
}
