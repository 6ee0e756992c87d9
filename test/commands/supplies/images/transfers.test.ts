import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { TRANSFERS, Retries } from '../../../../source/registry/retries';
import { follow } from '../../../../source/registry/transport';
import { auth, basic, copying, refuse, started } from './copying';

/** The delays, which take no time here. vi.mock would miss modules that another test file has loaded. */
let waits: number[];
beforeEach(() => {
  waits = [];
  const spy = vi.spyOn(timers, 'setTimeout').mockImplementation(async ms => void waits.push(ms));
  syncBuiltinESMExports();
  return () => {
    spy.mockRestore();
    syncBuiltinESMExports();
  };
});

const failures = printed => printed.match(/^FAILED .*\n.*/gm) ?? [];
const asked = request => `${request.method} ${request.url}`;

describe('a passing failure', () => {
  const REQUESTS = [
    ['from', /^GET \/v2\/$/],
    ['from', /^GET .*manifests/],
    // The first blob that is read is a configuration; a layer is read after HEAD.
    ['from', /^GET .*blobs/],
    ['from', 'a layer'],
    ['to', /^GET \/token/],
    ['to', /^POST/],
    ['to', /^PATCH/],
    ['to', /^PUT .*uploads/],
    ['to', /^PUT .*manifests/],
  ];
  it.each(REQUESTS)('is outlasted: %s, %s', async (side, which) => {
    const machine = await copying({ target: 'me:pw' });
    machine.write('.docker/config.json', { auths: { [machine.to.address]: auth('me:pw') } });
    const left = [
      response => refuse(response, 429, 'TOOMANYREQUESTS', '', { 'retry-after': '7' }),
      response => response.writeHead(502, { 'content-type': 'text/html' }).end('<html>'),
      response => response.socket.destroy(),
    ];
    const isLayer = ({ method, url }) =>
      method === 'GET' && machine.from.blobs.get(url.split('/').pop())?.length > 1000;
    machine[side].intercept = (request, response) =>
      (which === 'a layer' ? isLayer(request) : which.test(asked(request))) && left.shift()?.(response);
    const { code, printed } = await machine.mirror();
    expect([code, left, waits[0], waits.length]).toEqual([0, [], 7000, 3]);
    expect(printed).toMatch(/answers 429.*; trying again in 7 s/);
  });

  it.each(['from', 'to'])('that stays ends the copy after one round of attempts: %s', async side => {
    const machine = await copying();
    machine[side].intercept = (request, response) =>
      machine.to.seen.some(one => one.startsWith('POST')) &&
      /^(GET|PATCH) .*blobs/.test(asked(request)) &&
      refuse(response, 502);
    const { printed } = await machine.mirror();
    const who = side === 'from' ? 'the source' : 'the registry';
    expect(failures(printed)).toEqual([expect.stringContaining(`${who} answers 502`)]);
    expect(waits).toEqual(TRANSFERS.waitsMs);
  });

  it('is not waited for if the registry asks for hours', async () => {
    const { to, mirror } = await copying();
    to.intercept = (request, response) =>
      request.method === 'PATCH' && refuse(response, 429, '', 'quota', { 'retry-after': '7200' });
    expect(failures((await mirror()).printed)).toEqual([expect.stringContaining('again in 120 min')]);
    expect(waits).toEqual([]);
  });

  it('is given up at the second timeout', async () => {
    const retries = new Retries(TRANSFERS);
    const timeout = () => retries.wait('no answer within 600 s');
    expect([await timeout(), await timeout()]).toEqual([true, false]);
  });
});

