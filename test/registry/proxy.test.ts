import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, request } from 'node:http';
import { createServer as createTls } from 'node:https';
import { connect, type AddressInfo, type Server } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Secret } from '../../source/engine/secret';
import { localRequest } from '../../source/hosts/local-request';
import { imagesMissing } from '../../source/registry/presence';
import { dockerRuntime } from '../../source/runtime/docker';
import { proxiesIn, proxyFor } from '../../source/runtime/puller';
import { FakeHost } from '../support/fake-host';
import { ADDRESS, answer, DOCKER, IMAGE, MANIFEST, registry, SITE, there } from './asking';
import { make } from '../support/certificates';
import { MAKES } from './makes';
import { socksProxy } from './socks';
import { standIn } from './standins';
import { temporaryDirectory } from '../support/temporary-directory';

async function listening(server: Server): Promise<number> {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

const environment = (given: Record<string, string>) => proxiesIn(new Map(Object.entries(given)));
const PROXY = 'http://proxy.example:3128';

/** A registry that presents this certificate. */
function overTls({ pem, key }: ReturnType<typeof make>): ReturnType<typeof standIn> {
  return standIn({ make: MAKES.distribution, images: {}, tls: { cert: pem, key: key.pem } });
}

describe("docker's proxy", () => {
  it.each([
    ['https://reg.example/', '', 19, true],
    ['https://reg.example:5000/', 'reg.example', 19, false],
    ['https://a.reg.example/', 'reg.example', 19, false],
    ['https://reg.example/', '.example', 19, false],
    ['https://reg.example/', '*.example', 19, false],
    ['https://example/', '.example', 19, true],
    ['https://myreg.example/', 'reg.example', 19, true],
    ['https://reg.example:5000/', 'a, reg.example:5000', 19, false],
    ['https://reg.example:5001/', 'reg.example:5000', 19, true],
    ['https://reg.example/', 'reg.example:443', 19, false],
    ['https://10.0.0.5:5000/', '10.0.0.0/24', 19, false],
    ['https://10.0.1.5:5000/', '10.0.0.0/24,10.0.1.6', 19, true],
    ['https://10.0.0.5/', '10.0.0.5', 19, false],
    ['https://reg.example/', '*', 19, false],
    ['https://localhost:5000/', '', 19, false],
    ['https://127.0.0.1:5000/', '', 19, false],
    // docker 1.13.1 to 18.09.8
    ['https://10.0.0.5:5000/', '10.0.0.0/24', 10, true],
    ['https://10.0.0.5:5000/', '10.0.0.5', 10, false],
    ['https://reg.example/', '*.example', 10, true],
    ['https://reg.example/', '.reg.example', 10, false],
    ['https://reg.example:5001/', 'a, reg.example:5000', 10, false],
    ['https://myreg.example/', 'reg.example', 10, true],
    ['https://reg.example/', '*', 10, false],
    ['https://reg.example/', '', 10, true],
  ])('is used for %s with NO_PROXY=%s (Go 1.%i): %s', (url, none, go, by) => {
    const proxies = environment({ HTTPS_PROXY: PROXY, NO_PROXY: none });
    expect(proxyFor(new URL(url), proxies, go)?.reveal()).toBe(by ? PROXY : undefined);
  });

  it('falls back to HTTP_PROXY for HTTPS, up to Go 1.15', () => {
    const proxies = environment({ http_proxy: 'proxy.example:3128' });
    expect(proxyFor(new URL('https://reg.example/'), proxies, 10)?.reveal()).toBe(PROXY);
    expect(proxyFor(new URL('https://reg.example/'), proxies, 16)).toBeUndefined();
    expect(proxyFor(new URL('http://reg.example/'), proxies, 16)?.reveal()).toBe(PROXY);
  });

  it.each([
    ['http://svc:P@ss,word@proxy:3128', true],
    ['http://CORP%5Csvc:a%25b@proxy:3128/', true],
    ['proxy.example:3128', true],
    ['http://CORP\\svc:a@proxy:3128', false],
    ['http://svc:50%@proxy:3128', false],
    ['http://svc:a#b@proxy:3128', false],
    ['http://svc:a/b@proxy:3128', false],
  ])('%s is a URL that Go can parse: %s', (url, usable) => {
    const { https, invalid } = environment({ HTTPS_PROXY: url });
    expect([https !== undefined, invalid]).toEqual([usable, usable ? [] : ['HTTPS_PROXY']]);
  });

  it('is used for every request, and named if it does not answer', async () => {
    const host = registry({ [`https://${ADDRESS}/v2/`]: answer(200), [MANIFEST]: there });
    const docker = { ...DOCKER, proxies: environment({ HTTPS_PROXY: PROXY }) };
    expect(await imagesMissing(host, SITE, [IMAGE], dockerRuntime, docker)).toEqual([]);
    expect(host.requests.map(({ proxy }) => proxy?.reveal())).toEqual([PROXY, PROXY]);
    host.respond(/./, { error: 'connect ECONNREFUSED 10.0.0.9:3128' });
    const [missing] = await imagesMissing(host, SITE, [IMAGE], dockerRuntime, docker);
    expect(missing?.message).toMatch(/^by docker's proxy: nothing listens on its port/);
  });

  it.each([
    [
      'a drop-in',
      {
        '/etc/systemd/system/docker.service.d/proxy.conf': `[Service]\nEnvironment="HTTPS_PROXY=${PROXY}" "NO_PROXY=a,b"\n`,
      },
    ],
    [
      'one without quotes',
      {
        '/etc/systemd/system/docker.service.d/proxy.conf': `Environment=HTTPS_PROXY=${PROXY} NO_PROXY=a,b\n`,
      },
    ],
    [
      'one with other quotes',
      {
        '/etc/systemd/system/docker.service.d/proxy.conf': `Environment='HTTPS_PROXY=${PROXY}' \\\n  "NO_PROXY=a,b"\n`,
      },
    ],
    [
      'a drop-in that begins with an empty one',
      {
        '/etc/systemd/system/docker.service.d/10.conf':
          'Environment=HTTP_PROXY=http://b HTTPS_PROXY=http://b\n',
        '/etc/systemd/system/docker.service.d/20.conf': `Environment=\nEnvironment=HTTPS_PROXY=${PROXY} NO_PROXY=a,b\n`,
      },
    ],
    [
      'a file that a drop-in names',
      {
        '/etc/systemd/system/docker.service.d/proxy.conf': 'EnvironmentFile=-/etc/proxy\n',
        '/etc/proxy': `HTTPS_PROXY=${PROXY}\nNO_PROXY="a,b"\n`,
      },
    ],
    [
      'daemon.json, which replaces an empty variable',
      {
        '/etc/sysconfig/docker': 'HTTPS_PROXY=\n',
        '/etc/docker/daemon.json': `{"proxies": {"https-proxy": "${PROXY}", "no-proxy": "a,b"}}`,
      },
    ],
    [
      "EL7's file",
      { '/etc/sysconfig/docker': `OPTIONS='--log-driver=journald'\nHTTPS_PROXY="${PROXY}"\nNO_PROXY=a,b\n` },
    ],
  ])('is read from %s if docker is not running', async (_, files) => {
    const host = new FakeHost(files).answer(/^(docker|rpm|systemctl) /, { code: 1 });
    const { proxies } = await dockerRuntime.images.puller(host);
    expect([proxies?.http, proxies?.https?.reveal(), proxies?.none]).toEqual([undefined, PROXY, 'a,b']);
  });

  it("is reported as invalid if EL7's systemd leaves quotes in its address", async () => {
    const file = `[Service]\nEnvironment=HTTPS_PROXY="${PROXY}" "NO_PROXY=a,b"\n`;
    const host = new FakeHost({ '/etc/systemd/system/docker.service.d/proxy.conf': file });
    const docker = await dockerRuntime.images.puller(host.answer(/^(docker|rpm|systemctl) /, { code: 1 }));
    expect(docker.proxies?.none).toBe('a,b');
    const site = registry({}).respond(/./, localRequest);
    const [missing] = await imagesMissing(site, SITE, [IMAGE], dockerRuntime, docker);
    expect(missing?.message).toMatch(
      /^by docker's proxy: its address begins with a quote: .*Environment="HTTPS/,
    );
  });

  it.each([
    ['19.03.15', 'socks5://127.0.0.1:1080', true],
    ['20.10.24', 'socks5://127.0.0.1:1080', false],
    ['19.03.15', 'http://proxy:3128', false],
  ])('is ALL_PROXY for docker %s with %s: %s', async (version, url, used) => {
    const file = `Environment="all_proxy=${url}" "NO_PROXY=a"\n`;
    const info = { ServerVersion: version, NoProxy: 'a' };
    const running = new FakeHost({ '/etc/systemd/system/docker.service.d/proxy.conf': file })
      .answer(/^docker info/, JSON.stringify(info))
      .answer(/^(docker version|systemctl) /, { code: 1 });
    const { proxies } = await dockerRuntime.images.puller(running);
    expect(proxyFor(new URL('https://b/'), proxies, 13)?.reveal()).toBe(used ? url : undefined);
    expect(proxyFor(new URL('https://a/'), proxies, 13)).toBeUndefined();
  });

  it('is read with its login from the unit if `docker info` masks the login', async () => {
    const file = {
      '/etc/systemd/system/docker.service.d/proxy.conf':
        'Environment=HTTPS_PROXY=http://me:canary%%40@proxy.example:3128\n',
    };
    const host = new FakeHost(file)
      .answer(/^docker version/, 'go1.19.8\n')
      .answer(
        /^docker info/,
        '{"ServerVersion":"20.10.24","HttpsProxy":"http://xxxxx:xxxxx@proxy.example:3128"}',
      )
      .answer(/^systemctl /, { code: 1 });
    const found = await dockerRuntime.images.puller(host);
    expect(found.proxies?.https?.reveal()).toContain(':canary%40@');
    expect(JSON.stringify(found)).not.toContain('canary');
  });
});

describe('requests through a proxy', () => {
  const seen: string[] = [];
  const server = createServer((asked, response) => {
    seen.push(`${asked.method ?? ''} ${asked.url ?? ''} ${asked.headers['proxy-authorization'] ?? '-'}`);
    const { headers } = asked;
    request(asked.url ?? '', { headers }, got =>
      got.pipe(response.writeHead(got.statusCode ?? 0, got.headers)),
    ).end();
  });
  server.on('connect', (asked, socket) => {
    seen.push(`CONNECT ${asked.url ?? ''}`);
    if (asked.url === '127.0.0.1:1') {
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
      return;
    }
    const there = connect(Number(asked.url?.split(':')[1]), '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 Connection established\r\n\r\n');
      there.pipe(socket).pipe(there);
    });
  });
  let proxy: Secret;

  beforeAll(async () => {
    proxy = new Secret(`http://me:p%40ss@127.0.0.1:${await listening(server)}`);
  });
  afterAll(() => server.close());

  it("are tunnelled for HTTPS, and the server's certificate is still verified", async () => {
    const own = make({ name: 'proxied', for: ['127.0.0.1'] });
    const there = await overTls(own);
    const url = `https://${there.address}/v2/`;
    expect(await localRequest({ url, proxy, trust: 'anyone' })).toMatchObject({ status: 200 });
    const trust = { files: [], commonName: false, sha1: false, tls: {} };
    expect(await localRequest({ url, proxy, trust })).toMatchObject({
      error: 'certificate signed by unknown authority "proxied"',
    });
    there.close();
    expect(seen).toContain(`CONNECT ${there.address}`);
  });

  it("send the absolute URL and the proxy's login for plain HTTP", async () => {
    const there = await standIn({ make: MAKES.distribution, images: {} });
    const url = `http://${there.address}/v2/`;
    expect(await localRequest({ url, proxy })).toMatchObject({ status: 200 });
    there.close();
    expect(seen).toContain(`GET ${url} Basic ${Buffer.from('me:p@ss').toString('base64')}`);
  });

  it('go through an HTTPS proxy, which is verified like the registry', async () => {
    const own = make({ name: 'proxy', for: ['127.0.0.1'] });
    const secured = createTls({ cert: own.pem, key: own.key.pem });
    for (const event of ['request', 'connect']) {
      secured.on(event, (...given: unknown[]) => server.emit(event, ...given));
    }
    const port = await listening(secured);
    const there = await overTls(own);
    const plain = await standIn({ make: MAKES.distribution, images: {} });
    const by = new Secret(`https://me:pw@127.0.0.1:${port}`);
    const url = `https://${there.address}/v2/`;
    const directory = temporaryDirectory();
    const file = join(directory, 'ca.crt');
    await writeFile(file, own.pem);
    const trust = { files: [file], commonName: false, sha1: false, tls: {} };
    expect(await localRequest({ url, proxy: by, trust })).toMatchObject({ status: 200 });
    const other = `http://${plain.address}/v2/`;
    expect(await localRequest({ url: other, proxy: by, trust })).toMatchObject({ status: 200 });
    expect(await localRequest({ url, proxy: by, trust: { ...trust, files: [] } })).toMatchObject({
      error: 'certificate signed by unknown authority "proxy"',
    });
    for (const one of [secured, there, plain]) one.close();
  });

  it('go through a SOCKS proxy with its login, for HTTP and HTTPS', async () => {
    const own = make({ name: 'proxied', for: ['127.0.0.1'] });
    const there = await overTls(own);
    const plain = await standIn({ make: MAKES.distribution, images: {} });
    const socks = socksProxy('me', 'p@ss');
    const port = await listening(socks.server);
    const answerBy = (login: string, url: string) =>
      localRequest({ url, proxy: new Secret(`socks5://${login}127.0.0.1:${port}`), trust: 'anyone' });
    expect(await answerBy('me:p%40ss@', `https://${there.address}/v2/`)).toMatchObject({ status: 200 });
    const named = plain.address.replace('127.0.0.1', 'localhost');
    expect(await answerBy('me:p%40ss@', `http://${named}/v2/`)).toMatchObject({ status: 200 });
    expect(socks.targets).toEqual([there.address, named]);
    expect(await answerBy('me:other@', `http://${named}/`)).toEqual({ error: 'the proxy refuses the login' });
    expect(await answerBy('', `http://${named}/`)).toEqual({ error: 'the proxy requires a login' });
    expect(await answerBy('me:p%40ss@', 'https://127.0.0.1:1/')).toEqual({
      error: 'the proxy does not reach 127.0.0.1:1: connection refused',
    });
    const odd = await localRequest({ url: `http://${named}/`, proxy: new Secret('socks4://127.0.0.1:1') });
    expect(odd).toEqual({
      error: 'it is of the type socks4, and only http, https and socks5 are supported',
    });
    for (const one of [socks.server, there, plain]) one.close();
  });

  it("report the proxy's status code without its login", async () => {
    const outcome = await localRequest({ url: 'https://127.0.0.1:1/', proxy, trust: 'anyone' });
    expect(outcome).toEqual({ error: 'the proxy answers 403 to CONNECT 127.0.0.1:1' });
  });
});
