import { resolve } from 'node:path';
import { fileReason } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { jsonFault, object, parseObject, text } from '../engine/json';
import { Secret } from '../engine/secret';
import { shortened } from '../engine/secret-shapes';
import { decoded } from '../engine/text-bytes';
import { homeOf, KUBELET_LOGIN } from '../hosts/paths';
import { DOCKER_IO } from '../inputs/images';
import type { Registry } from '../inputs/settings';

/** A login of the variables, or one that docker has stored. */
export interface Login extends NonNullable<Registry['login']> {
  /** OAuth's refresh token, for which the token service gives tokens. */
  readonly identityToken?: Secret;
  /** A token for the registry itself. */
  readonly registryToken?: Secret;
  /** The file or the credential helper that has it; absent for the variables. */
  readonly where?: string;
}

/** The result of the search for a user's login. */
export interface UserLogin {
  readonly login?: Login;
  /** Why a login that may exist could not be read. That matters only if the registry asks for one. */
  readonly fault?: string;
  /** How to store a login: "`docker login …` stores one in …" */
  readonly howToStore: string;
}

type Environment = Readonly<Record<string, string | undefined>>;
type Fields = Readonly<Record<string, unknown>>;
type Found = Pick<UserLogin, 'login' | 'fault'>;

/** The key under which docker stores the login of docker.io. */
const HUB_KEY = 'https://index.docker.io/v1/';

/**
 * This user's login for a registry, where docker's client finds it (docker/cli, config.Load and GetAuthConfig), whether or not docker is installed.
 * The last resort is the kubelet's, which root can read on a node.
 */
export async function userLogin(
  host: HostReader,
  registry: string,
  environment: Environment,
): Promise<UserLogin> {
  const home = homeOf(environment);
  const { DOCKER_CONFIG: directory = '' } = environment;
  const file = resolve(directory === '' ? `${home}/.docker` : directory, 'config.json');
  const key = registry === DOCKER_IO ? HUB_KEY : registry;
  const entry = JSON.stringify({ auths: { [key]: { username: 'USER', password: 'PASSWORD' } } });
  const howToStore = `\`docker login ${registry}\` stores one in ${file}; without docker, write ${entry} there`;

  const { fields, fault } = await fieldsIn(host, file);
  const [own] = valuesFor(key, fields?.['credhelpers']);
  const helper = text(own ?? fields?.['credsstore']);
  const helped = helper === '' ? {} : await fromHelper(host, `docker-credential-${helper}`, key, environment);
  // Docker before 23.0 reads the file of its first releases, which has only the entries.
  const old = `${home}/.dockercfg`;
  const login =
    helped.login ??
    (fields === undefined
      ? loginIn((await fieldsIn(host, old)).fields, key, old)
      : loginIn(fields['auths'], key, file)) ??
    loginIn((await fieldsIn(host, KUBELET_LOGIN)).fields?.['auths'], key, KUBELET_LOGIN);
  if (login !== undefined) return { login, howToStore };
  const why = fault ?? helped.fault;
  return { ...(why !== undefined && { fault: why }), howToStore };
}

/** No fields if the file does not exist. */
async function fieldsIn(host: HostReader, file: string): Promise<{ fields?: Fields; fault?: string }> {
  try {
    const bytes = await host.read(file);
    if (bytes === undefined) return {};
    const json = decoded(bytes);
    const fields = json.trim() === '' ? {} : parseObject(json);
    return fields ? { fields: lowered(fields) } : { fault: `${file} is not valid JSON${jsonFault(json)}` };
  } catch (error) {
    return { fault: `${file} cannot be read: ${fileReason((error as NodeJS.ErrnoException).code ?? '')}` };
  }
}

/** Go ignores the case of JSON's field names. */
function lowered(value: unknown): Fields {
  return Object.fromEntries(Object.entries(object(value)).map(([name, one]) => [name.toLowerCase(), one]));
}

/** The value of the key itself, then those of keys with the same host: they may be URLs (docker/cli, ConvertToHostname). */
function valuesFor(key: string, table: unknown): readonly unknown[] {
  const hostOf = (name: string): string =>
    name
      .toLowerCase()
      .replace(/^https?:\/\/|\/.*$/g, '')
      .replace(/^(?:index|registry-1)\.docker\.io$/, DOCKER_IO);
  const all = object(table);
  const names = Object.keys(all).filter(name => hostOf(name) === hostOf(key));
  return [...names.filter(name => name === key), ...names.filter(name => name !== key)].map(
    name => all[name],
  );
}

function loginIn(auths: unknown, key: string, where: string): Login | undefined {
  const logins = valuesFor(key, auths).map(entry => loginOf(lowered(entry), where));
  return logins.find(login => login !== undefined);
}

function loginOf(entry: Fields, where: string): Login | undefined {
  const pair = /^([^:]*):(.*?)\0*$/s.exec(Buffer.from(text(entry['auth']), 'base64').toString());
  const [, username = text(entry['username']), password = text(entry['password'])] = pair ?? [];
  const [identity, token] = [text(entry['identitytoken']), text(entry['registrytoken'])];
  if ([username, password, identity, token].every(value => value === '')) return undefined;
  return {
    username,
    password: new Secret(password),
    ...(identity !== '' && { identityToken: new Secret(identity) }),
    ...(token !== '' && { registryToken: new Secret(token) }),
    where,
  };
}

const NOT_FOUND = 127;

/** Asks a credential helper (docker-credential-helpers, client.Get). It needs the user's environment to find its keys. */
async function fromHelper(
  host: HostReader,
  file: string,
  key: string,
  environment: Environment,
): Promise<Found> {
  const set = Object.entries(environment).filter((one): one is [string, string] => one[1] !== undefined);
  const command = { file, args: ['get'], input: key, env: Object.fromEntries(set) };
  const { code, stdout, stderr } = await host.query(command);
  if (code === NOT_FOUND) return { fault: `the credential helper ${file} is not in PATH` };
  if (code !== 0) {
    const [said = ''] = `${stdout}\n${stderr}`.trim().split('\n');
    if (said.includes('credentials not found')) return {};
    return { fault: `the credential helper ${file} exits with ${code} (${shortened(said, 200)})` };
  }
  const answer = parseObject(stdout);
  if (answer === undefined) return { fault: `the credential helper ${file} does not answer in JSON` };
  const { username, secret } = lowered(answer);
  const entry = username === '<token>' ? { identitytoken: secret } : { username, password: secret };
  const login = loginOf(entry, file);
  return login === undefined ? {} : { login };
}
