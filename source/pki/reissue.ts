// Issues a certificate again as it is, which a specification cannot do: with any subject, extensions and type of key.
import {
  createPrivateKey,
  generateKeyPair,
  randomBytes,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { promisify } from 'node:util';
import forge from 'node-forge';
import { Secret } from '../engine/secret';

type Asn1 = forge.asn1.Asn1;
const { asn1 } = forge;
const { Class, Type } = asn1;

/** RFC 4055 and RFC 5758. */
const SIGNATURES = { rsa: '1.2.840.113549.1.1.11', ec: '1.2.840.10045.4.3.2' } as const;
/** The identifiers of the subject's and the issuer's key would be those of other keys. */
const KEY_IDENTIFIERS = ['2.5.29.14', '2.5.29.35'].map(oid => asn1.oidToDer(oid).getBytes());
const EXTENSIONS = 3;

interface Issuer {
  readonly certificate: X509Certificate;
  /** In PEM. */
  readonly key: string;
}

/** The same certificate with a new key of the same type, another time of validity, and this issuer (RFC 5280, 4.1). */
export async function reissue(
  like: X509Certificate,
  issuer: Issuer,
  validity: readonly [from: Date, to: Date],
): Promise<{ readonly cert: string; readonly key: Secret }> {
  const { publicKey, privateKey } = await keyLike(like.publicKey);
  const signer = createPrivateKey(issuer.key);
  const isRsa = signer.asymmetricKeyType === 'rsa';
  const oid = primitive(Type.OID, asn1.oidToDer(SIGNATURES[isRsa ? 'rsa' : 'ec']).getBytes());
  const algorithm = sequence(oid, ...(isRsa ? [primitive(Type.NULL, '')] : []));
  const { version, subject, extensions } = fieldsOf(like);
  const signed = sequence(
    ...version,
    primitive(Type.INTEGER, `\x40${randomBytes(15).toString('binary')}`),
    algorithm,
    ...fieldsOf(issuer.certificate).subject,
    sequence(...validity.map(time)),
    ...subject,
    parsed(publicKey.export({ type: 'spki', format: 'der' })),
    ...extensions.map(withoutKeyIdentifiers),
  );
  const signature = primitive(Type.BITSTRING, `\0${sign('sha256', der(signed), signer).toString('binary')}`);
  const type = privateKey.asymmetricKeyType === 'rsa' ? 'pkcs1' : 'sec1';
  return {
    cert: new X509Certificate(der(sequence(signed, algorithm, signature))).toString(),
    key: new Secret(privateKey.export({ type, format: 'pem' }).toString()),
  };
}

function keyLike({ asymmetricKeyDetails = {} }: KeyObject) {
  const { namedCurve, modulusLength = 2048 } = asymmetricKeyDetails;
  const generate = promisify(generateKeyPair);
  return namedCurve === undefined ? generate('rsa', { modulusLength }) : generate('ec', { namedCurve });
}

/** Each is a list, because a certificate of version 1 has neither a version nor extensions. */
function fieldsOf({ raw }: X509Certificate): Record<'version' | 'subject' | 'extensions', readonly Asn1[]> {
  const fields = partsOf(parsed(raw)).slice(0, 1).flatMap(partsOf);
  const tagged = (tag: number) =>
    fields.filter(({ tagClass, type }) => tagClass === Class.CONTEXT_SPECIFIC && type.valueOf() === tag);
  const untagged = fields.filter(({ tagClass }) => tagClass === Class.UNIVERSAL);
  return { version: tagged(0), subject: untagged.slice(4, 5), extensions: tagged(EXTENSIONS) };
}

function withoutKeyIdentifiers(extensions: Asn1): Asn1 {
  const kept = partsOf(extensions)
    .flatMap(partsOf)
    .filter(one => KEY_IDENTIFIERS.every(oid => oid !== partsOf(one)[0]?.value));
  return { ...extensions, value: [sequence(...kept)] };
}

function time(date: Date): Asn1 {
  const digits = date.toISOString().replace(/\.\d+|[-:T]/g, '');
  return date.getUTCFullYear() < 2050
    ? primitive(Type.UTCTIME, digits.slice(2))
    : primitive(Type.GENERALIZEDTIME, digits);
}

const partsOf = ({ value }: Asn1): readonly Asn1[] => (Array.isArray(value) ? value : []);
const parsed = (bytes: Buffer): Asn1 => asn1.fromDer(bytes.toString('binary'));
const der = (value: Asn1): Buffer => Buffer.from(asn1.toDer(value).getBytes(), 'binary');
const primitive = (type: forge.asn1.Type, bytes: string): Asn1 =>
  asn1.create(Class.UNIVERSAL, type, false, bytes);
const sequence = (...parts: Asn1[]): Asn1 => asn1.create(Class.UNIVERSAL, Type.SEQUENCE, true, parts);
