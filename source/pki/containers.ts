/** The containers in which sites keep certificates and keys. */
import { createPrivateKey, createPublicKey, X509Certificate, type KeyObject } from 'node:crypto';
import { decoded } from '../engine/text-bytes';
import { certificatesIn } from './parse';

function attempt<Value>(parse: () => Value): Value | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}

const SEQUENCE = 0x30;
const CONSTRUCTED = 0x20;
/** PKCS #7 has a few other sequences around its certificates. Each try takes as long as the sequence is. */
const MOST_MISSES = 100;

/** The certificates in DER or BER: alone, one after the other, or inside PKCS #7 (RFC 2315). */
function certificatesInDer(der: Buffer): readonly X509Certificate[] {
  const found: X509Certificate[] = [];
  for (let at = 0, misses = 0; at + 2 <= der.length && misses < MOST_MISSES;) {
    const [tag = 0, first = 0] = [der[at], der[at + 1]];
    const digits = first < 0x80 ? 0 : first - 0x80;
    const start = at + 2 + digits;
    if (digits > 4 || start > der.length) break;
    const end = start + (digits === 0 ? first % 0x80 : der.readUIntBE(at + 2, digits));
    const isTried = tag === SEQUENCE && der[start] === SEQUENCE && digits > 0;
    const certificate = isTried ? attempt(() => new X509Certificate(der.subarray(at, end))) : undefined;
    if (certificate !== undefined) found.push(certificate);
    else if (isTried) misses += 1;
    at = certificate === undefined && (tag & CONSTRUCTED) !== 0 ? start : end;
  }
  return found;
}

/** A block of PEM, also indented, on one line, or with \n for its line breaks as in JSON. */
const BLOCK = /-----BEGIN ([A-Z0-9 #]+)-----([^-]*)-----END \1-----/g;

/** The text of a file, without the base64 that a Secret or a kubeconfig has around PEM. */
export function pemText(bytes: Buffer): string {
  const text = decoded(bytes);
  return /^\s*LS0tLS1CRUdJTi/.test(text) ? decoded(Buffer.from(text, 'base64')) : text;
}

/** What a file may have in DER: its blocks of PEM with a matching label, or else all of it, also in bare base64. */
function derIn(bytes: Buffer, label: RegExp): readonly Buffer[] {
  const text = pemText(bytes);
  if (!text.includes('-----BEGIN '))
    return [/^\s*MI[A-Za-z0-9+/=\s]+$/.test(text) ? Buffer.from(text, 'base64') : bytes];
  return [...text.matchAll(BLOCK)]
    .filter(([, name = '']) => label.test(name))
    .map(([, , base64 = '']) => Buffer.from(base64.replace(/\\[rn]/g, ''), 'base64'));
}

/** Whether it is PKCS #12, which starts like a certificate, but with a version. */
export function isPkcs12(bytes: Buffer): boolean {
  return /^0[^]{1,4}\x02\x01\x03/.test(bytes.toString('latin1', 0, 8));
}

/**
 * The certificates of a file as the PEM that docker and containerd read; empty if it has none.
 * A file of which they already read every certificate keeps its text.
 */
export function asPem(bytes: Buffer): string {
  const all = derIn(bytes, /CERTIFICATE$|PKCS ?#?7|CMS/).flatMap(certificatesInDer);
  const text = bytes.toString('utf8');
  if (all.length === 0) return '';
  return certificatesIn(text).length === all.length ? text : all.map(one => one.toString()).join('');
}

/** The private key in a file, in PEM or DER; undefined if it has none that is not encrypted. */
export function privateKeyIn(bytes: Buffer): KeyObject | undefined {
  return derIn(bytes, /PRIVATE KEY$/)
    .flatMap(key =>
      (['pkcs8', 'pkcs1', 'sec1'] as const).map(type =>
        attempt(() => createPrivateKey({ key, format: 'der', type })),
      ),
    )
    .find(key => key !== undefined);
}

/** The public key in a file, in PEM or DER. That of a private key does not count: such a file belongs elsewhere. */
export function publicKeyIn(bytes: Buffer): KeyObject | undefined {
  if (privateKeyIn(bytes) !== undefined) return undefined;
  return derIn(bytes, /PUBLIC KEY$/)
    .flatMap(key =>
      (['spki', 'pkcs1'] as const).map(type => attempt(() => createPublicKey({ key, format: 'der', type }))),
    )
    .find(key => key !== undefined);
}
