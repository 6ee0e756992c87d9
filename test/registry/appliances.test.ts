import { once } from 'node:events';
import { createServer as createHttps } from 'node:https';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { TLSSocket } from 'node:tls';
import { afterEach, expect, it } from 'vitest';
import { localRequest } from '../../source/hosts/local-request';
import { make } from '../support/certificates';

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

async function urlOf(scheme: string, server: Server): Promise<string> {
  servers.push(server.listen(0, '127.0.0.1'));
  await once(server, 'listening');
  return `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}/v2/`;
}

const answering = (answer: string | Buffer): Server =>
  createServer(socket => socket.on('error', () => undefined).once('data', () => socket.end(answer)));

it.each([
  ["Imperva's cookie with a control character", 'Set-Cookie: ___utmva=a\x01b'],
  ['a header on two lines', 'Content-Security-Policy: a;\r\n  b'],
  ['a long header', `Content-Security-Policy: ${'a'.repeat(20_000)}`],
])('only a request with its own trust, as to a registry, accepts %s', async (_, header) => {
  const url = await urlOf('http', answering(`HTTP/1.1 200 OK\r\n${header}\r\nContent-Length: 2\r\n\r\n{}`));
  expect(await localRequest({ url, trust: 'anyone' })).toMatchObject({ status: 200, body: '{}' });
  expect(await localRequest({ url })).toHaveProperty('error');
});

it('the handshake continues with a server that does not announce secure renegotiation', async () => {
  // A ServerHello of TLS 1.2 without extensions, and nothing after it.
  const hello = Buffer.from(`160303002a020000260303${'07'.repeat(32)}00c02f00`, 'hex');
  const url = await urlOf('https', answering(hello));
  const { error } = (await localRequest({ url, trust: 'anyone' })) as { error: string };
  expect(error).toMatch(/disconnected before secure TLS connection/);
});

it('a server that renegotiates is refused, as by Go', async () => {
  const { key, pem } = make({ name: 'server' });
  const server = createHttps({ key: key.pem, cert: pem, maxVersion: 'TLSv1.2' }, ({ socket }, response) => {
    if (socket instanceof TLSSocket)
      socket.renegotiate({ requestCert: true, rejectUnauthorized: false }, () => response.end());
  });
  const outcome = await localRequest({ url: await urlOf('https', server), trust: 'anyone' });
  expect(outcome).toEqual({ error: 'tls: no renegotiation' });
});
