import { once } from 'node:events';
import { connect } from 'node:net';
import { createServer } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { messageOf } from '../../source/engine/failure';
import { verifiedConnection } from '../../source/hosts/verified-connection';
import { CERTIFICATE_CASES, type CertificateCase } from '../registry/authorities';

/** Connects to a server on loopback that sends the case's certificates, under the case's name. */
async function fault({ sent, anchors, server = 'reg.example' }: CertificateCase, old: boolean) {
  const cert = sent.map(({ pem }) => pem).join('');
  const listening = createServer({ cert, key: sent[0].key.pem, ciphers: 'DEFAULT@SECLEVEL=0' });
  onTestFinished(() => void listening.close());
  await once(listening.listen(0, '127.0.0.1'), 'listening');
  const read = async path => Buffer.from(path === '/ca.crt' ? anchors.map(({ pem }) => pem).join('') : '');
  return verifiedConnection({
    url: new URL(`https://${server}`),
    socket: connect(listening.address().port, '127.0.0.1'),
    trust: { files: ['/ca.crt'], commonName: old, sha1: old, tls: {} },
    origin: { read },
    timeoutMs: 20_000,
  }).then(socket => void socket.destroy(), messageOf);
}

describe("a server's certificates are verified as by Go's crypto/x509", () => {
  it.each(Object.entries(CERTIFICATE_CASES))('in Go 1.18 and later: %s', async (_, one) => {
    if (one.refused === undefined) expect(await fault(one, false)).toBeUndefined();
    else expect(await fault(one, false)).toMatch(one.refused);
  });

  it.each(Object.entries(CERTIFICATE_CASES))('in Go before 1.15: %s', async (_, one) => {
    if (one.refused === undefined || one.old === 'takes it') expect(await fault(one, true)).toBeUndefined();
    else expect(await fault(one, true)).toMatch(one.refused);
  });
});
