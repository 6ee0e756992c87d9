import { messageOf } from '../engine/failure';
import type { HostReader, HttpRequest } from '../engine/host';
import { parseObject, text } from '../engine/json';
import { Secret } from '../engine/secret';
import { commandLine } from '../engine/watch';
import type { Login } from '../runtime/user-logins';
import { isPage, PROJECT, errorText, Refusal, refusal, type Answer } from './refusal';
import { addCaOf, follow, get, type TransportOptions } from './transport';

/** The challenge in a 401 answer (RFC 7235; docker's registry token authentication). */
export interface Challenge {
  /** "basic", "bearer" */
  readonly scheme: string;
  /** By name in lower case. */
  readonly parameters: ReadonlyMap<string, string>;
}

const TOKEN = /^[!#$%&'*+\-.^_`|~0-9A-Za-z]+/;
const QUOTED = /^"((?:[^"\\]|\\[\s\S])*)"/;

/**
 * Parses WWW-Authenticate headers, one per line, like docker (docker/distribution challenge.parseAuthHeader):
 * one challenge for each header, so a second scheme in the same one is ignored.
 */
export function parseChallenges(header: string | undefined): readonly Challenge[] {
  return (header ?? '').split('\n').flatMap(line => {
    const scheme = TOKEN.exec(line.trimStart())?.[0];
    if (scheme === undefined) return [];
    return [
      { scheme: scheme.toLowerCase(), parameters: parametersIn(line.trimStart().slice(scheme.length)) },
    ];
  });
}

function parametersIn(text: string): ReadonlyMap<string, string> {
  const parameters = new Map<string, string>();
  let rest = `,${text.trimStart()}`;
  while (rest.startsWith(',')) {
    rest = rest.slice(1).trimStart();
    const name = TOKEN.exec(rest)?.[0] ?? '';
    if (name === '' || rest[name.length] !== '=') return parameters;
    rest = rest.slice(name.length + 1);
    const quoted = QUOTED.exec(rest);
    const value = quoted?.[1]?.replace(/\\([\s\S])/g, '$1') ?? TOKEN.exec(rest)?.[0] ?? '';
    if (value === '') return parameters;
    parameters.set(name.toLowerCase(), value);
    rest = rest.slice(quoted?.[0].length ?? value.length).trimStart();
  }
  return parameters;
}

export interface TokenRequest {
  readonly host: HostReader;
  readonly manner: TransportOptions;
  readonly challenge: Challenge;
  /** "kube/etcd" */
  readonly repository: string;
  readonly login: Login | undefined;
  /** Whether the login may be sent unencrypted. */
  readonly plainHttp: boolean;
  /** Undefined if the runtime pulls, and nothing is copied. */
  readonly pushes: boolean | undefined;
  readonly containerd?: boolean;
}

/** A token is valid for 60 s at least (docker/distribution auth/session.go, minimumTokenLifetimeSeconds). */
const TOKEN_MS = 50_000;

/** The current token of each repository. */
export class Tokens extends Map<string, { readonly token: Promise<Secret>; readonly until: number }> {
  /** A refused login is remembered, so that a wrong password is not sent again. After other failures, the next request asks again. */
  for(asked: TokenRequest): Promise<Secret> {
    const { repository, login } = asked;
    const known = this.get(repository);
    if (known !== undefined && performance.now() < known.until) return known.token;
    const token = tokenFor(asked);
    this.set(repository, { token, until: performance.now() + TOKEN_MS });
    token.catch((error: unknown) => {
      const isLogin = login !== undefined && messageOf(error) === refusesLogin(login).message;
      if (!isLogin && this.get(repository)?.token === token) this.delete(repository);
    });
    return token;
  }
}

/** Requests a token like docker (docker/distribution auth/session.go, fetchTokenWithBasicAuth): with its own scope. containerd and copies add the challenge's. */
async function tokenFor(asked: TokenRequest): Promise<Secret> {
  const { login, repository } = asked;
  const url = realmOf(asked.challenge);
  const service = asked.challenge.parameters.get('service');
  if (service !== undefined) url.searchParams.append('service', service);
  const own = `repository:${repository}:pull${asked.pushes === true ? ',push' : ''}`;
  const addsScope = asked.containerd === true || asked.pushes !== undefined;
  const named = (addsScope ? asked.challenge.parameters.get('scope')?.split(' ') : undefined) ?? [];
  // Some services read only the first.
  for (const scope of new Set(asked.pushes === true ? [own, ...named] : [...named, own]))
    url.searchParams.append('scope', scope);
  if (login !== undefined) url.searchParams.append('account', login.username);
  const encrypted = (at: URL): boolean => at.protocol === 'https:' || asked.plainHttp;
  if (login !== undefined && !encrypted(url)) {
    throw refusal(
      'registry',
      `it requires an unencrypted login at ${url.host}, which is refused`,
      'Let the registry name its token service with https. If a proxy in front of it terminates TLS, set its external address, such as external_url of Harbor.',
    );
  }
  const from = `its token service ${url.host}`;
  const asking =
    login?.identityToken === undefined
      ? get(asked.host, asked.manner, url, at =>
          login !== undefined && at.host === url.host && encrypted(at) ? { authorization: basic(login) } : {},
        )
      : byRefreshToken(asked, login.identityToken, url);
  const { answer } = await asking.catch((error: unknown) => {
    if (!(error instanceof Refusal)) throw error;
    const { message, fix } = error.problem;
    // The registry itself has answered before, with a CA that is known.
    const better = /unknown authority/.test(message) ? addCaOf(url) : fix;
    throw new Refusal({ ...error.problem, message: `${from}: ${message}`, fix: better });
  });
  if (answer.status === 500 && !repository.includes('/')) {
    // goharbor/harbor#12010
    throw refusal('registry', `${from} answers 500, as that of Harbor does without a project`, PROJECT);
  }
  if (answer.status < 200 || answer.status > 299) throw refused(answer, asked, from);
  const token = tokenOf(answer.body);
  if (token === undefined) {
    const what = isPage(answer) ? 'answers with a web page' : 'returns no token that docker can read';
    throw refusal(
      'registry',
      `${from} ${what}`,
      `See what it answers: ${commandLine({ file: 'curl', args: [url.href] })}`,
    );
  }
  if (asked.containerd === true && asked.pushes === undefined && login !== undefined)
    await byPost(asked, login, url);
  return new Secret(`Bearer ${token}`);
}

