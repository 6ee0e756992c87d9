import type { HostReader } from '../engine/host';

/** An IPv4 network: its first address as a number, and its prefix length. */
export interface Network {
  readonly first: number;
  readonly prefix: number;
}

const OCTET = /^(0|[1-9]\d{0,2})$/;

/** The address as a number from 0 to 2^32-1; undefined if it is not an IPv4 address (leading zeros are invalid, because some programs read them as octal). */
export function addressNumber(text: string): number | undefined {
  const parts = text.split('.');
  if (parts.length !== 4) return undefined;
  let value = 0;
  for (const part of parts) {
    if (!OCTET.test(part) || Number(part) > 255) return undefined;
    value = value * 256 + Number(part);
  }
  return value;
}

/** The dotted form of an address number. */
export function addressText(value: number): string {
  return [value >>> 24, (value >>> 16) & 255, (value >>> 8) & 255, value & 255].join('.');
}

/** The number of addresses in a network. */
export function networkSize(network: Network): number {
  return 2 ** (32 - network.prefix);
}

/** Parses `address/prefix`, not necessarily aligned; undefined if it is invalid. */
export function parseNetwork(text: string): Network | undefined {
  const slash = text.indexOf('/');
  const first = addressNumber(text.slice(0, slash));
  const prefix = text.slice(slash + 1);
  if (slash === -1 || first === undefined || !/^(0|[1-9]\d?)$/.test(prefix) || Number(prefix) > 32) {
    return undefined;
  }
  return { first, prefix: Number(prefix) };
}

/** The network of an address with a prefix: 10.96.0.10/12 is in 10.96.0.0/12. */
export function aligned(network: Network): Network {
  const size = networkSize(network);
  return { first: Math.floor(network.first / size) * size, prefix: network.prefix };
}

/** "10.96.0.0/12" */
export function networkText(network: Network): string {
  return `${addressText(network.first)}/${network.prefix}`;
}

/** Whether an address is in a network. */
export function contains(network: Network, address: number): boolean {
  return address >= network.first && address < network.first + networkSize(network);
}

/** Whether two networks overlap. */
export function overlap(one: Network, other: Network): boolean {
  return contains(one, other.first) || contains(other, one.first);
}

/** The tenth address of an IPv4 subnet (kubeadm's constants.GetDNSIP); undefined for an invalid one. */
export function tenthAddress(subnet: string): string | undefined {
  const network = parseNetwork(subnet);
  return network && addressText(aligned(network).first + 10);
}

/** The ranges for a cluster's networks: private addresses (RFC 1918), then those for carriers (RFC 6598) and benchmarks (RFC 2544), which sites rarely use. */
const RANGES = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '198.18.0.0/15'];

/** Finds an unused network with that prefix, or the next longer one; from the end of each range, because sites usually start at the beginning. */
export function freeNetwork(prefix: number, smallest: number, taken: readonly Network[]): string | undefined {
  for (let length = prefix; length <= smallest; length += 1) {
    for (const range of RANGES.map(parseNetwork)) {
      if (range === undefined || range.prefix > length) continue;
      const size = networkSize({ first: 0, prefix: length });
      for (let first = range.first + networkSize(range) - size; first >= range.first; first -= size) {
        const candidate = { first, prefix: length };
        const other = taken.find(one => overlap(one, candidate));
        if (other === undefined) return networkText(candidate);
        // Skip the whole used network.
        if (other.first < first) first -= Math.floor((first - other.first) / size) * size;
      }
    }
  }
  return undefined;
}

const PATIENCE_MS = 10_000;

/** The IPv4 addresses of a name on a host, without duplicates; [] if it does not resolve. */
export async function addressesOf(host: HostReader, name: string): Promise<readonly string[]> {
  const answer = await host.query({ file: 'getent', args: ['ahostsv4', name] }, { timeoutMs: PATIENCE_MS });
  if (answer.code !== 0) return [];
  return [...new Set(answer.stdout.split('\n').map(line => line.split(/\s+/)[0] ?? ''))].filter(
    address => addressNumber(address) !== undefined,
  );
}

/** The host name of an address on a host: the first one, with or without a domain like another host of the site; undefined if there is none. */
export async function reverseLookup(
  host: HostReader,
  address: string,
  like: string,
): Promise<string | undefined> {
  const answer = await host.query({ file: 'getent', args: ['hosts', address] }, { timeoutMs: PATIENCE_MS });
  const names = answer.code === 0 ? answer.stdout.trim().toLowerCase().split(/\s+/).slice(1) : [];
  return names.find(name => name.includes('.') === like.includes('.')) ?? names[0];
}
