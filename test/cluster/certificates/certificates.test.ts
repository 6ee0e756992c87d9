import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { isKeyPair } from '../../../source/cluster/certificates/certificates';
import { FakeHost } from '../../support/fake-host';
import { temporaryDirectory } from '../../support/temporary-directory';

const CERTIFY = 'openssl req -new -x509 -subj /CN=site';
const MAKE = `for name in own other; do
  openssl ecparam -genkey -name prime256v1 -out $name.key && ${CERTIFY} -key $name.key -out $name.crt
done
openssl pkcs12 -export -in own.crt -inkey own.key -passout pass: -out own.p12`;
const UNPACK = 'openssl pkcs12 -in own.p12 -passin pass:';

it.each([
  ['EC PARAMETERS', 'cat own.crt', 'cat own.key'],
  ['BEGIN PRIVATE KEY', 'cat own.crt', 'openssl pkcs8 -topk8 -nocrypt -in own.key'],
  ['\r\n', "sed 's/$/\\r/' own.crt other.crt", "sed 's/$/\\r/' own.key"],
  ['Bag Attributes', `${UNPACK} -nokeys`, `${UNPACK} -nocerts -nodes`],
])('a key with %j belongs to its certificate, and to no other', async (mark, certificate, key) => {
  const cwd = temporaryDirectory();
  const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd, stdio: 'pipe' }).toString();
  sh(MAKE);
  const host = new FakeHost({ '/own': sh(certificate), '/other': sh('cat other.crt'), '/key': sh(key) });
  expect(host.text('/key')).toContain(mark);
  expect(await isKeyPair(host, { certPath: '/own', keyPath: '/key' })).toBe(true);
  expect(await isKeyPair(host, { certPath: '/other', keyPath: '/key' })).toBe(false);
});
