import { listed } from '../engine/format';
import type { Node } from '../hosts/node';
import type { Access } from './access';

/** A node with a control plane. Its etcd member has its name. */
export interface Master extends Node {
  /** Only for a master of kubeadm's own cluster. */
  readonly access?: Access;
}

/** The names for a sentence: "master1, master2 and master3". */
export function namesOf(nodes: readonly Node[]): string {
  return listed(nodes.map(({ hostname }) => hostname));
}

/** The names with their addresses: "master1 (10.0.0.1), master2 (10.0.0.2)". */
export function mastersText(nodes: readonly Node[]): string {
  return nodes.map(({ hostname, address }) => `${hostname} (${address})`).join(', ');
}
