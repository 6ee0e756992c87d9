import { posix } from 'node:path';
import { type Desired, difference } from '../../changes/desired';
import {
  jsonView,
  tomlView,
  variablesView,
  withView,
  yamlView,
  type View,
} from '../../cluster/disclosure/files';
import { until, type Change, type Condition, remove, service, write } from '../../engine/change';
import { Failure } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { object, parseObject, text } from '../../engine/json';
import { Secret } from '../../engine/secret';
import { step, type Step } from '../../engine/step';
import { readText, readTexts, readUnit } from '../../hosts/ask';
import { dropInOf, KUBELET_LOGIN } from '../../hosts/paths';
import { registryHost, DOCKER_IO, registryName } from '../../inputs/images';
import type { Settings, Registry } from '../../inputs/settings';
import { runtimeOf } from '../../runtime';
import { isInsecure } from '../../runtime/puller';
import type { Runtime, RuntimeInfo } from '../../runtime/runtime';
import { asPem } from '../../pki/containers';
import { withRuntimeJournal } from '../../cluster/causes/service-exit';

/** Makes EL7's systemd create separate cgroups for the unit, from which the kubelet reads the unit's usage (kubernetes/kubernetes issue 56850). */
export const ACCOUNTING_TEXT = [
  '# Written by kube-el7-install, or the kubelet cannot tell what this service uses.',
  '[Service]',
  'CPUAccounting=true',
  'MemoryAccounting=true',
  '',
].join('\n');

/**
 * Settings that the runtime needs before it starts: the registry's CA or that it has no TLS, and a limit for container logs.
 * The storage and cgroup drivers are not changed.
 */
export function runtimeConfiguration(settings: Settings): Step {
  const runtime = runtimeOf(settings);
  return step({
    id: `${runtime.name}-configuration`,
    title: `Configure ${runtime.name}`,
    probe: async host => {
      const configuration = await runtime.configuration.read(host, settings);
      const { caFile } = settings.registry;
      const ca = caFile === undefined ? undefined : ((await host.read(caFile)) ?? Buffer.alloc(0));
      const caText = ca && (asPem(ca) || ca.toString());
      // A link of the site is replaced only if its text has to change, or contains a login.
      const stays = await Promise.all(
        configuration.files.map(
          async ({ path, content }) =>
            (await host.stat(path))?.kind === 'link' && content === (await readText(host, path)),
        ),
      );
      const files = configuration.files.filter((_, at) => !stays[at]);
      const root = (await runtime.configuredRoot(host)) ?? runtime.rootDirectory;
      const desired = [
        write(dropInOf(runtime.unit), `${runtime.configuration.dropIn(root)}${ACCOUNTING_TEXT}`, 0o644),
        ...files.map(({ path, content, mode }): Desired => {
          if (content === undefined) return remove(path);
          const view = VIEWS[posix.extname(path)] ?? variablesView;
          return write(path, content instanceof Secret ? content : withView(content, view), mode);
        }),
        ...(caText === undefined || caText === ''
          ? []
          : [write(runtime.configuration.caPath(registryHost(settings.registry)), caText, 0o644)]),
      ];
      return { problem: configuration.problem, caText, changes: await difference(host, desired) };
    },
    plan: ({ problem, caText, changes }) => {
      if (problem) throw new Failure(problem);
      const { caFile } = settings.registry;
      if (caFile !== undefined && caText === '') {
        throw new Failure({
          code: 'registry-ca',
          message: `The file ${caFile} of DOCKER_REGISTRY_CA is empty or does not exist on this host.`,
          hint: `Copy the CA's certificate there, in PEM form.`,
        });
      }
      const unitChanged = changes.some(
        change => change.kind === 'write' && change.path === dropInOf(runtime.unit),
      );
      return unitChanged ? [...changes, service('reload-units', runtime.unit)] : changes;
    },
  });
}

const VIEWS: Readonly<Record<string, View>> = {
  '.json': jsonView,
  '.toml': tomlView,
  '.yaml': yamlView,
};

const answers = (by: Runtime): Condition => ({
  title: `${by.name} answers`,
  kind: 'command',
  command: by.answers,
  matches: '\\d',
});

/**
 * Enables and starts the runtime. If a restart stops every container, it is restarted only if it does not know a plain-HTTP registry yet;
 * if it runs but does not answer, this waits. Other settings work without a restart (certificates are read at each pull), or can wait for the next one (log limits).
 */
export function runtimeService(settings: Settings, by = runtimeOf(settings)): Step {
  return step({
    id: by.name,
    title: `Start ${by.name}`,
    probe: async host => ({
      unit: await readUnit(host, by.unit),
      info: await by.info(host),
    }),
    plan: ({ unit, info }) => {
      const changes: Change[] = [];
      if (unit.file !== 'enabled') changes.push(service('enable', by.unit));
      if (unit.active !== 'active') {
        changes.push(service('start', by.unit));
      } else if (info === undefined ? by.restartsAlone : isOutdated(settings.registry, info)) {
        changes.push(service('restart', by.unit));
      } else if (info !== undefined) {
        return changes;
      }
      return [...changes, until(answers(by), 90_000)];
    },
    diagnose: (host, failure) => withRuntimeJournal(host, failure, by),
  });
}

