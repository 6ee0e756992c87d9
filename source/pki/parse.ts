import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { isIPv6 } from 'node:net';

/** What a certificate says, in the words of CertificateSpec. */
export interface CertificateFacts {
  readonly commonName: string;
  readonly organization: string;
  readonly dnsNames: readonly string[];
  readonly addresses: readonly string[];
  readonly isCa: boolean;
  readonly serverAuth: boolean;
  readonly clientAuth: boolean;
  readonly notBefore: Date;
  readonly expires: Date;
}

// RFC 5280, 4.2.1.12
export const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
export const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';

/** The certificate in a PEM text, undefined where there is none that can be read. */
export function parseCertificate(pem: string | Buffer): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}

/** The key in a PEM text, undefined where there is none that can be read. */
export function parseKey(pem: string | Buffer): KeyObject | undefined {
  try {
    return createPrivateKey(pem);
  } catch {
    return undefined;
  }
}

/** The key of a certificate among those in a PEM text: while a CA is replaced, both keys are in one file. */
export function keyFor(certificate: X509Certificate, pem: string): string | undefined {
  const keys = pem.match(/-----BEGIN [A-Z ]*PRIVATE KEY-----[^]*?-----END [A-Z ]*PRIVATE KEY-----/g) ?? [];
  const found = keys.find(text => {
    const key = parseKey(text);
    return key !== undefined && certificate.checkPrivateKey(key);
  });
  return found && `${found}\n`;
}

/** Reads what a certificate says. */
export function certificateFacts(certificate: X509Certificate): CertificateFacts {
  const subject = subjectParts(certificate.subject);
  const names = (certificate.subjectAltName ?? '').split(', ').flatMap(part => {
    const at = part.indexOf(':');
    return at > 0 ? [[part.slice(0, at), part.slice(at + 1)] as [string, string]] : [];
  });
  // Node types it as always there; it is undefined where the certificate has no such extension.
  const usage = (certificate.keyUsage as readonly string[] | undefined) ?? [];
  return {
    commonName: unescaped(subject.get('CN')),
    organization: unescaped(subject.get('O')),
    dnsNames: names.filter(([kind]) => kind === 'DNS').map(([, name]) => name),
    addresses: names.filter(([kind]) => kind === 'IP Address').map(([, name]) => normalAddress(name)),
    isCa: certificate.ca,
    serverAuth: usage.includes(SERVER_AUTH),
    clientAuth: usage.includes(CLIENT_AUTH),
    notBefore: new Date(certificate.validFrom),
    expires: new Date(certificate.validTo),
  };
}

/** True where `issuer` signed the certificate and is named as its issuer. */
export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  try {
    return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
  } catch {
    return false;
  }
}

/** In DER: the field for version 3, and the object identifiers of the Subject and the Authority Key Identifier. */
const MARKS = { version3: 'a003020102', subjectKey: '0603551d0e', authorityKey: '0603551d23' } as const;

/** Whether a certificate lacks the key identifier that its issuer has, so that strict verifiers refuse it. They require none in version 1. */
export function lacksAuthorityKey({ raw }: X509Certificate, issuer: X509Certificate): boolean {
  return (
    raw.includes(MARKS.version3, 0, 'hex') &&
    !raw.includes(MARKS.authorityKey, 0, 'hex') &&
    issuer.raw.includes(MARKS.subjectKey, 0, 'hex')
  );
}

/** One spelling per address, so that ::1 and 0:0:0:0:0:0:0:1 compare equal. */
export function normalAddress(address: string): string {
  if (!isIPv6(address)) return address;
  return new URL(`http://[${address}]/`).hostname.slice(1, -1);
}

function subjectParts(subject: string | undefined): Map<string, string> {
  const parts = new Map<string, string>();
  for (const line of (subject ?? '').split('\n')) {
    const at = line.indexOf('=');
    if (at > 0) parts.set(line.slice(0, at), line.slice(at + 1));
  }
  return parts;
}

/**
 * Finds the certificates in a PEM text like Go (encoding/pem Decode, x509 AppendCertsFromPEM):
 * markers must be on their own lines, and blocks that have headers or cannot be parsed are skipped.
 */
export function certificatesIn(pem: string): readonly X509Certificate[] {
  const blocks = pem.matchAll(
    /(?:^|\n)-----BEGIN CERTIFICATE-----[ \t]*\r?\n([A-Za-z0-9+/=\s]+?)-----END CERTIFICATE-----(?=[ \t]*(?:\r?\n|$))/g,
  );
  return [...blocks].flatMap(([, base64 = '']) => {
    try {
      return [new X509Certificate(Buffer.from(base64, 'base64'))];
    } catch {
      return [];
    }
  });
}

/** Node writes a backslash before a comma and similar characters in a name (RFC 2253). */
function unescaped(value = ''): string {
  return value.replace(/\\([,+"\\<>;#= ])/g, '$1');
}
