import pMap from 'p-map';
import type { HostReader } from '../engine/host';
import { type ClusterNetwork, addressFault } from './cluster-network';
import { isDnsName, type Fault } from './fields';
import { hostsIn, type ListedHost } from './host-forms';
import type { Master } from './master';
import { addressesOf, reverseLookup, addressNumber } from './ipv4';
import type { Collector } from './resolve';
import type { VersionFacts } from '../versions/facts';

/** The recommendation of etcd: more members make every write slower, without more safety. */
const MOST = 7;
/** The maximum length of the label kubernetes.io/hostname. */
const LONGEST_NAME = 63;

/** This host, and all its addresses. */
export interface Here {
  readonly master: Master;
  readonly own: readonly string[];
}

/** The value of --masters, and its source: "flag" or "answer". */
interface RawMasters {
  readonly text: string;
  readonly where: string;
}

const EXAMPLE = "the name that `hostname` prints on that host; it must resolve to the host's address";

function isMaster(found: Master | Fault): found is Master {
  return 'hostname' in found;
}

function nameFault(name: string): string | undefined {
  if (!isDnsName(name)) return 'is not a host name in lower case';
  return name.length > LONGEST_NAME
    ? `has more than ${LONGEST_NAME} characters, too many for a node's label`
    : undefined;
}

/** This host, unless another of its addresses was given than the one in the settings. */
function itself({ master }: Here, addresses: readonly string[]): Master | Fault {
  if (addresses.includes(master.address)) return master;
  return {
    wrong: `resolves to ${addresses.join(', ')} of this host, but the address of ${master.hostname} is ${master.address}`,
    right: `${master.address}, or a NODE_SUBNET with ${addresses[0] ?? 'the other address'}`,
  };
}

/** An address needs a hostname, because nodes and etcd's members use it. */
async function byAddress(host: HostReader, here: Here, address: string): Promise<Master | Fault> {
  if (addressNumber(address) === undefined) return { wrong: 'is not an IPv4 address', right: EXAMPLE };
  if (here.own.includes(address)) return itself(here, [address]);
  const name = await reverseLookup(host, address, here.master.hostname);
  const right = `the host's name; or a line in /etc/hosts with ${address} and its name`;
  if (name === undefined) {
    return {
      wrong: `does not resolve to a host name on ${here.master.hostname}, but the node needs one`,
      right,
    };
  }
  const fault = nameFault(name);
  return fault === undefined
    ? { hostname: name, address }
    : { wrong: `resolves to the name "${name}", which ${fault}`, right };
}

async function byName(host: HostReader, here: Here, name: string): Promise<Master | Fault> {
  const fault = nameFault(name);
  if (fault !== undefined) return { wrong: fault, right: EXAMPLE };
  if (name === here.master.hostname) return here.master;
  const addresses = await addressesOf(host, name);
  const [address] = addresses;
  if (address === undefined) {
    return { wrong: `does not resolve to an IPv4 address on ${here.master.hostname}`, right: EXAMPLE };
  }
  if (addresses.some(one => here.own.includes(one))) return itself(here, addresses);
  return addresses.length === 1
    ? { hostname: name, address }
    : {
        wrong: `resolves to several addresses (${addresses.join(', ')})`,
        right: 'a name with one address, which the other masters can reach',
      };
}

async function lookUp(
  host: HostReader,
  here: Here,
  { name: entry, address }: ListedHost,
  network: ClusterNetwork,
): Promise<Master | Fault> {
  if (/^[\w.-]+@[\w.-]+$/.test(entry))
    return { wrong: 'has a user', right: 'only the name; --ssh-user names the user' };
  if (/^[\w.-]+:\d+$/.test(entry))
    return {
      wrong: 'has a port that the installer does not use',
      right: "only the name; ssh's port goes in ~/.ssh/config",
    };
  const found = await (/^[\d.]+$/.test(entry) ? byAddress : byName)(host, here, entry);
  if (isMaster(found) && address !== undefined && address !== found.address) {
    return { wrong: `is listed with ${address}, but has the address ${found.address}`, right: EXAMPLE };
  }
  if (!isMaster(found) || found === here.master) return found;
  const fault = addressFault(found.address, network);
  if (fault === undefined) return found;
  const which = entry === found.address ? '' : `resolves to ${found.address}, which `;
  return { wrong: `${which}${fault}`, right: EXAMPLE };
}

