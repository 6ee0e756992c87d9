import { X509Certificate, createPrivateKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { makeCertificate } from '../../source/pki/make';

/** Made by OpenSSL: a P-256 key, two organizations, a URI among its names, and only for servers. */
const like = readFileSync(new URL('../fixtures/ec-leaf.crt', import.meta.url), 'utf8');
const spec = {
  certPath: '/a.crt',
  keyPath: '/a.key',
  commonName: 'ca',
  dnsNames: [],
  addresses: [],
  minutes: 600,
};
const authority = () => makeCertificate({ ...spec, usage: 'ca' });

it('keeps the names, the usage and the type of key, with a new key and issuer', async () => {
  const issuer = await authority();
  const made = await makeCertificate({ ...spec, usage: 'server', minutes: 6000, like }, { issuer });
  const [before, after, ca] = [like, made.cert, issuer.cert].map(pem => new X509Certificate(pem));
  const kept = ({ subject, subjectAltName, keyUsage, publicKey }) => [
    subject,
    subjectAltName,
    keyUsage,
    publicKey.asymmetricKeyDetails,
  ];
  expect(kept(after)).toEqual(kept(before));
  expect([after.checkIssued(ca), after.verify(ca.publicKey), after.validTo]).toEqual([
    true,
    true,
    ca.validTo,
  ]);
  const key = createPrivateKey(made.key.reveal());
  expect([after.checkPrivateKey(key), before.checkPrivateKey(key)]).toEqual([true, false]);
});

it('signs with an elliptic key', async () => {
  const issuer = await makeCertificate({ ...spec, usage: 'server', like }, { issuer: await authority() });
  const { cert } = await makeCertificate({ ...spec, usage: 'server', like }, { issuer });
  expect(new X509Certificate(cert).verify(new X509Certificate(issuer.cert).publicKey)).toBe(true);
});

it("refuses a CA's key that is that of another CA", async () => {
  const issuer = { cert: (await authority()).cert, key: (await authority()).key };
  await expect(makeCertificate({ ...spec, usage: 'server', like }, { issuer })).rejects.toThrow(
    /does not have the key of its CA/,
  );
});
