import { listed } from '../engine/format';
import type { Access } from './access';

/** A master as known to the others: the name of its node and etcd member, and its address. */
export interface Master {
  readonly hostname: string;
  /** IPv4. */
  readonly address: string;
  /** Only for a master of kubeadm's own cluster. */
  readonly access?: Access;
}

/** The names for a sentence: "master1, master2 and master3". */
export function namesOf(masters: readonly Master[]): string {
  return listed(masters.map(({ hostname }) => hostname));
}

/** The names with their addresses: "master1 (10.0.0.1), master2 (10.0.0.2)". */
export function mastersText(masters: readonly Master[]): string {
  return masters.map(({ hostname, address }) => `${hostname} (${address})`).join(', ');
}
