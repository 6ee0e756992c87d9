import type { Secret } from '../engine/secret';
import type { Ping } from './refused';
import { refusal, type Answer } from './refusal';
import { basic, parseChallenges, Tokens, type Challenge, type TokenRequest } from './token';
import { discard, type Followed, type Headers, type Reply } from './transport';

interface Options extends Omit<TokenRequest, 'challenge' | 'repository'> {
  readonly base: string;
  readonly wantsLogin: string;
}

/**
 * How a copy logs in at one registry. Unlike docker, it does not rely on the answer to /v2/ alone:
 * a registry may ask for a login only for some repositories, or only for pushes.
 */
export class Challenges {
  /** By API root and repository, the challenge that is answered there. */
  readonly #chosen = new Map<string, Challenge>();
  readonly #tokens = new Tokens();

  constructor(
    private readonly options: Options,
    private readonly ping: Ping,
  ) {}

  /** The header for an address. Only where the registry has asked for one, so never for its storage. */
  async authorization(at: URL, repository: string): Promise<Headers> {
    const { login, plainHttp, wantsLogin } = this.options;
    const challenge = this.#challengeAt(at, repository);
    if (challenge === undefined) return {};
    if (login !== undefined && at.protocol === 'http:' && !plainHttp)
      throw refusal('registry', `it requires an unencrypted login at ${at.host}, which is refused`);
    if (challenge.scheme === 'basic') {
      if (login === undefined) throw refusal('login', wantsLogin);
      return { authorization: basic(login) };
    }
    const given = login?.registryToken?.derive(token => `Bearer ${token}`);
    const token: Secret = given ?? (await this.#tokens.for({ ...this.options, challenge, repository }));
    return { authorization: token };
  }

  /** Repeats a request that is answered with 401: with a new token, and then with the password. A refused password is not sent again. */
  async answering<Found extends Reply>(
    repository: string,
    ask: () => Promise<Followed<Found>>,
  ): Promise<Followed<Found>> {
    let found = await ask();
    for (const schemes of [['bearer', 'basic'], ['basic']]) {
      const { answer, url } = found;
      if (answer.status !== 401 || !this.#isRegistry(url)) break;
      const last = this.#challengeAt(url, repository);
      const offered = [...challengesIn(answer), ...(last === undefined ? [] : [last])];
      const next = firstOf(schemes, offered);
      if (next === undefined || (next.scheme === 'basic' && last?.scheme === 'basic')) break;
      this.#chosen.set(keyOf(url, repository), next);
      this.#tokens.delete(repository);
      discard(answer);
      found = await ask();
    }
    return found;
  }

  /** Any port of the host that was named, or of the one to which it redirects /v2/. */
  #isRegistry({ hostname }: URL): boolean {
    return [new URL(this.options.base), this.ping.url].some(one => one.hostname === hostname);
  }

  #challengeAt(at: URL, repository: string): Challenge | undefined {
    const key = keyOf(at, repository);
    const chosen = this.#chosen.get(key);
    if (chosen !== undefined || key !== keyOf(this.ping.url, repository)) return chosen;
    const first = firstOf(['bearer', 'basic'], challengesIn(this.ping.answer));
    // A scope in the answer to /v2/ is only an example, as with ghcr.io.
    const parameters = new Map([...(first?.parameters ?? [])].filter(([name]) => name !== 'scope'));
    return first && { ...first, parameters };
  }
}

function keyOf({ origin, pathname }: URL, repository: string): string {
  return `${origin}${/^.*?\/v2\//.exec(pathname)?.[0] ?? ''} ${repository}`;
}

function firstOf(schemes: readonly string[], offered: readonly Challenge[]): Challenge | undefined {
  return schemes.flatMap(wanted => offered.filter(({ scheme }) => scheme === wanted))[0];
}

/** The challenges of a refusal, also if several are in one header (RFC 7235, section 4.1). */
export function challengesIn({ status, headers }: Pick<Answer, 'status' | 'headers'>): readonly Challenge[] {
  if (status !== 401) return [];
  return parseChallenges(headers['www-authenticate']?.replace(/,\s*(?=(?:Basic|Bearer)(?: |$))/gi, '\n'));
}
