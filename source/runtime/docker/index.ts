import { posix } from 'node:path';
import {
  check,
  fatal,
  ok,
  warning,
  type Check,
  type Finding,
  type Findings,
  refusing,
} from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { listed } from '../../engine/format';
import { ask, readUnit } from '../../hosts/ask';
import { CNI_NETWORKS, KUBELET_CONF } from '../../hosts/paths';
import { registryHost } from '../../inputs/images';
import type { Registry, Settings } from '../../inputs/settings';
import { compareVersions } from '../../versions/table';
import { causesOf } from '../causes';
import { isInsecure, proxiesIn } from '../puller';
import type { Runtime } from '../runtime';
import {
  containers,
  DAEMON_JSON,
  readDaemonJson,
  docker,
  DOCKER_PACKAGES,
  installedVersion,
  readDockerInfo,
  type DockerInfo,
} from './containers';
import { bridge } from './bridge';
import { configuredRoot, EL7_FLAGS, ORDER, readConfiguration, registryCaPath, setTwice } from './daemon-json';
import { unknownSetting } from './daemon-settings';
import { images } from './images';
import { fatalUnlessNode } from '../severity';
import { interruption } from './interruption';
import { ADAPTERS, inventory } from './inventory';
import { readPodSettings } from './pod-settings';

const DOCKERSHIM = '/var/run/dockershim.sock';
const NOT_DOCKER = 'the installer creates clusters with docker as their container runtime';

export const dockerRuntime: Runtime = {
  name: 'docker',
  package: 'docker',
  packages: DOCKER_PACKAGES,
  unit: 'docker.service',
  companions: [],
  restartsAlone: false,
  criSocket: DOCKERSHIM,
  kubeletArguments: () => [],
  nodeArguments: () => ['--network-plugin=cni'],
  // The socket first: a connection to it would start the service again.
  spareUnits: ['docker.socket', 'docker.service'],
  adapterUnits: ADAPTERS.flatMap(name => [`${name}.socket`, `${name}.service`]),
  serves: endpoint => endpoint.includes('dockershim'),
  kubeletFlags: {
    'container-runtime': { values: ['docker'], why: NOT_DOCKER },
    'container-runtime-endpoint': { values: [`unix://${DOCKERSHIM}`, DOCKERSHIM], why: NOT_DOCKER },
    'image-service-endpoint': { values: [`unix://${DOCKERSHIM}`, DOCKERSHIM], why: NOT_DOCKER },
    'docker-endpoint': {
      values: ['unix:///var/run/docker.sock', 'unix:///run/docker.sock'],
      why: 'the installer uses the docker of this host',
    },
  },
  rootDirectory: '/var/lib/docker',
  configuredRoot,
  podDirectories: ['/var/lib/dockershim'],
  networkDirectories: [CNI_NETWORKS, posix.dirname(CNI_NETWORKS)],
  configurationDirectory: '/etc/docker',
  configurationFile: DAEMON_JSON,
  // Not docker-storage, which names disks, nor key.json, which is the daemon's identity.
  settingsPaths: [DAEMON_JSON, '/etc/docker/certs.d', '/etc/sysconfig/docker'],
  packageSettings: '/etc/sysconfig/docker',
  loginFile: '/root/.docker/config.json',
  remains: ['/var/lib/docker', '/etc/docker/key.json'],
  answers: docker('info', '--format', '{{.ServerVersion}}'),
  blocks: () => Promise.resolve(false),
  info: readDockerInfo,
  check: checkDocker,
  ownNetwork: bridge,
  containers,
  images,
  configuration: { read: readConfiguration, caPath: registryCaPath, dropIn: () => ORDER },
  podSettings: { read: readPodSettings, inventory, rootSetting: 'data-root or graph' },
  report: {
    version: docker('version'),
    all: docker('ps', '-a'),
    info: docker('info'),
    images: docker('images', '--digests'),
  },
  causes: causesOf('docker', '/var/lib/docker'),
  // EL7's program is /usr/bin/docker-current, and names itself so (cli/command/container/run.go, reportError).
  complaint: /^(?:\S+\/)?docker(?:-current)?: |^Cannot connect|Error response/,
  advice: {
    running: name => (name === undefined ? 'docker ps' : `docker ps --filter name=k8s_${name}`),
    all: name => (name === undefined ? 'docker ps -a' : `docker ps --all --filter name=k8s_${name}`),
    logs: 'docker logs',
    push: image => `docker push ${image}`,
    cgroupDriver: 'docker info --format {{.CgroupDriver}}',
  },
};

