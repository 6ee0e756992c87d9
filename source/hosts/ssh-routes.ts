// The ways in which `ssh NAME` and `ssh ADDRESS` reach a host, as ssh's own configuration says.
import { userInfo } from 'node:os';
import type { Node } from './node';
import { runProgram } from './program';

/** One way to call ssh for a host. */
export interface Route {
  readonly destination: string;
  readonly user: string;
  /** For -o. */
  readonly options: readonly string[];
  /** The keys that ssh would offer by itself. */
  readonly identities: readonly string[];
  /** The file to which ssh adds a host key; it may begin with ~. */
  readonly knownHosts: string;
  /** A setting with which plain ssh verifies no host key. */
  readonly unverifiedBy: string | undefined;
  /** ssh connects through another host or program. */
  readonly isProxied: boolean;
  /** It differs from the route before it only in the name under which the host key is known. */
  readonly isAlias: boolean;
}

/** ssh's settings for a host, by their names in lower case. Empty before OpenSSH 6.8, which has no -G. */
type Configuration = ReadonlyMap<string, readonly string[]>;

const DEFAULT_IDENTITIES = ['rsa', 'dsa', 'ecdsa', 'ed25519'].map(type => `~/.ssh/id_${type}`);
const SSH_PORT = '22';

/**
 * The routes in the order to try them: the name comes first if the configuration has something of its own for it. The name leads to
 * the node's address unless it has a HostName, because the resolver may not know it, or know an earlier host of that name.
 */
export async function routesTo(
  ssh: string,
  { hostname, address }: Node,
  givenUser: string | undefined,
): Promise<readonly Route[]> {
  const [named, numbered] = await Promise.all([
    configurationOf(ssh, hostname, givenUser),
    configurationOf(ssh, address, givenUser),
  ]);
  const setting = (name: string): string | undefined => named.get(name)?.[0];
  const [port = SSH_PORT, hasHostName] = [setting('port'), (setting('hostname') ?? hostname) !== hostname];
  // Without an alias of its own, ssh also takes a key that is known without the port (sshconnect.c, check_host_key).
  const usual = [...(port === SSH_PORT ? [] : [`[${hostname}]:${port}`]), hostname];
  const aliases = named.get('hostkeyalias') ?? usual;
  // Without a User, ssh prints the local one.
  const ownUser = setting('user') === userInfo().username ? undefined : setting('user');
  const user = givenUser ?? ownUser ?? 'root';
  const options = hasHostName ? [[]] : aliases.map(alias => [`HostName=${address}`, `HostKeyAlias=${alias}`]);
  const byAddress = route(numbered, address, givenUser, []);
  const isSame = !hasHostName && user === byAddress.user && textOf(named) === textOf(numbered);
  const byName = options.map((one, at) => ({
    ...route(named, hostname, user, one),
    isAlias: isSame || at > 0,
  }));
  return isSame ? [byAddress, ...byName] : [...byName, byAddress];
}

function route(
  configuration: Configuration,
  destination: string,
  user = 'root',
  options: readonly string[],
): Route {
  const [knownHosts = '~/.ssh/known_hosts'] = configuration.get('userknownhostsfile')?.[0]?.split(' ') ?? [];
  const [strict = 'ask'] = configuration.get('stricthostkeychecking') ?? [];
  const isLax = ['false', 'no', 'accept-new'].includes(strict);
  const laxSetting = isLax ? `StrictHostKeyChecking ${strict.replace('false', 'no')}` : undefined;
  return {
    ...{ destination, user, knownHosts, isAlias: false },
    isProxied: configuration.has('proxyjump') || configuration.has('proxycommand'),
    // Older clients refuse the option itself.
    options: [...options, ...(configuration.has('remotecommand') ? ['RemoteCommand=none'] : [])],
    identities: configuration.get('identityfile') ?? DEFAULT_IDENTITIES,
    unverifiedBy: knownHosts === '/dev/null' ? 'UserKnownHostsFile /dev/null' : laxSetting,
  };
}

async function configurationOf(ssh: string, host: string, user: string | undefined): Promise<Configuration> {
  const args = ['-G', '-T', ...(user === undefined ? [] : ['-l', user]), '--', host];
  const { stdout } = await runProgram({ file: ssh, args }, { timeoutMs: 10_000 });
  const settings = new Map<string, readonly string[]>();
  for (const [, name = '', value = ''] of stdout.matchAll(/^(\w+) (.*)$/gm))
    settings.set(name, [...(settings.get(name) ?? []), value]);
  return settings;
}

/** Without the settings that only repeat the host, or that the installer replaces. */
function textOf(configuration: Configuration): string {
  return JSON.stringify([...configuration].filter(([name]) => !/^(?:host|hostname|controlpath)$/.test(name)));
}
