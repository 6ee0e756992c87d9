import { execFileSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { Secret } from '../../source/engine/secret';
import { makeCertificate, type MadeCertificate } from '../../source/pki/make';
import { certificatesIn, lacksAuthorityKey } from '../../source/pki/parse';
import { caSpec } from '../support/ca-spec';

const cwd = mkdtempSync(join(tmpdir(), 'strict-'));
afterAll(() => rmSync(cwd, { recursive: true }));

const openssl = (words: string, input = '') =>
  execFileSync('openssl', words.split(' '), { cwd, input, encoding: 'utf8', stdio: 'pipe' });
const read = (name: string) => readFileSync(join(cwd, name), 'utf8');
const leafSpec = {
  ...caSpec,
  commonName: 'api',
  dnsNames: ['api'],
  addresses: ['::1'],
  usage: 'server',
} as const;
const EC = 'ec -pkeyopt ec_paramgen_curve:P-384';
const CA = [
  'basicConstraints=critical,CA:TRUE',
  'keyUsage=critical,keyCertSign',
  'subjectKeyIdentifier=0102030405',
];

/** A certificate that OpenSSL has made. */
function made(name: string, key: string, extensions: readonly string[], issuer?: string): MadeCertificate {
  writeFileSync(join(cwd, 'extensions'), extensions.join('\n'));
  writeFileSync(join(cwd, 'config'), '[req]\ndistinguished_name=name\n[name]\n');
  const request = openssl(
    `req -config config -new -newkey ${key} -nodes -keyout ${name}.key -utf8 -subj /O=Zürich/CN=${name}`,
  );
  const signer = issuer ? `-CA ${issuer}.crt -CAkey ${issuer}.key -set_serial 7` : `-signkey ${name}.key`;
  openssl(
    `x509 -req ${signer} ${key === 'ed25519' ? '' : '-sha384 '}-extfile extensions -out ${name}.crt`,
    request,
  );
  return { cert: read(`${name}.crt`), key: new Secret(read(`${name}.key`)) };
}

/** Verifies as Python 3.13 does. */
function verified({ cert }: MadeCertificate, ca: MadeCertificate): string {
  writeFileSync(join(cwd, 'trusted.crt'), ca.cert);
  return openssl('verify -x509_strict -partial_chain -purpose sslserver -CAfile trusted.crt', cert).trim();
}

/** All that OpenSSL shows of a certificate, without its dates and its numbers in hexadecimal. */
const shown = ({ cert }: MadeCertificate) =>
  openssl('x509 -noout -text -certopt no_serial,no_validity,no_sigdump', cert)
    .split('\n')
    .filter(line => !/^ *(?:keyid:)?(?:[0-9a-f]{2}:?)+$/i.test(line))
    .sort();
const subjectKey = ({ cert }: MadeCertificate) => openssl('x509 -noout -ext subjectKeyIdentifier', cert);

it('a new CA and its certificates pass strict verification', async () => {
  const issuer = await makeCertificate(caSpec);
  expect(verified(await makeCertificate(leafSpec, { issuer }), issuer)).toBe('stdin: OK');
});

it.each(['rsa:2304', EC, 'ed25519'])(
  'a renewal keeps all of a certificate with the key %s',
  async key => {
    const issuer = made('ca', key, CA);
    const identifiers = ['subjectKeyIdentifier=hash', 'authorityKeyIdentifier=keyid'];
    const old = made(
      'leaf',
      key,
      [...identifiers, 'subjectAltName=URI:spiffe://a', '1.2.3.4=ASN1:NULL'],
      'ca',
    );
    const renewed = await makeCertificate({ ...leafSpec, like: old.cert + issuer.cert }, { issuer });
    expect(verified(renewed, issuer)).toBe('stdin: OK');
    expect(shown(renewed)).toEqual(shown(old));
    expect(certificatesIn(renewed.cert).slice(1).join('')).toBe(issuer.cert);

    writeFileSync(join(cwd, 'new.key'), renewed.key.reveal());
    const cert = openssl(
      'req -config config -x509 -key new.key -subj /CN=a -addext subjectKeyIdentifier=hash',
    );
    expect(subjectKey(renewed)).toBe(subjectKey({ ...renewed, cert }));
  },
  120_000,
);

it('a renewal adds a missing Authority Key Identifier, and follows a new CA', async () => {
  const issuer = made('ca', EC, CA);
  const old = made('leaf', EC, ['authorityKeyIdentifier=none', 'extendedKeyUsage=serverAuth'], 'ca');
  expect(() => verified(old, issuer)).toThrow(/Missing Authority Key Identifier/);
  const repaired = await makeCertificate({ ...leafSpec, like: old.cert }, { issuer });
  expect(verified(repaired, issuer)).toBe('stdin: OK');
  const lacks = ({ cert }: MadeCertificate) =>
    lacksAuthorityKey(new X509Certificate(cert), new X509Certificate(issuer.cert));
  expect([old, repaired].map(lacks)).toEqual([true, false]);

  const next = await makeCertificate({ ...caSpec, like: issuer.cert });
  expect(new X509Certificate(next.cert).publicKey.asymmetricKeyDetails).toEqual({ namedCurve: 'secp384r1' });
  const moved = await makeCertificate({ ...leafSpec, like: repaired.cert + issuer.cert }, { issuer: next });
  expect([verified(moved, next), certificatesIn(moved.cert).length]).toEqual(['stdin: OK', 1]);
});
