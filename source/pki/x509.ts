// The parts of X.509 that node:crypto does not show.
import { isIPv6 } from 'node:net';
import forge from 'node-forge';

/** RFC 5280, 4.2.1 */
export const SUBJECT_KEY = '2.5.29.14';
export const KEY_USAGE = '2.5.29.15';
export const ALTERNATIVE_NAMES = '2.5.29.17';
export const BASIC_CONSTRAINTS = '2.5.29.19';
export const AUTHORITY_KEY = '2.5.29.35';
export const EXTENDED_USAGE = '2.5.29.37';

type Node = forge.asn1.Asn1;

const { asn1 } = forge;

/** The object identifier of the algorithm with which a certificate is signed. */
export function signatureAlgorithm(der: Buffer): string {
  const [, algorithm] = children(asn1.fromDer(der.toString('binary'), true));
  return identifier(children(algorithm)[0]);
}

export function isContext(node: Node | undefined, type: number): node is Node {
  return node?.tagClass === asn1.Class.CONTEXT_SPECIFIC && (node.type as number) === type;
}

export function children(node: Node | undefined): Node[] {
  return Array.isArray(node?.value) ? node.value : [];
}

export function text(node: Node | undefined): string {
  return typeof node?.value === 'string' ? node.value : '';
}

export function identifier(node: Node | undefined): string {
  return node === undefined ? '' : asn1.derToOid(text(node));
}

/** 4 or 16 bytes, as certificates have them. */
export function addressBytes(address: string): Buffer {
  if (!isIPv6(address)) return Buffer.from(address.split('.').map(Number));
  // The URL parser normalizes every IPv6 notation, including one that ends in an IPv4 address.
  const [head = '', tail] = new URL(`http://[${address}]/`).hostname.slice(1, -1).split('::');
  const groups = (part: string) => (part === '' ? [] : part.split(':'));
  const first = groups(head);
  const last = groups(tail ?? '');
  const zeros = Array.from({ length: 8 - first.length - last.length }, () => '0');
  return Buffer.from([...first, ...zeros, ...last].map(group => group.padStart(4, '0')).join(''), 'hex');
}