/** Checks an existing docker: whether it can run a cluster with its configuration. */
function checkDocker({ registry, facts, images: { coredns } }: Parameters<Runtime['check']>[0]): Check {
  return check('docker', 'Docker', async host => {
    // It answers `docker info`, too.
    if ((await readUnit(host, 'docker-latest.service')).active === 'active') {
      return fatal(
        'docker-latest is running; it cannot run next to docker',
        'Run `systemctl disable --now docker-latest`; the installer then installs docker.',
      );
    }
    const unit = await readUnit(host, 'docker.service');
    const { problem } = await readConfiguration(host, { registry });
    const info = await readDockerInfo(host);
    const version = info?.serverVersion ?? (await installedVersion(host));
    return [
      problem ? refusing(problem) : [],
      tooNew(version, facts),
      tooOld(version, coredns),
      version === '1.13.1' ? await withoutExec(host) : [],
      await unasked(host, registry, info?.insecureRegistries ?? []),
      info ? await restarts(host, registry, info) : [],
      info ? await laterCas(host, registry) : [],
      info ? running(info) : await notAnswering(host, unit.loaded, unit.active),
    ];
  });
}

function running(info: DockerInfo): Findings {
  const { serverVersion, storageDriver, storageStatus, cgroupDriver, logDriver } = info;
  const findings: Finding[] = [];
  if (compareVersions(serverVersion, '1.13') < 0) {
    findings.push(fatal(`docker ${serverVersion} is older than 1.13`, 'Update docker: `yum update docker`.'));
  }
  const loop = storageStatus.get('Data loop file') ?? '';
  if (storageDriver === 'devicemapper' && loop !== '') {
    findings.push(
      warning(
        `docker keeps images and containers in a loop file (${loop}), which is slow and breaks under load`,
        'Configure docker with overlay2, or with a separate thin pool, before it has containers.',
      ),
    );
  } else if (storageDriver === 'vfs') {
    findings.push(
      warning(
        "docker's storage driver is vfs, which copies the whole image for each container",
        'Configure docker with overlay2 on XFS (ftype=1) or ext4.',
      ),
    );
  }
  // Later versions keep a copy that can be read (docker 20.10, dual logging).
  if (
    !['json-file', 'journald', 'local', ''].includes(logDriver) &&
    compareVersions(serverVersion, '20.10') < 0
  ) {
    findings.push(
      warning(
        `docker sends the logs of containers to ${logDriver}, so \`kubectl logs\` shows none, and a failed installation cannot show its cause`,
        `No action is needed if that is intended. Otherwise, set "log-driver": "json-file" in ${DAEMON_JSON}, and restart docker.`,
      ),
    );
  }
  if (info.swarm) {
    findings.push(
      warning(
        'docker belongs to a swarm (Docker Swarm), whose services run on this host, too: they stop whenever docker restarts',
        'No action is needed if they may share this host with Kubernetes. Otherwise, remove it from the swarm first: `docker swarm leave`.',
      ),
    );
  }
  const { invalid } = proxiesIn(info.environment);
  if (invalid.length > 0) {
    findings.push(
      warning(
        `docker ignores ${listed(invalid)}, whose URL is not valid: it connects to registries directly`,
        "Write special characters of the proxy's login as in a URL (%5C for a backslash, %25 for %, %23 for #, %2F for a slash) where docker's environment is set, and restart docker.",
      ),
    );
  }
  if (cgroupDriver !== 'systemd' && cgroupDriver !== 'cgroupfs') {
    findings.push(
      fatal(
        `docker's cgroup driver is "${cgroupDriver}"`,
        'Start docker with native.cgroupdriver=systemd or cgroupfs.',
      ),
    );
  }
  return [
    findings,
    findings.length > 0
      ? []
      : ok(
          `docker ${serverVersion}, storage ${storageDriver}, cgroup driver ${cgroupDriver}; the kubelet will use the same`,
        ),
  ];
}

