import type { Advice } from '../engine/advice';
import { Secret } from '../engine/secret';
import { proxyFor } from '../runtime/puller';

type Environment = Readonly<Record<string, string | undefined>>;

/** From this minor version on, Go does not use HTTP_PROXY for HTTPS. Neither does curl. */
const GO = 16;

/** The proxies of the user's shell, in the forms that curl or Go read. Upper case counts first, as in Go. */
export class ShellProxy {
  constructor(private readonly environment: Environment) {}

  /** A line for each variable that cannot be read. It has no value, because that may contain a password. */
  get warnings(): readonly string[] {
    return ['HTTPS_PROXY', 'HTTP_PROXY', 'ALL_PROXY'].flatMap(wanted => {
      const { name, value } = this.#variable(wanted);
      if (value === '' || urlOf(value) !== undefined) return [];
      return `${name} is not a valid proxy, and is ignored. Write it like http://user:password@proxy.example.com:3128; https:// and socks5:// work too.`;
    });
  }

  /** The proxy for a URL; undefined if it is reached directly. */
  to(url: URL): Secret | undefined {
    const proxy = urlOf(this.#variableFor(url).value);
    const none = this.#variable('NO_PROXY')
      .value.split(/[\s,;]+/)
      // For curl, ".example" and "example." are also example itself.
      .map(entry => entry.replace(/^\w+:\/\/|^\*?\.|[./]$/g, ''));
    return proxyFor(url, { http: proxy, https: proxy, none: none.join(',') }, GO);
  }

  /** How a failure of the proxy for a URL begins, and what to do. */
  advice(url: URL): Advice {
    const { name } = this.#variableFor(url);
    return {
      message: `by the proxy in ${name}`,
      fix: `Check the address and the login in ${name}. If ${url.hostname} is reached without a proxy, add it to ${this.#variable('NO_PROXY').name} in this shell.`,
    };
  }

  #variableFor({ protocol }: URL) {
    const own = this.#variable(protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY');
    return own.value === '' ? this.#variable('ALL_PROXY') : own;
  }

  #variable(upper: string): { readonly name: string; readonly value: string } {
    // Files such as those of `docker run --env-file` keep the quotes.
    const valueOf = (name: string) => (this.environment[name] ?? '').trim().replace(/^(["'])(.*)\1$/, '$2');
    const name = [upper, upper.toLowerCase()].find(one => valueOf(one) !== '') ?? upper;
    return { name, value: valueOf(name) };
  }
}

/** The login ends at the last @, so it may contain any character, as in CORP\user. */
const PROXY = /^(?:(\w+):\/\/)?(?:(.*)@)?((?:\[[\da-f:.]+\]|[\w.-]+)(?::\d*(?!\/\/))?)(?:\/[^@]*)?$/i;

function urlOf(value: string): Secret | undefined {
  const [, type = 'http', login, address] = PROXY.exec(value) ?? [];
  // The proxy always resolves the names, which socks5h asks for.
  const scheme = type.toLowerCase().replace('socks5h', 'socks5');
  if (address === undefined || !['http', 'https', 'socks5'].includes(scheme)) return undefined;
  const [user = '', ...password] = login?.split(':') ?? [];
  const escaped = login === undefined ? '' : `${escapedOnce(user)}:${escapedOnce(password.join(':'))}@`;
  try {
    return new Secret(new URL(`${scheme}://${escaped}${address}`).href);
  } catch {
    return undefined;
  }
}

/** A percent sign that begins no escape stands for itself, as in curl. */
function escapedOnce(text: string): string {
  const plain = text.replace(/(?:%[\da-f]{2})+/gi, escapes => {
    try {
      return decodeURIComponent(escapes);
    } catch {
      return escapes;
    }
  });
  return encodeURIComponent(plain);
}