describe('a redirected upload', () => {
  it.each([307, 308])('follows %d to the port that has the registry, with the login', async status => {
    const { to, site, write, mirror } = await copying({ target: 'me:pw' });
    const front = await started();
    front.intercept = (request, response) =>
      response.writeHead(status, { location: `http://${to.address}${request.url}` }).end();
    site(front.address);
    write('.docker/config.json', { auths: { [front.address]: auth('me:pw') } });
    expect(await mirror()).toMatchObject({ code: 0 });
    expect(to.manifests.has('site/pause:3.2')).toBe(true);
    expect(waits).toEqual([]);
  });

  it('sends its whole content again', async () => {
    const { to, mirror } = await copying();
    to.intercept = (request, response) =>
      /^(PATCH|PUT)/.test(request.method) &&
      !request.url.includes('moved') &&
      response
        .writeHead(307, { location: `${request.url}${request.url.includes('?') ? '&' : '?'}moved` })
        .end();
    expect(await mirror()).toMatchObject({ code: 0 });
    expect(waits).toEqual([]);
  });

  it('gives no login to another host, even if that asks for one', async () => {
    const { to, write, mirror } = await copying({ target: 'me:pw' });
    write('.docker/config.json', { auths: { [to.address]: auth('me:pw') } });
    const other = await started();
    const name = other.address.replace('127.0.0.1', 'localhost');
    const given = [];
    other.intercept = (request, response) => {
      given.push(request.headers.authorization);
      return refuse(response, 401, '', '', { 'www-authenticate': 'Basic realm="other"' });
    };
    to.intercept = (request, response) =>
      request.method === 'PATCH' &&
      response.writeHead(307, { location: `http://${name}${request.url}` }).end();
    expect(failures((await mirror()).printed)).toEqual([
      expect.stringMatching(`redirects to ${name}, which answers 401.*\n.*not given to another host`),
    ]);
    expect(given).toEqual([undefined]);
  });

  it('does not leave TLS', async () => {
    const send = vi.fn(async () => ({ status: 308, headers: { location: 'http://a.test/v2/' }, body: '' }));
    const sent = follow(send, {}, new URL('https://a.test/v2/'), () => ({}), { writes: true });
    await expect(sent).rejects.toThrow('from HTTPS to http://a.test');
    expect(send).toHaveBeenCalledOnce();
  });

  it('ends in a circle', async () => {
    const { to, mirror } = await copying();
    to.intercept = (request, response) =>
      request.method === 'PATCH' && response.writeHead(308, { location: request.url }).end();
    expect(failures((await mirror()).printed)).toEqual([expect.stringContaining('too many times')]);
  });
});

