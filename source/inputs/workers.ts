import type { HostReader } from '../engine/host';
import type { Node } from '../hosts/node';
import type { ClusterNetwork } from './cluster-network';
import type { Fault } from './fields';
import type { Master } from './master';
import { hostsNamed, type Here } from './masters';

/** The most that one run takes. */
const MOST_WORKERS = 500;

/** The hosts that are to become workers; and the problems of the other entries, by what was typed. */
export async function workersNamed(
  host: HostReader,
  { here, masters }: { readonly here: Here; readonly masters: readonly Master[] },
  names: readonly string[],
  network: ClusterNetwork,
): Promise<{ readonly hosts: readonly Node[]; readonly faults: ReadonlyMap<string, Fault> }> {
  if (names.length > MOST_WORKERS) {
    const fault = { wrong: 'names too many hosts', right: `${MOST_WORKERS} at most in one run` };
    return { hosts: [], faults: new Map([[`${names[0] ?? ''} …`, fault]]) };
  }
  const { hosts, faults } = await hostsNamed(host, here, names, network);
  const isMaster = (one: Master): boolean =>
    [here.master, ...masters].some(
      ({ hostname, address }) => hostname === one.hostname || address === one.address,
    );
  const taken = hosts.filter(isMaster).map(({ hostname }) => [hostname, A_MASTER] as const);
  return { hosts: hosts.filter(one => !isMaster(one)), faults: new Map([...faults, ...taken]) };
}

const A_MASTER: Fault = {
  wrong: 'has the name or the address of a master',
  right: 'a worker. `kube-el7-install readd-member --ssh` replaces a master',
};
