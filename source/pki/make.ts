import { generateKeyPair, randomBytes, sign, X509Certificate } from 'node:crypto';
import { promisify } from 'node:util';
import type forgeModule from 'node-forge';
import type { CertificateSpec } from '../engine/change';
import { Failure } from '../engine/failure';
import { Secret } from '../engine/secret';
import { clockSkewMs, MINUTE_MS } from './holds';
import { keyFor, parseCertificate } from './parse';

/** A certificate (PEM) and its key (PKCS #1 PEM, as kubeadm writes them). */
export interface MadeCertificate {
  readonly cert: string;
  readonly key: Secret;
}

/**
 * Creates a certificate from a specification: RSA 2048, SHA-256. A given key is used instead of a new one.
 * Key usages are those of kubeadm (client-go util/cert); servers may also be clients, since etcd's gateway connects to its own server.
 */
export async function makeCertificate(
  spec: CertificateSpec,
  options: { readonly issuer?: MadeCertificate; readonly key?: Secret; readonly now?: Date } = {},
): Promise<MadeCertificate> {
  const now = options.now ?? new Date();
  if (spec.like !== undefined) return madeLike(new X509Certificate(spec.like), spec, options.issuer, now);
  const { default: forge } = await import('node-forge');
  const key = options.key ?? (await makeKey());
  const privateKey = privateKeyOf(forge, key, spec.keyPath);
  const certificate = forge.pki.createCertificate();
  certificate.publicKey = forge.pki.setRsaPublicKey(privateKey.n, privateKey.e);
  certificate.serialNumber = serial();
  const subject = subjectOf(forge, spec);
  certificate.setSubject(subject);

  let signer = privateKey;
  let issuerSubject = subject;
  let notAfter = now.getTime() + spec.minutes * MINUTE_MS;
  let authority: string | undefined;
  if (spec.usage !== 'ca') {
    const issuer = issuerOf(forge, spec, options.issuer);
    signer = issuer.key;
    issuerSubject = issuer.certificate.subject.attributes;
    notAfter = Math.min(notAfter, issuer.certificate.validity.notAfter.getTime());
    authority = keyIdentifier(forge, issuer.certificate);
  }
  certificate.setIssuer(issuerSubject);
  certificate.validity.notBefore = new Date(now.getTime() - clockSkewMs(spec.minutes));
  certificate.validity.notAfter = new Date(notAfter);
  certificate.setExtensions(extensions(spec, authority));
  // node-forge's own RSA takes fifty times the CPU time. It sets tbsCertificate before it calls the key.
  const signature = (): string => {
    const signed = Buffer.from(forge.asn1.toDer(certificate.tbsCertificate).getBytes(), 'binary');
    return sign('sha256', signed, forge.pki.privateKeyToPem(signer)).toString('binary');
  };
  certificate.sign({ ...signer, sign: signature }, forge.md.sha256.create());
  return { cert: forge.pki.certificateToPem(certificate).replace(/\r\n/g, '\n'), key };
}

async function madeLike(
  like: X509Certificate,
  spec: CertificateSpec,
  issuer: MadeCertificate | undefined,
  now: Date,
): Promise<MadeCertificate> {
  const certificate = parseCertificate(issuer?.cert ?? '');
  const key = certificate && keyFor(certificate, issuer?.key.reveal() ?? '');
  if (certificate === undefined || key === undefined) {
    throw new Failure({
      code: 'key-unreadable',
      message: `${spec.certPath} cannot be signed: ${spec.issuer?.keyPath ?? "its CA's file"} does not have the key of its CA, in PEM without a passphrase.`,
      hint: 'Put that key there, and run the same command again.',
    });
  }
  const end = Math.min(now.getTime() + spec.minutes * MINUTE_MS, Date.parse(certificate.validTo));
  const { reissue } = await import('./reissue');
  return reissue(like, { certificate, key }, [
    new Date(now.getTime() - clockSkewMs(spec.minutes)),
    new Date(end),
  ]);
}

