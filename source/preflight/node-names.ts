import { apiAccess } from '../cluster/access';
import { check, fatal, orOk, type Check, type Findings } from '../engine/check';
import { isFinished } from '../hosts/ask';
import type { Node } from '../hosts/node';
import type { Master } from '../inputs/master';
import type { NodeObject } from '../kubernetes/api/api';
import { askNodes, internalAddresses, isReporting } from '../kubernetes/masters/node';

export const NODE_NAMES = { id: 'node-names', title: 'Names and addresses' } as const;

/** For an installation, whose cluster may exist already. */
export function nodeNames(here: Master, hosts: readonly Node[]): Check {
  return check(NODE_NAMES.id, NODE_NAMES.title, async host => {
    const nodes = (await isFinished(host)) ? await askNodes(host, apiAccess(here)) : undefined;
    return duplicates(nodes ?? [], hosts);
  });
}

/** A new host may take the name or the address of a dead node. With both, it is that node's successor, even if that is not missed yet. */
export function duplicates(nodes: readonly NodeObject[], hosts: readonly Node[]): Findings {
  const found = hosts.flatMap(({ hostname, address }) =>
    nodes.filter(isReporting).flatMap(node => {
      const { name } = node.metadata;
      const addresses = internalAddresses(node);
      if ((name === hostname) === addresses.includes(address)) return [];
      return fatal(
        `${hostname} (${address}) has the ${name === hostname ? 'name' : 'address'} of the running node ${name} (${addresses.join(', ')})`,
        `Give it its own. If ${name} has just been switched off, check again in a minute.`,
      );
    }),
  );
  return orOk(found, 'no running node has them');
}
