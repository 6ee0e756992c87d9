import { type Desired, difference } from '../../changes/desired';
import { write } from '../../engine/change';
import { Failure } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { object, parseObject, text } from '../../engine/json';
import { Secret } from '../../engine/secret';
import { step, type Step } from '../../engine/step';
import { readText, readTexts } from '../../hosts/ask';
import { KUBELET_LOGIN } from '../../hosts/paths';
import { registryHost, DOCKER_IO, registryName } from '../../inputs/images';
import type { Settings, Registry } from '../../inputs/settings';
import { runtimeOf } from '../../runtime';
import { isInsecure } from '../../runtime/puller';
import type { Runtime } from '../../runtime/runtime';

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
