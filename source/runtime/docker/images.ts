import type { HostReader } from '../../engine/host';
import { object, parseObject, text } from '../../engine/json';
import { ask } from '../../hosts/ask';
import { compareVersions } from '../../versions/table';
import { type Abilities, type Proxies, type Puller, proxiesIn, unitEnvironment } from '../puller';
import type { Runtime } from '../runtime';
import {
  installedVersion,
  readDaemonJson,
  readDockerEnvironment,
  readDockerInfo,
  containers,
  docker,
} from './containers';
import { certificatesFor } from './daemon-json';

/** The releases of docker that were the first with a new Go version (moby Dockerfile, GO_VERSION). */
const GO: readonly (readonly [string, number])[] = [
  ['26.0.0', 21],
  ['20.10.24', 19],
  ['20.10.18', 18],
  ['20.10.8', 16],
  ['19.03.9', 13],
  ['18.09.9', 11],
  ['0', 10],
];

export function abilities({ version, go }: Puller): Abilities {
  const from = (other: string): boolean => version === undefined || atLeast(version, other);
  const builtWith = go ?? GO.find(([release]) => from(release))?.[1] ?? 13;
  return {
    name: version === undefined ? 'docker' : `docker ${version}`,
    oci: from('19.03.0'),
    schema1: version === undefined || !atLeast(version, '26.0.0'),
    typed: version !== undefined && atLeast(version, '19.03.0'),
    byDigest: version !== undefined && atLeast(version, '20.10.0'),
    needsHead: false,
    zstd: from('23.0.0'),
    anyList: from('23.0.0'),
    go: builtWith,
    rules: { commonName: builtWith < 15, sha1: builtWith < 18, tls: tlsOf(from('18.09.0'), builtWith) },
  };
}

/**
 * Go has TLS 1.3 from 1.13 on; the rest are docker's own settings (go-connections/tlsconfig ServerDefault).
 * Unlike OpenSSL's security levels, Go has no limits for keys.
 */
function tlsOf(newer: boolean, go: number): Abilities['rules']['tls'] {
  return {
    minVersion: newer ? 'TLSv1.2' : 'TLSv1',
    maxVersion: go < 13 ? 'TLSv1.2' : 'TLSv1.3',
    ciphers: `ECDHE+AESGCM:ECDHE+AES+SHA1:${newer ? '' : 'kRSA+AES+SHA1:'}@SECLEVEL=0`,
  };
}

/** The version formats of docker's packages: "1.13.1", "18.06.3-ce", "20.10.24+dfsg1". */
function atLeast(version: string, other: string): boolean {
  // A suffix such as -ce or +azure may follow each number.
  return compareVersions(version.replace(/[+~-]/g, '.'), other) >= 0;
}

/** The running docker on a host, or the version of its package. */
export async function runningDocker(host: HostReader): Promise<Puller> {
  const info = await readDockerInfo(host);
  if (info === undefined) {
    const version = await installedVersion(host);
    const proxies = proxiesOf(version, await readEnvironment(host));
    return { version, mirrors: [], insecure: [], proxies };
  }
  const { serverVersion, mirrors, insecureRegistries, environment } = info;
  // It hides the logins of proxies (moby info.go, maskCredentials).
  const masked = [...environment.values()].some(value => value.includes('xxxxx'));
  const files = masked || usesAllProxy(serverVersion) ? await readEnvironment(host) : environment;
  const all = files.get('ALL_PROXY') ?? files.get('all_proxy') ?? '';
  const { stdout } = await ask(host, 'docker', ['version', '--format', '{{.Server.GoVersion}}']);
  const go = /^go1\.(\d+)/.exec(stdout.trim())?.[1];
  return {
    version: serverVersion,
    go: go === undefined ? undefined : Number(go),
    mirrors,
    insecure: insecureRegistries,
    proxies: proxiesOf(serverVersion, masked ? files : new Map([...environment, ['ALL_PROXY', all]])),
  };
}

function usesAllProxy(version: string | undefined): boolean {
  return version !== undefined && !atLeast(version, '20.10.0');
}

function proxiesOf(version: string | undefined, environment: ReadonlyMap<string, string>): Proxies {
  const { all, ...proxies } = proxiesIn(environment);
  return usesAllProxy(version) ? { ...proxies, all } : proxies;
}

/** docker's environment from its unit, drop-ins and EL7's files. From 23.0 on, proxies in daemon.json replace it (moby cmd/dockerd, overrideProxyEnv). */
async function readEnvironment(host: HostReader): Promise<ReadonlyMap<string, string>> {
  const { proxies } = parseObject(await readDaemonJson(host)) ?? {};
  return new Map([
    ...(await readDockerEnvironment(host)),
    ...(await unitEnvironment(host, 'docker.service')),
    ...Object.entries(object(proxies)).map(
      ([name, value]) => [name.toUpperCase().replace('-', '_'), text(value)] as const,
    ),
  ]);
}

/** The file with the login, independent of HOME (su and sudo -E keep the caller's). */
const OF_ROOT = { DOCKER_CONFIG: '/root/.docker' } as const;

/**
 * docker deletes a layer only when its last user releases it (moby layer/layer_store.go, releaseLayer). So an unfinished pull is repeated first.
 * It also releases its layers if it fails on one of them.
 * Before that, empty `link` files are filled: for such a layer, docker 1.13 deletes the links of all layers (overlay2/overlay.go, Remove).
 */
const FORGET = `forget() {
  layers=$(docker info --format '{{.DockerRootDir}}')/overlay2 || return
  for link in "$layers"/*/link; do
    [ -f "$link" ] && [ ! -s "$link" ] || continue
    name=$(find "$layers/l" -lname "../$(basename "\${link%/link}")/diff" -printf %f -quit)
    printf %s "\${name:-lost}" >"$link" || return
  done
  for image; do
    docker image inspect "$image" >/dev/null 2>&1 || DOCKER_CONFIG=${OF_ROOT.DOCKER_CONFIG} docker pull "$image"
  done
  docker rmi "$@" || docker version >/dev/null
}`;

export const images: Runtime['images'] = {
  reference: image => image,
  id: image => docker('image', 'inspect', '--format', '{{.Id}}', image),
  pull: image => ({ title: `docker pull ${image}`, command: { ...docker('pull', image), env: OF_ROOT } }),
  forget: FORGET,
  prune: 'docker image prune --all',
  copyOut: (image, name, places, target) => {
    const program = target.slice(target.lastIndexOf('/') + 1);
    const copy = places.map(place => `docker cp --follow-link "$1:${place}" "$2"`).join(' || ');
    return [
      // It is never started.
      { title: `Create a container of ${image}`, command: docker('create', '--name', name, image, program) },
      {
        title: `Copy ${program} from it`,
        command: { file: 'sh', args: ['-c', copy, 'sh', name, target] },
      },
      { title: 'Remove the container', command: containers.remove(name) },
    ];
  },
  puller: runningDocker,
  abilities,
  certificates: certificatesFor,
};
