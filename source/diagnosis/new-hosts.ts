import type { ExaminedMember } from '../cluster/diagnosis';
import { readCandidate } from '../cluster/record/candidate';
import { Failure } from '../engine/failure';
import type { HostReader } from '../engine/host';
import type { Master } from '../inputs/master';
import type { ExaminedCluster } from './members';

/** The other masters at the addresses that their names have now, and their hosts over ssh. */
export interface ReachedMasters {
  readonly masters: readonly Master[];
  readonly hosts: ReadonlyMap<string, HostReader>;
}

/**
 * The blank hosts that have the names of silent masters; `only` selects some of those.
 * A host that is off may still boot. One that refuses the login, or is of another cluster, is a Failure.
 */
export async function blankHosts(
  here: HostReader,
  { members }: ExaminedCluster,
  { masters, hosts }: ReachedMasters,
  only: readonly string[] = [],
): Promise<readonly Master[]> {
  const silent = masters.filter(
    ({ hostname }) =>
      (only.length === 0 || only.includes(hostname)) &&
      members.some(({ name, roundTripMs }) => name === hostname && roundTripMs === undefined),
  );
  const found = await Promise.all(silent.map(one => readCandidate(here, hosts.get(one.hostname), one)));
  for (const one of found) if ('why' in one && one.why.code !== 'ssh-unreachable') throw new Failure(one.why);
  return silent.filter((_, at) => found[at]?.kind === 'blank');
}

/** The cluster as it will be when these hosts have joined, so that the whole repair is decided before any change. Pure. */
export function afterJoins(examined: ExaminedCluster, blank: readonly Master[]): ExaminedCluster {
  const joined = (member: ExaminedMember): ExaminedMember => {
    const host = blank.find(({ hostname }) => hostname === member.name);
    if (host === undefined) return member;
    const { name, address, role, id, triedAddresses } = member;
    const isMoved = host.address !== address;
    return {
      ...{ name, address, role, healthy: false, detail: 'its new host is blank' },
      ...(triedAddresses && { triedAddresses }),
      ...(id !== undefined && { id, outgoing: id }),
      ...(isMoved && { newAddress: host.address }),
      condition: isMoved ? 'address-changed' : id === undefined ? 'absent' : 'wiped',
    };
  };
  return {
    ...examined,
    members: examined.members.map(joined),
    ready: [...examined.ready, ...blank.map(({ hostname }) => hostname)],
  };
}