describe('a refused push', () => {
  it.each([
    [403, 'DENIED', 'adding 2 MiB will exceed the configured upper limit of 1 MiB', /Raise the quota/, true],
    [500, 'UNKNOWN', 'write /data: no space left on device', /Free some space/, true],
    [412, 'PRECONDITION', "'pause:3.2' configured as immutable", /tag is immutable/, false],
    [400, 'TAG_INVALID', 'exists and cannot be overwritten', /tag is immutable/, false],
    [401, 'UNAUTHORIZED', 'project site not found', /Create the project/, true],
    [404, 'NAME_UNKNOWN', 'The repository does not exist', /Create it first/, false],
    [503, 'DENIED', 'The system is in read only mode.', /it is read-only/, true],
    [405, 'UNSUPPORTED', 'The operation is unsupported.', /it is read-only/, true],
    [405, 'DENIED', 'can not push artifact to a proxy project: site', /it is a cache/, true],
    [413, '', '', /client_max_body_size/, false],
    [400, 'MANIFEST_INVALID', 'manifest invalid', /image's format/, false],
  ])('names its cause: %d %s %s', async (status, code, message, advice, once) => {
    const { to, mirror } = await copying();
    to.intercept = (request, response) => request.method === 'PUT' && refuse(response, status, code, message);
    const found = failures((await mirror()).printed);
    expect(found).toEqual(Array(once ? 1 : 8).fill(expect.stringMatching(advice)));
    expect(found.join()).not.toMatch(/login|same command/);
    expect(waits).toEqual([]);
  });

  it('names the file with the login, whatever the repository is called', async () => {
    const { to, site, write, mirror } = await copying();
    site(`${to.address}/quota`);
    const file = write('.docker/config.json', { auths: { [to.address]: auth('me:pw') } });
    to.intercept = (request, response) =>
      request.method === 'POST' && refuse(response, 403, 'DENIED', `no access to ${request.url}`);
    expect((await mirror()).printed).toContain(`The login is from ${file}. Use a login that may push`);
  });

  it('names the variables if they have the login', async () => {
    const { to, site, write, mirror } = await copying();
    site(to.address, `DOCKER_REGISTRY_USER=me\nDOCKER_REGISTRY_PASSWORD_FILE=${write('password', 'pw')}\n`);
    to.intercept = (request, response) => request.method === 'POST' && refuse(response, 403);
    expect((await mirror()).printed).toContain('The login of me is from DOCKER_REGISTRY_USER');
  });
});

describe('the login of a copy', () => {
  const guarded =
    (methods, login, challenge = 'Basic realm="site"') =>
    (request, response) =>
      methods.test(asked(request)) &&
      request.headers.authorization !== login &&
      refuse(response, 401, 'UNAUTHORIZED', '', { 'www-authenticate': challenge });

  it.each(['1.20.2', '1.24.17'])("is docker's, for Kubernetes %s", async version => {
    const { from, write, mirror } = await copying({ version });
    from.intercept = guarded(/./, basic('me:pw'));
    const file = write('.docker/config.json', '{');
    expect(failures((await mirror()).printed)).toEqual([
      expect.stringMatching(
        `requires a login.*\n.*${file} is not valid JSON.*\`docker login ${from.address}\``,
      ),
    ]);
    write('.docker/config.json', { auths: { [from.address]: auth('me:old') } });
    from.seen.length = 0;
    expect((await mirror()).printed).toContain(`it refuses the login of me from ${file}`);
    expect(from.seen.filter(one => one.includes('manifests'))).toHaveLength(1);
    write('.docker/config.json', { auths: { [from.address]: auth('me:pw') } });
    expect(await mirror()).toMatchObject({ code: 0 });
  });

  it.each([
    ['from', /manifests|blobs/],
    ['to', /^(POST|PATCH|PUT)/],
    ['to', /^PATCH/],
  ])('answers a challenge that /v2/ does not have: %s, %s', async (side, requests) => {
    const machine = await copying();
    machine[side].intercept = guarded(requests, basic('me:pw'), 'Negotiate, Basic realm="site"');
    machine.write('.docker/config.json', { auths: { [machine[side].address]: auth('me:pw') } });
    expect(await machine.mirror()).toMatchObject({ code: 0 });
  });

  it.each(['identitytoken', 'registrytoken'])('may be an %s', async field => {
    const { from, write, mirror } = await copying();
    const guard = guarded(/./, 'Bearer access', `Bearer realm="http://${from.address}/token"`);
    from.intercept = (request, response) =>
      request.url !== '/token'
        ? guard(request, response)
        : request.on('data', form => {
            const fields = new URLSearchParams(String(form));
            const right = fields.get('grant_type') === 'refresh_token' && fields.get('refresh_token') === 'r';
            response.writeHead(right ? 200 : 400).end('{"access_token":"access"}');
          });
    const entry = { [field]: field === 'identitytoken' ? 'r' : 'access' };
    write('.docker/config.json', { auths: { [from.address]: entry } });
    expect(await mirror()).toMatchObject({ code: 0 });
  });

  it("comes from a credential helper in the user's PATH", async () => {
    const { home, from, write, mirror } = await copying({ source: 'me:pw' });
    const script = `[ "$1 $(cat)" = "get ${from.address}" ] && printf '{"Username":"me","Secret":"%s"}' "$KEY"`;
    write('bin/docker-credential-test', `#!/bin/sh\n${script}\n`, 0o700);
    write('.docker/config.json', { credsStore: 'test' });
    expect((await mirror()).printed).toContain('docker-credential-test is not in PATH');
    expect(await mirror({ PATH: `${home}/bin:/usr/bin:/bin`, KEY: 'pw' })).toMatchObject({ code: 0 });
  });

  it('is not needed for an open registry, so a broken helper does no harm', async () => {
    const { write, mirror } = await copying();
    write('.docker/config.json', { credsStore: 'absent' });
    expect(await mirror()).toMatchObject({ code: 0 });
  });
});

describe("the shell's proxy", () => {
  it('gets a login with a backslash, and is named if it fails', async () => {
    const { mirror } = await copying();
    const proxy = await started();
    const given = new Set();
    proxy.intercept = (request, response) => {
      given.add(request.headers['proxy-authorization']);
      return response.writeHead(407).end();
    };
    const environment = { all_proxy: `http://CORP\\svc:50%#@${proxy.address}` };
    const [failure] = failures((await mirror(environment, 'http://old.test')).printed);
    expect([...given]).toEqual([basic('CORP\\svc:50%#')]);
    expect(failure).toMatch(
      /by the proxy in all_proxy: it answers 407.*\n.*add it to NO_PROXY in this shell/,
    );
    expect(failure).not.toMatch(/docker|50%/);
  });

  it('is named, without its value, if it cannot be read', async () => {
    const { mirror } = await copying();
    const { code, printed } = await mirror({ https_proxy: 'http://me:canary@proxy:port' });
    expect([code, printed]).toEqual([0, expect.stringMatching(/^https_proxy is not a valid proxy/)]);
    expect(printed).not.toContain('canary');
  });
});

it('a source registry without TLS gets exactly its own message', async () => {
  const { from, run } = await copying();
  const { printed } = await run(['images', 'mirror', '--from', `${from.address}/old`, '--output', 'json']);
  expect(JSON.parse(printed).problems).toEqual([
    {
      message: expect.stringMatching(
        `^registry ${from.address}: it answers over plain HTTP; this host cannot pull old/[^;]*$`,
      ),
      fix: `To accept unencrypted images, use --from http://${from.address}`,
    },
  ]);
});