/** The hosts with these names or addresses, each once; and the problems of the other entries. */
export async function hostsNamed(
  host: HostReader,
  here: Here,
  names: readonly string[],
  network: ClusterNetwork,
): Promise<{ readonly hosts: readonly Master[]; readonly faults: ReadonlyMap<string, Fault> }> {
  const unique = [...new Set(names)];
  const found = await pMap(unique, name => lookUp(host, here, { name }, network), { concurrency: 8 });
  const hosts: Master[] = [];
  const faults = new Map<string, Fault>();
  for (const [at, one] of found.entries()) {
    const name = unique[at] ?? '';
    const same = isMaster(one) ? hosts.find(({ address }) => address === one.address) : undefined;
    if (!isMaster(one)) faults.set(name, one);
    else if (same === undefined) hosts.push(one);
    else faults.set(name, { wrong: `is the same host as ${same.hostname}`, right: 'each host once' });
  }
  return { hosts, faults };
}

/** Adds a problem if the version cannot have several masters. */
export function severalPossible(
  { problems }: Collector,
  { text, where }: RawMasters,
  facts: VersionFacts | undefined,
): void {
  if (facts === undefined || facts.severalMasters) return;
  problems.push({
    field: '--masters',
    value: text,
    where,
    wrong: `names several masters, and Kubernetes ${facts.minor} cannot select by name which nodes get their keys`,
    right: 'Kubernetes 1.11 or later, or a single master',
  });
}

function tooMany(count: number): Fault {
  return {
    wrong: `names ${count} masters, each of which is a member of etcd`,
    right: `3 or 5, and ${MOST} at most`,
  };
}

/** All masters from --masters, this host first in any case. Adds all problems, and returns the valid ones. */
export async function mastersOf(
  collector: Collector,
  host: HostReader,
  here: Here,
  raw: RawMasters,
  network: ClusterNetwork,
): Promise<readonly Master[]> {
  const { text, where } = raw;
  const before = collector.problems.length;
  const wrong = (value: string, fault: Fault): void => {
    collector.problems.push({ field: '--masters', value, where, ...fault });
  };
  const entries = hostsIn(text);
  const found = await Promise.all(
    entries.slice(0, MOST + 1).map(entry => lookUp(host, here, entry, network)),
  );
  const masters: Master[] = [];
  const names: string[] = [];
  for (const [at, one] of found.entries()) {
    const entry = entries[at]?.name ?? '';
    if (!isMaster(one)) {
      wrong(entry, one);
      continue;
    }
    const same = masters.findIndex(
      ({ hostname, address }) => hostname === one.hostname || address === one.address,
    );
    if (same !== -1) {
      const first = names[same] ?? '';
      wrong(entry, {
        wrong: entry === first ? 'is listed twice' : `is the same host as ${first}`,
        right: 'each master once',
      });
      continue;
    }
    masters.push(one);
    names.push(entry);
  }
  if (entries.length > MOST) wrong(text, tooMany(entries.length));
  const { master } = here;
  const sound = collector.problems.length === before;
  if (sound && !masters.includes(master)) {
    wrong(text, {
      wrong: `does not name this host (${master.hostname}, ${master.address})`,
      right: `${master.hostname} among the masters, or the installer started on one of them`,
    });
  }
  return [master, ...masters.filter(one => one !== master)];
}

/** The disadvantage of an even number of masters, for a note and a warning; none for an odd number. */
export function quorumNotes(count: number): readonly string[] {
  if (count % 2 === 1 || count < 2) return [];
  const lost = count / 2 - 1;
  const fewer = count === 2 ? 'a single master' : `${count - 1} masters`;
  return [
    `${count} masters: quorum ${count / 2 + 1}, may lose ${lost}, no more than ${fewer}; ${count + 1} would survive the loss of ${lost + 1}.`,
  ];
}