async function makeKey(): Promise<Secret> {
  const pair = await promisify(generateKeyPair)('rsa', {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'pkcs1', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  });
  return new Secret(pair.privateKey);
}

/** RFC 5280, 4.1.2.2: positive and at most 20 octets; 16 random ones with the top bit cleared and never a leading zero. */
function serial(): string {
  const bytes = randomBytes(16);
  bytes[0] = ((bytes[0] ?? 0) & 0x7f) | 0x40;
  return bytes.toString('hex');
}

function subjectOf(forge: typeof forgeModule, spec: CertificateSpec): forgeModule.pki.CertificateField[] {
  const parts = [
    ...(spec.organization === undefined ? [] : [['organizationName', spec.organization] as const]),
    ['commonName', spec.commonName] as const,
  ];
  // X.680: a PrintableString admits these characters only, and Go refuses others in one.
  return parts.map(([name, value]) => ({
    name,
    value,
    valueTagClass: (/^[A-Za-z0-9 '()+,\-./:=?]*$/.test(value)
      ? forge.asn1.Type.PRINTABLESTRING
      : forge.asn1.Type.UTF8) as unknown as forgeModule.asn1.Class,
  }));
}

function extensions(spec: CertificateSpec, authority: string | undefined): object[] {
  const isCa = spec.usage === 'ca';
  const names = [
    ...spec.dnsNames.map(value => ({ type: 2, value })),
    ...spec.addresses.map(ip => ({ type: 7, ip })),
  ];
  return [
    { name: 'basicConstraints', critical: true, cA: isCa },
    {
      name: 'keyUsage',
      critical: true,
      digitalSignature: true,
      keyEncipherment: true,
      ...(isCa ? { keyCertSign: true } : {}),
    },
    ...(isCa ? [] : [{ name: 'extKeyUsage', clientAuth: true, serverAuth: spec.usage !== 'client' }]),
    ...(isCa ? [{ name: 'subjectKeyIdentifier' }] : []),
    ...(authority === undefined ? [] : [{ name: 'authorityKeyIdentifier', keyIdentifier: authority }]),
    ...(names.length === 0 ? [] : [{ name: 'subjectAltName', altNames: names }]),
  ];
}

function issuerOf(forge: typeof forgeModule, spec: CertificateSpec, issuer: MadeCertificate | undefined) {
  if (issuer === undefined || spec.issuer === undefined) {
    throw new Error(`${spec.certPath} has no CA to sign it`);
  }
  const certificate = parseCertificate(issuer.cert);
  const own = certificate && keyFor(certificate, issuer.key.reveal());
  try {
    return {
      certificate: forge.pki.certificateFromPem(issuer.cert),
      key: privateKeyOf(forge, own === undefined ? issuer.key : new Secret(own), spec.issuer.keyPath),
    };
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw new Failure({
      code: 'ca-unreadable',
      message: `${spec.issuer.certPath} cannot be used to sign ${spec.certPath}: it is not an RSA certificate in PEM.`,
      hint: `Put the CA's certificate and key at ${spec.issuer.certPath} and ${spec.issuer.keyPath}, or move both elsewhere so that new ones are created.`,
    });
  }
}

function privateKeyOf(forge: typeof forgeModule, key: Secret, path: string): forgeModule.pki.rsa.PrivateKey {
  try {
    return forge.pki.privateKeyFromPem(key.reveal());
  } catch {
    throw new Failure({
      code: 'key-unreadable',
      message: `${path} cannot be used to sign: it is not an RSA key in PEM without a passphrase.`,
      hint: `Put the right key at ${path}, or move it and its certificate elsewhere so that new ones are created.`,
    });
  }
}

/** The issuer's own key identifier, undefined where it carries none: a computed one might differ from what verifiers expect. */
function keyIdentifier(forge: typeof forgeModule, issuer: forgeModule.pki.Certificate): string | undefined {
  const extension = issuer.getExtension('subjectKeyIdentifier') as
    { readonly subjectKeyIdentifier?: string } | undefined;
  const hex = extension?.subjectKeyIdentifier;
  return hex === undefined ? undefined : forge.util.hexToBytes(hex);
}