/** Exchanges an identity token (docker/distribution auth/session.go, fetchTokenWithOAuth). No other host gets it. */
function byRefreshToken({ host, manner, challenge }: TokenRequest, identity: Secret, got: URL) {
  const fields = {
    grant_type: 'refresh_token',
    client_id: 'docker',
    service: challenge.parameters.get('service') ?? '',
    scope: got.searchParams.getAll('scope').join(' '),
  };
  const form = identity.derive(token => new URLSearchParams({ ...fields, refresh_token: token }).toString());
  const send = (request: HttpRequest) =>
    host.request({ ...request, method: 'POST', ...(new URL(request.url).host === got.host && { form }) });
  const headers = { 'content-type': 'application/x-www-form-urlencoded' };
  return follow<Answer>(send, manner, realmOf(challenge), () => headers, { writes: true });
}

/** containerd sends a login with POST, and uses GET only after some errors. Some releases of Harbor 1.8 to 1.10 answer 403 (harbor#10305). */
async function byPost({ host, manner, challenge }: TokenRequest, login: Login, got: URL): Promise<void> {
  const fields = {
    grant_type: 'password',
    client_id: 'containerd-client',
    service: challenge.parameters.get('service') ?? '',
    scope: got.searchParams.getAll('scope').join(' '),
    username: login.username,
  };
  const { proxyTo, agent, ...same } = manner;
  const proxy = proxyTo?.(got);
  const answer = await host.request({
    ...same,
    ...(proxy && { proxy }),
    url: realmOf(challenge).href,
    method: 'POST',
    headers: { 'content-type': 'application/x-www-form-urlencoded', 'user-agent': agent ?? '' },
    form: login.password.derive(password => new URLSearchParams({ ...fields, password }).toString()),
  });
  if ('error' in answer || answer.status !== 403) return;
  throw refusal(
    'registry',
    `its token service ${got.host} answers 403 to POST, and containerd does not fall back to GET`,
    'Update the registry (Harbor: to 1.10.1 or later), or let the proxy in front of it answer 405 to POST there.',
  );
}

/** The header for a login. */
export function basic({ username, password }: Login): Secret {
  return password.derive(value => `Basic ${Buffer.from(`${username}:${value}`).toString('base64')}`);
}

export function refusesLogin({ username, where }: Login): Refusal {
  const whose = username === '' ? 'the token' : `the login of ${username}`;
  return refusal(
    'login',
    where === undefined
      ? `it refuses ${whose}; check DOCKER_REGISTRY_USER and the password in DOCKER_REGISTRY_PASSWORD_FILE`
      : `it refuses ${whose} from ${where}`,
  );
}

function realmOf({ parameters }: Challenge): URL {
  const realm = parameters.get('realm');
  if (realm !== undefined && /^https?:\/\//i.test(realm)) {
    try {
      return new URL(realm);
    } catch {
      // Reported below.
    }
  }
  const named = realm === undefined ? 'without one' : `"${realm}"`;
  throw refusal('registry', `it names no usable token service (Bearer realm: ${named})`);
}

function refused(answer: Answer, { login, pushes }: TokenRequest, from: string): Refusal {
  const { status } = answer;
  // OAuth refuses a refresh token with 400 (RFC 6749, section 5.2).
  const isRefused = status === 401 || (status === 400 && login?.identityToken !== undefined);
  if (isRefused && login !== undefined) return refusesLogin(login);
  if (status === 401 || status === 403) {
    return refusal(
      'access',
      login === undefined
        ? `${from} answers ${status}${errorText(answer)}: there is no such image, or it requires a login`
        : `${from} answers ${status}${errorText(answer)}: ${login.username} has no permission to ${pushes === true ? 'push' : 'pull'} it`,
    );
  }
  return refusal('registry', `${from} answers ${status}${errorText(answer)}`);
}

/** The form of a time in Go. */
const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/;
/** JavaScript does not tell 300.0 from 300. */
const FRACTION = /"expires_in"\s*:\s*\d+[.e]/i;

/** The fields that docker decodes; a value of another type or form makes it fail (moby#20970). */
function tokenOf(body: string): string | undefined {
  const fields = parseObject(body);
  if (fields === undefined) return undefined;
  const { token, access_token: access, expires_in: seconds, issued_at: issued } = fields;
  const texts = [token, access, fields['refresh_token']].map(value => value ?? '');
  if (texts.some(value => typeof value !== 'string') || !Number.isInteger(seconds ?? 0)) return undefined;
  if (FRACTION.test(body) || !TIME.test(text(issued ?? '2000-01-01T00:00:00Z'))) return undefined;
  const [first, second] = texts.map(String);
  const found = second === '' ? first : second;
  return found !== undefined && /^[\x20-\x7e]+$/.test(found) ? found : undefined;
}