async function notAnswering(host: HostReader, loaded: string, active: string): Promise<Finding> {
  if (active === 'active' || active === 'activating') {
    return fatal(
      'docker runs but does not answer',
      'Find out why: `journalctl -u docker; systemctl restart docker`.',
    );
  }
  if (loaded === 'masked') return fatal('docker.service is masked', 'systemctl unmask docker.service');
  if (active === 'failed') {
    return warning(
      'docker has failed to start before; it will be started',
      'If that fails again: `journalctl -u docker`',
    );
  }
  if (loaded === 'loaded') return ok('docker is installed; it will be started');
  const json = await readDaemonJson(host);
  const unknown = unknownSetting(json, '1.13.1');
  if (unknown !== undefined) {
    return warning(
      `docker will be installed, and if that is EL7's package, it does not start with ${DAEMON_JSON}: ${unknown}`,
      'Correct that file, or install docker-ce first.',
    );
  }
  const both = setTwice(json, EL7_FLAGS, '1.13.1');
  if (both.length === 0) return ok('docker will be installed');
  return warning(
    `docker will be installed, and ${DAEMON_JSON} sets ${listed(both)}; EL7's package does that with flags, and docker refuses to start with both`,
    `Remove ${both.length === 1 ? 'it' : 'them'} from ${DAEMON_JSON}, or install docker-ce first.`,
  );
}

function tooNew(version: string | undefined, { dockerLimit: limit, minor }: Settings['facts']): Findings {
  if (version === undefined || limit === undefined || compareVersions(version, limit.from) < 0) return [];
  return fatal(`docker ${version} is too new for Kubernetes ${minor}: ${limit.message}`, limit.fix);
}

/**
 * CoreDNS 1.11 and later do not run as root. docker before 23.0.7 then drops the permission to listen on port 53 (moby#45491, #46222).
 * Kernels before 4.11 require that permission.
 */
function tooOld(version: string | undefined, coredns: string): Findings {
  const tag = /:v?(\d+\.\d+\.\d+)[^/]*$/.exec(coredns)?.[1];
  if (version === undefined || tag === undefined) return [];
  if (compareVersions(tag, '1.11.0') < 0 || compareVersions(version, '23.0.7') >= 0) return [];
  return warning(
    `CoreDNS ${tag} does not start with docker ${version} on EL7's kernel: it is not allowed to listen on port 53`,
    'Set COREDNS_IMAGE to CoreDNS 1.10.1 or earlier, or update docker to 23.0.7 or later.',
  );
}

/** A build of EL7's docker, corrected in 1.13.1-88 (Red Hat's bug 1655214). */
async function withoutExec(host: HostReader): Promise<Findings> {
  if (!/^docker-1\.13\.1-84\./.test((await ask(host, 'rpm', ['-q', 'docker'])).stdout)) return [];
  return warning(
    'docker 1.13.1-84 cannot run programs in running containers: kubectl exec fails, and pods with exec probes keep restarting',
    'yum update docker',
  );
}

function restarts(host: HostReader, registry: Registry, { insecureRegistries, labels }: DockerInfo) {
  const name = registryHost(registry);
  if (labels) {
    return interruption(
      host,
      'docker will be restarted without SELinux labels, because CoreDNS does not start with them',
    );
  }
  return registry.plainHttp && !isInsecure(insecureRegistries, name)
    ? interruption(host, `docker will be restarted, so that it accepts ${name} without TLS`)
    : Promise.resolve([]);
}

/** Docker reads the system's CAs only when it starts, and those in certs.d at each pull (moby#39869). On a node, images have been pulled since. */
async function laterCas(host: HostReader, registry: Registry): Promise<Findings> {
  const name = registryHost(registry);
  if (registry.plainHttp || registry.caFile !== undefined) return [];
  if ((await host.stat(KUBELET_CONF)) !== undefined) return [];
  const { files } = await images.certificates(host, name);
  const bundle = '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem';
  const { stdout } = await ask(host, 'find', [bundle, '-newer', '/run/docker.pid']);
  if (files.length > 0 || stdout.trim() === '') return [];
  return warning(
    `the CAs that this host trusts have changed since docker started, and docker does not know the new ones: it cannot pull images if the CA of ${name} is one of them`,
    'systemctl restart docker; or set DOCKER_REGISTRY_CA to the file of that CA, which needs no restart.',
  );
}

/** The installer does not need this, but images would be unverified without the site's consent. */
async function unasked(host: HostReader, registry: Registry, insecure: readonly string[]): Promise<Findings> {
  const name = registryHost(registry);
  if (registry.plainHttp || !isInsecure(insecure, name)) return [];
  // docker always accepts loopback.
  const found = isInsecure(['127.0.0.0/8'], name) ? warning : await fatalUnlessNode(host, 'docker');
  return found(
    `docker accepts ${name} without verification (insecure-registries), but DOCKER_REGISTRY_PLAIN_HTTP is not yes`,
    `Remove it from ${DAEMON_JSON} or docker's flags and restart docker, or set DOCKER_REGISTRY_PLAIN_HTTP=yes.`,
  );
}
