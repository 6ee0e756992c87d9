// Node's TLS verifies a registry's chain. These are the rules in which docker, with Go's crypto/x509, differs.
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { signatureAlgorithm } from './x509';

/** What differs between releases of Go, and so of docker. */
interface Rules {
  /** Up to Go 1.14 the common name counts where a certificate has no alternative names (golang/go#24151, #39568). */
  readonly commonName: boolean;
  /** Up to Go 1.17 signatures with SHA-1 count (golang/go#41682). */
  readonly sha1: boolean;
}

/** The end of a handshake. */
export interface Handshake {
  /** The server's name or address. */
  readonly server: string;
  /** The server's certificate, then its issuers. */
  readonly chain: readonly X509Certificate[];
  /** OpenSSL's code, if it has refused the chain. */
  readonly refusal: string | undefined;
}

/** OpenSSL's trust settings for a certificate: it is trusted for serverAuth (X509_CERT_AUX in crypto/x509/x_x509a.c). */
const FOR_SERVERS = Buffer.from('300c300a06082b06010505070301', 'hex');

/** Go takes any certificate for an anchor. OpenSSL takes one that has not signed itself only in this form. */
export function asAnchor({ raw }: X509Certificate): string {
  const lines = Buffer.concat([raw, FOR_SERVERS])
    .toString('base64')
    .replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
}

/** Why docker would refuse a server; undefined if it would not. `anchors` has the fingerprints of what it trusts. */
export function serverFault(
  { server, chain, refusal }: Handshake,
  anchors: ReadonlySet<string>,
  rules: Rules,
): string | undefined {
  const [leaf] = chain;
  if (leaf === undefined) return 'it sends no certificate';
  const anchor = chain.findIndex(({ fingerprint256 }) => anchors.has(fingerprint256));
  const signed = anchor < 0 ? chain : chain.slice(0, anchor);
  // A server's own certificate may be the anchor, which OpenSSL does not allow for.
  const code = anchor === 0 ? dateRefusal(leaf) : refusal;
  if (code !== undefined) return refusalText(code, chain.at(-1) ?? leaf);
  return nameFault(leaf, server, rules) ?? signed.map(one => signatureFault(one, rules)).find(Boolean);
}

function dateRefusal({ validFrom, validTo }: X509Certificate): string | undefined {
  if (Date.now() < Date.parse(validFrom)) return 'CERT_NOT_YET_VALID';
  return Date.now() > Date.parse(validTo) ? 'CERT_HAS_EXPIRED' : undefined;
}

function refusalText(code: string, last: X509Certificate): string {
  if (code === 'CERT_HAS_EXPIRED') return 'certificate has expired';
  if (code === 'CERT_NOT_YET_VALID') return 'certificate is not yet valid';
  return /UNABLE_TO_|SELF_SIGNED|SIGNATURE_FAILURE/.test(code)
    ? `certificate signed by unknown authority "${shownName(last.issuer)}"`
    : `certificate is not valid for a server (${code})`;
}

function nameFault(leaf: X509Certificate, server: string, rules: Rules): string | undefined {
  const names = leaf.subjectAltName;
  const fits = (subject: 'always' | 'never'): boolean =>
    leaf.checkHost(server, { subject, partialWildcards: false }) !== undefined;
  // OpenSSL takes no wildcard right below a top-level domain, such as *.corp.
  const hasWildcard =
    names
      ?.toLowerCase()
      .split(', ')
      .includes(server.toLowerCase().replace(/^[^.]+\./, 'dns:*.')) === true;
  if (isIP(server) === 0 ? hasWildcard || fits('never') : leaf.checkIP(server) !== undefined)
    return undefined;
  if (isIP(server) === 0 && names === undefined && fits('always'))
    return rules.commonName
      ? undefined
      : `certificate has ${server} as common name only, not as subject alternative name`;
  const shown = names?.replace(/\b(?:DNS|IP Address):/g, '') ?? `"${shownName(leaf.subject)}" (common name)`;
  return `certificate does not match: it is for ${shown}, not for ${server}`;
}

/** RFC 8017 and RFC 5758. Every Go refuses MD2 and MD5. */
const MD = ['1.2.840.113549.1.1.2', '1.2.840.113549.1.1.4'];
const SHA1 = ['1.2.840.113549.1.1.5', '1.2.840.10045.4.1', '1.2.840.10040.4.3', '1.3.14.3.2.29'];

function signatureFault({ raw, subject }: X509Certificate, { sha1 }: Rules): string | undefined {
  const algorithm = signatureAlgorithm(raw);
  const weak = MD.includes(algorithm)
    ? 'MD5 or MD2'
    : !sha1 && SHA1.includes(algorithm)
      ? 'SHA-1'
      : undefined;
  return weak && `certificate of "${shownName(subject)}" is signed with ${weak}`;
}

/** The common name of a distinguished name, else all of it. Node gives undefined for an empty one. */
function shownName(name: string | undefined): string {
  const lines = (name ?? '').split('\n');
  return lines.find(line => line.startsWith('CN='))?.slice(3) ?? lines.join(', ');
}
