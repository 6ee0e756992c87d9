import { readRole } from '../cluster/record/role';
import { check, fatal, warning, type Check, type Findings, orOk } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask } from '../hosts/ask';
import { KUBELET_CONF } from '../hosts/paths';
import { freeNetwork, overlap, parseNetwork, type Network } from '../inputs/ipv4';
import { cardOf, isIn } from '../inputs/own-address';
import type { Settings } from '../inputs/settings';
import { takenAddresses, type Taken } from './networks-taken';

/** The networks of the cluster must not contain addresses that this host has to reach: packets to those would go to pods and Services. */
export function networks(settings: Settings): Check {
  const { podSubnet, serviceSubnet } = settings;
  return check('networks', 'Networks', async host => {
    const taken = await takenAddresses(host, settings);
    const running = await clusterRuns(host);
    // Both suggestions may be followed.
    const pods = { smallest: 22, others: [serviceSubnet], taken, running };
    const others = [podSubnet, suggestion(podSubnet, pods) ?? ''];
    return orOk(
      [
        hidden(taken, [podSubnet, serviceSubnet]),
        judge('POD_SUBNET', podSubnet, pods),
        judge('SERVICE_SUBNET', serviceSubnet, { smallest: 28, others, taken, running }),
        await diverted(host, settings),
      ],
      `POD_SUBNET ${podSubnet} and SERVICE_SUBNET ${serviceSubnet} overlap with no other network that this host knows`,
    );
  });
}

/** Hosts of the site that this one cannot reach, because a bridge has their addresses: docker's default network is one that sites use, too. */
function hidden(taken: readonly Taken[], cluster: readonly string[]): Findings {
  const routes = taken.filter(({ role }) => role === undefined);
  const found = taken
    .filter(({ role }) => role === 'bridge' || role === 'planned')
    .flatMap(bridge => {
      const over = routes.filter(one => overlap(one.network, bridge.network));
      const exact = over.filter(one => one.network.prefix > bridge.network.prefix);
      return taken
        .filter(({ role, network }) => role === 'host' && overlap(network, bridge.network))
        .filter(({ network }) => !exact.some(one => overlap(one.network, network)))
        .map(host => ({ bridge, host }));
    });
  const [first] = found;
  if (first === undefined) return [];
  const whats = [...new Set(found.map(({ host }) => host.what))].join(', ');
  const used = [...taken.map(({ network }) => network), ...cluster.map(parseNetwork)];
  const free = freeNetwork(
    24,
    24,
    used.filter(one => one !== undefined),
  );
  return fatal(
    `this host cannot reach ${whats}: ${first.bridge.what} ${first.bridge.role === 'planned' ? 'will have' : 'has'} these addresses, too`,
    `Give that bridge another network. For docker0, set "bip": "${free?.replace('.0/24', '.1/24') ?? '198.18.0.1/24'}" in docker's daemon.json, and restart docker.`,
  );
}

/** flannel's routes are in the main table. With routing by source, the default route of an earlier table takes this host's answers to pods (ip-rule(8)). */
async function diverted(host: HostReader, settings: Settings): Promise<Findings> {
  const routes = await ask(host, 'ip', ['-4', 'route', 'show', 'table', 'all']);
  const tables = [...routes.stdout.matchAll(/^default .*\btable (\S+)/gm)].map(([, table]) => table);
  if (tables.length === 0) return [];
  const card = await cardOf(host, settings);
  if (!('address' in card)) return [];
  const { stdout } = await ask(host, 'ip', ['-4', 'rule', 'show']);
  const has = (network: string, address: string): boolean =>
    network === 'all' || isIn(address, network.includes('/') ? network : `${network}/32`);
  const [pod = ''] = settings.podSubnet.split('/');
  const [, rule, , , table = 'main'] =
    [...stdout.matchAll(/^\d+:\s+(from (\S+)(?: to (\S+))? lookup (\S+))/gm)].find(
      ([, , from = '', to = 'all', name]) =>
        has(from, card.address) && has(to, pod) && (name === 'main' || tables.includes(name)),
    ) ?? [];
  if (table === 'main') return [];
  const exception = `to ${settings.podSubnet} lookup main`;
  return warning(
    `the routing rule "${rule ?? ''}" sends packets for pods to a router: pods get no answers from ${card.address}`,
    `Add a rule before it: \`ip rule add ${exception}\`. For later boots, add the line "${exception}" at the end of /etc/sysconfig/network-scripts/rule-${card.device}, or wherever that rule is set.`,
  );
}

/** Whether a cluster runs here: then its networks cannot be changed. */
async function clusterRuns(host: HostReader): Promise<boolean> {
  return (await readRole(host)).finished || (await host.stat(KUBELET_CONF)) !== undefined;
}

interface Beside {
  /** The longest prefix that the variable allows. */
  readonly smallest: number;
  /** The cluster's other network, as it is and as it may become. */
  readonly others: readonly string[];
  readonly taken: readonly Taken[];
  readonly running: boolean;
}

/** A free network to use instead; undefined if this one overlaps with nothing. With `narrow`, it may be a part of a wider one. */
function suggestion(value: string, { smallest, others, taken }: Beside, narrow = true): string | undefined {
  const network = parseNetwork(value);
  if (network === undefined || !taken.some(one => overlap(one.network, network))) return undefined;
  const freeOf = (some: readonly Network[]): string | undefined => {
    const rest = [...some, ...others.map(parseNetwork)].filter(one => one !== undefined);
    return freeNetwork(network.prefix, smallest, rest);
  };
  const free = freeOf(taken.map(one => one.network));
  return narrow ? (free ?? freeOf(taken.flatMap(one => needed(one, network)))) : free;
}

function judge(name: string, value: string, beside: Beside): Findings {
  const { taken, running } = beside;
  const network = parseNetwork(value);
  if (network === undefined) return [];
  const over = taken.filter(one => overlap(one.network, network));
  const inside = over.filter(one => needed(one, network).some(part => overlap(part, network)));
  const whats = (some: readonly Taken[]): string => [...new Set(some.map(({ what }) => what))].join(', ');
  if (running) {
    if (inside.length === 0) return [];
    return warning(
      `${name} ${value} overlaps with ${whats(inside)}: pods cannot reach hosts with addresses there`,
      'A cluster cannot change its networks: move the other network, or create the cluster again.',
    );
  }
  if (inside.length > 0) {
    const next = suggestion(value, beside);
    return fatal(
      `${name} ${value} overlaps with ${whats(inside)}`,
      next === undefined
        ? `Set ${name} to a network that no host of the site uses; this host found none.`
        : `Set ${name} to a network that no host of the site uses (unused as far as this host knows): ${name}=${next}.`,
    );
  }
  if (over.length === 0) return [];
  const free = suggestion(value, beside, false);
  return warning(
    `${name} ${value} is a part of ${whats(over)}: the cluster cannot reach hosts of the site with addresses in ${value}`,
    `If there are such hosts, set ${name} to another network${free === undefined ? '' : `: ${name}=${free}`}.`,
  );
}

/** The addresses that the cluster's network must not cover. In a wider network, only the host's own address counts: the cluster's routes are more specific. */
function needed({ network, address }: Taken, cluster: Network): readonly Network[] {
  if (network.prefix >= cluster.prefix) return [network];
  return address === undefined ? [] : [{ first: address, prefix: 32 }];
}
