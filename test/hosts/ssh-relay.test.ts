import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Secret } from '../../source/engine/secret';
import { SshHost } from '../../source/hosts/ssh';
import { SshConnection } from '../../source/hosts/ssh-connection';
import { MAKES } from '../registry/makes';
import { socksProxy } from '../registry/socks';
import { standIn, type StandInOptions } from '../registry/standins';
import { make } from '../support/certificates';
import { FakeHost } from '../support/fake-host';
import { temporaryDirectory } from '../support/temporary-directory';
import { FakeSsh } from './fake-ssh';

const OWN = make({ name: 'relayed', for: ['127.0.0.1'] });
const RULES = { commonName: false, sha1: false, tls: {} };
const TALKING = 'printf "Welcome "; /bin/sh -c "$1"; c=$?; echo Bye; exit $c';

/** Another host, which has the CA of the installer's host as /lent/ca.crt. */
function master2(login?: string) {
  const ssh = new FakeSsh(login);
  const connection = new SshConnection(
    { hostname: 'master2', address: '10.0.0.2', user: 'root' },
    ssh.program,
  );
  onTestFinished(async () => {
    await connection.close();
    ssh.remove();
  });
  const here = { host: new FakeHost({ '/ca.crt': OWN.pem }), files: new Map([['/lent/ca.crt', '/ca.crt']]) };
  return { ssh, connection, host: new SshHost(connection, { here }) };
}

async function registry(options: Pick<StandInOptions, 'tls'> = {}): Promise<string> {
  const server = await standIn({ make: MAKES.distribution, images: {}, ...options });
  onTestFinished(() => server.close());
  return `${options.tls === undefined ? 'http' : 'https'}://${server.address}/v2/`;
}

async function listening(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

const tls = { cert: OWN.pem, key: OWN.key.pem };

it("a registry is verified with the other host's files, also behind a login shell that prints", async () => {
  const { host } = master2(TALKING);
  const url = await registry({ tls });
  const by = (...files: readonly string[]) => host.request({ url, trust: { ...RULES, files } });
  expect(await by('/lent/ca.crt')).toMatchObject({ status: 200 });
  expect(await by()).toEqual({ error: 'certificate signed by unknown authority "relayed"' });
  expect(await by('/none.crt')).toEqual({ error: "ENOENT: no such file or directory, open '/none.crt'" });
});

it('more requests at once than ssh has sessions are all answered', async () => {
  const { host } = master2();
  const url = await registry({ tls });
  const file = join(temporaryDirectory(), 'ca.crt');
  writeFileSync(file, OWN.pem);
  const asked = Array.from({ length: 14 }, () => host.request({ url, trust: { ...RULES, files: [file] } }));
  expect(await Promise.all(asked)).toMatchObject(asked.map(() => ({ status: 200 })));
});

it.each([
  ['bash: connect: No route to host', 'EHOSTUNREACH'],
  ['bash: 127.0.0.1: Name or service not known', 'ENOTFOUND'],
  ['bash: 127.0.0.1: Temporary failure in name resolution', 'EAI_AGAIN'],
])('a registry or proxy that only this host reaches is reported: %s', async (message, code) => {
  const { host } = master2(`[ "$master" = auto ] && exec /bin/sh -c "$1"; echo '${message}' >&2; exit 1`);
  const [plain, secured] = [await registry(), await registry({ tls })];
  const proxy = new Secret(new URL(plain).origin);
  for (const request of [{ url: plain }, { url: secured }, { url: plain, proxy }, { url: secured, proxy }]) {
    expect(await host.request({ ...request, trust: 'anyone' })).toEqual({
      error: expect.stringContaining(`connect ${code} 127.0.0.1:`) as string,
    });
  }
});

it('a closed port is reported as Node reports it', async () => {
  expect(await master2().host.request({ url: 'http://127.0.0.1:1/', trust: 'anyone' })).toEqual({
    error: 'connect ECONNREFUSED 127.0.0.1:1',
  });
});

it("requests go through the other host's proxy", async () => {
  const socks = socksProxy('me', 'pw');
  const proxy = new Secret(`socks5://me:pw@127.0.0.1:${await listening(socks.server)}`);
  const url = await registry({ tls });
  expect(await master2().host.request({ url, proxy, trust: 'anyone' })).toMatchObject({ status: 200 });
  expect(socks.targets).toEqual([new URL(url).host]);
});

it('a connection ends on both sides if one side closes it', async () => {
  const server = createServer();
  const port = await listening(server);
  const { connection } = master2(TALKING);
  const open = async (): Promise<readonly [Socket, Socket]> => {
    const [[there], here] = await Promise.all([
      once(server, 'connection') as Promise<[Socket]>,
      connection.connect('127.0.0.1', port, 30_000),
    ]);
    return [here, there];
  };
  const [first, firstThere] = await open();
  first.destroy();
  await once(firstThere.resume(), 'close');
  const [second, secondThere] = await open();
  secondThere.end('last words');
  let received = '';
  for await (const chunk of second) received += String(chunk);
  expect(received).toBe('last words');
});
