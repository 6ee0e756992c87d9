import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { openSync, closeSync } from 'node:fs';
import forge from 'node-forge';
import { describe, expect, it } from 'vitest';
import { decoded } from '../../source/engine/text-bytes';
import { runtimeConfiguration } from '../../source/steps/node/runtime';
import { LocalHost } from '../../source/hosts/local';
import { readNamed } from '../../source/inputs/named-file';
import { asPem, privateKeyIn, publicKeyIn } from '../../source/pki/containers';
import { certificatesIn } from '../../source/pki/parse';
import { make } from '../support/certificates';
import { lookedUpHost, problems, settings } from './load-settings';

const R = 'DOCKER_REGISTRY=10.0.0.5:5000\n';
const utf16 = (text: string) => Buffer.from(text, 'utf16le');

describe('the text of a file', () => {
  const text = '# Grüße “x”\nTILLER=no\n';
  it.each([
    ['UTF-8 with a mark', Buffer.from(`\ufeff${text}`)],
    ['UTF-16 LE with a mark and CRLF', utf16(`\ufeff${text.replace(/\n/g, '\r\n')}`)],
    ['UTF-16 BE with a mark', utf16(`\ufeff${text}`).swap16()],
    ['UTF-8 with CR', Buffer.from(text.replace(/\n/g, '\r'))],
  ])('is the same in %s', (_, bytes) => {
    expect(decoded(bytes)).toBe(text);
  });

  it('keeps a line in UTF-8 after a comment in Latin-1', () => {
    expect(decoded(Buffer.concat([Buffer.from('# é\n', 'latin1'), Buffer.from('A=é')]))).toBe(
      '# \ufffd\nA=é',
    );
  });
});

describe('a wrong file', () => {
  it('without an end is refused at the limit', async () => {
    const endless = openSync('/dev/zero', 'r');
    const found = await readNamed(new LocalHost(), `/dev/fd/${endless}`);
    closeSync(endless);
    expect(found).toEqual({ wrong: 'is larger than 1 MiB' });
  });

  it('is one problem if it is binary', async () => {
    const text = decoded(Buffer.from(Array.from({ length: 9000 }, (_, at) => (at * 37) % 256)));
    expect(await problems({ text, flags: { DOCKER_REGISTRY: 'r.example' } })).toMatchObject([
      { wrong: 'is a binary file' },
    ]);
  });

  it.each(['x y\n', 'A=1\n', 'TILLER=no\nTILLER=yes\n', '-----BEGIN A-----\n-----END A-----\n'])(
    'of 1 MB of %j is six problems',
    async line => {
      const found = await problems({ text: R + line.repeat(1e6 / line.length) });
      expect(found).toHaveLength(6);
      expect(found[5]?.wrong).toContain('more than 20 wrong lines');
    },
  );

  it.each(['-----BEGIN A\n', '\r', ' ', '"', 'TILLER=" #', '\u200b', 'a'])(
    'of 1 MB of %j gets an answer',
    async piece => {
      const found = await problems({
        text: decoded(Buffer.from(`${R}${piece.repeat(1e6 / piece.length)}x`)),
      });
      expect(found).toHaveLength(1);
    },
  );
});

describe('the certificates of a CA', () => {
  const [one, other] = ['Root', 'Issuing'].map(name => make({ name, ca: true }).pem);
  const both = one + other;
  const der = (pem: string) => new X509Certificate(pem).raw;
  const signed = forge.pkcs7.createSignedData();
  for (const pem of [one, other]) signed.addCertificate(pem);
  const pkcs7 = Buffer.from(forge.asn1.toDer(signed.toAsn1()).getBytes(), 'latin1');

  it.each([
    ['DER', Buffer.concat([der(one), der(other)])],
    ['PKCS #7', pkcs7],
    ['PKCS #7 in PEM', forge.pkcs7.messageToPem(signed)],
    [
      "PKCS #7 with the label of Windows' CA",
      forge.pkcs7.messageToPem(signed).replace(/PKCS7/g, 'CERTIFICATE'),
    ],
    ['UTF-16', utf16(`\ufeff${both}`)],
    ['PEM after a mark', `\ufeff${both}`],
    ['PEM with CR', both.replace(/\r?\n/g, '\r')],
    ['PEM in base64', Buffer.from(both).toString('base64')],
    ['PEM from JSON', JSON.stringify(both)],
    ['PEM from YAML', both.replace(/^/gm, '    ')],
    ['PEM without a line break between', one.trimEnd() + other],
    ["OpenSSL's own PEM", both.replace(/CERTIFICATE/g, 'TRUSTED CERTIFICATE')],
  ])('reach the runtime as PEM from %s', async (_, content) => {
    const host = lookedUpHost({ '/Site CA(1).cer': content });
    const made = await settings({ text: `${R}DOCKER_REGISTRY_CA=/Site CA(1).cer\n`, host });
    const step = runtimeConfiguration(made);
    const changes = step.plan(await step.probe(host.answer(() => true, { code: 1 })));
    const copy = changes.find(({ path }) => path?.endsWith('/10.0.0.5:5000/ca.crt'));
    expect(certificatesIn(String(copy?.content)).map(({ raw }) => raw)).toEqual([der(one), der(other)]);
  });

  it('keep their text if the runtime reads it', () => {
    expect(asPem(Buffer.from(`# Site\n${both}`))).toBe(`# Site\n${both}`);
  });
});

describe('a key for signatures', () => {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const forms = (key, type) => [
    key.export({ type, format: 'der' }),
    utf16(`\ufeff${key.export({ type, format: 'pem' })}`),
  ];

  it('is read from DER, and from PEM in UTF-16', () => {
    const jwk = key => key?.export({ format: 'jwk' });
    for (const bytes of forms(privateKey, 'pkcs8')) expect(jwk(privateKeyIn(bytes))).toEqual(jwk(privateKey));
    for (const bytes of forms(publicKey, 'spki')) expect(jwk(publicKeyIn(bytes))).toEqual(jwk(publicKey));
  });

  it('is not public if it is private', () => {
    expect(forms(privateKey, 'pkcs8').map(publicKeyIn)).toEqual([undefined, undefined]);
  });
});