function isOutdated(registry: Registry, { insecureRegistries, outdated = false }: RuntimeInfo): boolean {
  return outdated || (registry.plainHttp && !isInsecure(insecureRegistries, registryHost(registry)));
}

type Login = NonNullable<Settings['registry']['login']>;

/** Stores the registry's login for the runtime and the kubelet; logins for other registries in these files are kept. */
export function registryLogin(settings: Settings, login: Login): Step {
  const key = loginKey(settings.registry);
  const paths = [...new Set([runtimeOf(settings).loginFile, KUBELET_LOGIN])];
  return step({
    id: 'registry-login',
    title: "Store the registry's login",
    probe: async host => {
      const texts = await readTexts(host, paths);
      const desired = paths.map((path, at): Desired =>
        write(path, withLogin(texts[at] ?? '', key, login), 0o600),
      );
      return {
        // The first of the files that is not a JSON object.
        unreadable: paths.find((_, at) => {
          const text = texts[at] ?? '';
          return text.trim() !== '' && parseObject(text) === undefined;
        }),
        changes: await difference(host, desired),
      };
    },
    plan: ({ unreadable, changes }) => {
      if (unreadable !== undefined) {
        throw new Failure({
          code: 'registry-login',
          message: `${unreadable} is not a JSON object, so the registry's login cannot be added to it.`,
          hint: `Fix ${unreadable}, or move it elsewhere.`,
        });
      }
      return changes;
    },
  });
}

/** The registry's login as stored on a host, for root by default; undefined if there is none, or if a credential helper stores it. */
export async function storedLogin(
  host: HostReader,
  registry: Registry,
  file: string,
): Promise<Login | undefined> {
  const [, username, password] = /^([^:]+):(.*)$/s.exec(await storedAuth(host, registry, file)) ?? [];
  if (username === undefined || password === undefined) return undefined;
  return { username, password: new Secret(password) };
}

/** Whether the kubelet and that file both have a login for the registry, but not the same. */
export async function loginsDiffer(host: HostReader, registry: Registry, file: string): Promise<boolean> {
  const both = await Promise.all([file, KUBELET_LOGIN].map(path => storedAuth(host, registry, path)));
  return !both.includes('') && both[0] !== both[1];
}

/** user:password; empty if the file has no login for the registry. */
async function storedAuth(host: HostReader, registry: Registry, file: string): Promise<string> {
  const { auths } = parseObject(await readText(host, file)) ?? {};
  const key = loginKey(registry);
  const all = object(auths);
  // `docker login` of 1.13.1 keeps the whole URL; docker then compares the host (moby registry.ResolveAuthConfig).
  const other = Object.keys(all).find(name => name.replace(/^https?:\/\/|\/.*$/g, '') === key) ?? '';
  const { auth } = object(all[key] ?? all[other]);
  return Buffer.from(text(auth), 'base64').toString();
}

/** The key that docker and the kubelet use (moby registry.GetAuthConfigKey, kubernetes credentialprovider/keyring.go); docker.io's is from API version 1. */
function loginKey(registry: Registry): string {
  const name = registryName(registry);
  return name === DOCKER_IO ? 'https://index.docker.io/v1/' : name;
}

/** Returns the file's text with the login; unchanged if it already has the login. The whole text is secret, because it may contain other logins. */
function withLogin(text: string, key: string, login: Login): Secret {
  return login.password.derive(password => {
    const auth = Buffer.from(`${login.username}:${password}`).toString('base64');
    const present = parseObject(text) ?? {};
    const auths = object(present['auths']);
    const helpers = object(present['credHelpers']);
    // With a credential helper, docker ignores the logins in this file (docker/cli getConfiguredCredentialStore); an empty name means no helper.
    const helper = helpers[key] ?? present['credsStore'] ?? '';
    const entry = object(auths[key]);
    // A token next to the login would be used instead of it.
    const alone = entry['identitytoken'] === undefined && entry['registrytoken'] === undefined;
    if (entry['auth'] === auth && alone && helper === '') return text;
    const added = {
      auths: { ...auths, [key]: { auth } },
      ...(helper === '' ? {} : { credHelpers: { ...helpers, [key]: '' } }),
    };
    return `${JSON.stringify({ ...present, ...added }, null, 2)}\n`;
  });
}

/** The registry with this host's settings for it, because the cluster's record contains only its name. */
export async function registryOf(host: HostReader, registry: Registry, by: Runtime): Promise<Registry> {
  const [info, login] = await Promise.all([by.info(host), storedLogin(host, registry, by.loginFile)]);
  const plainHttp = isInsecure(info?.insecureRegistries ?? [], registryHost(registry));
  return { ...registry, plainHttp, ...(login === undefined ? {} : { login }) };
}
