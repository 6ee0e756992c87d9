import { expect, it } from 'vitest';
import type { HttpOutcome, HttpRequest } from '../../source/engine/host';
import { imagesMissing } from '../../source/registry/presence';
import { waitOf } from '../../source/registry/retries';
import { dockerRuntime } from '../../source/runtime/docker';
import { proxiesIn } from '../../source/runtime/puller';
import { TYPES } from './stored';
import { ADDRESS, answer, authorization, DOCKER, IMAGE, MANIFEST, registry, SITE, there } from './asking';

/** Returns the answers in order; the last one repeats. */
function inTurn(...answers: readonly HttpOutcome[]): () => HttpOutcome {
  const left = [...answers];
  return () => (left.length > 1 ? left.shift() : left[0]) ?? answer(500);
}

const PING = `https://${ADDRESS}/v2/`;

it.each([
  ['no time', {}],
  ['seconds', { 'retry-after': '1' }],
  ['a date', { 'retry-after': new Date().toUTCString() }],
])('a rate-limited request is retried (Retry-After: %s)', async (_, headers) => {
  const host = registry({ [PING]: answer(200), [MANIFEST]: inTurn(answer(429, headers), there) });
  expect(await imagesMissing(host, SITE, [IMAGE], dockerRuntime, DOCKER)).toEqual([]);
});

it('the wait is as long as Retry-After says, and at least the backoff', () => {
  const after = (value: string, waits = 0) => waitOf({ headers: { 'retry-after': value } }, waits);
  expect([after('4'), after('1', 2), after(new Date(0).toUTCString())]).toEqual([4000, 2000, 500]);
  expect(after(new Date(Date.now() + 55_000).toUTCString())).toBeGreaterThan(2000);
  expect(after('4', 3)).toBeUndefined();
});

it('a long Retry-After is not waited for, and the reason says when to try again', async () => {
  const host = registry({ [PING]: answer(200), [MANIFEST]: answer(429, { 'retry-after': '7200' }) });
  const [missing] = await imagesMissing(host, SITE, [IMAGE], dockerRuntime, DOCKER);
  expect(missing?.message).toMatch(/answers 429: too many requests; try again in 120 min/);
  expect(host.requests).toHaveLength(2);
});

it('a token that the registry revokes early is requested again, once', async () => {
  const asked = 'Bearer realm="https://auth.example/token"';
  let token = 0;
  let valid = 1;
  const image = `{"schemaVersion":2,"mediaType":"${TYPES.image}","config":{"mediaType":"","digest":"sha256:${'0'.repeat(64)}"}}`;
  const manifest = answer(200, { 'content-type': TYPES.image }, image);
  const guarded = (found: HttpOutcome) => (request: HttpRequest) =>
    authorization(request) === `Bearer t${valid}` ? found : answer(401, { 'www-authenticate': asked });
  const host = registry({
    [PING]: answer(401, { 'www-authenticate': asked }),
    'https://auth.example/token': () => answer(200, {}, `{"token":"t${(token += 1)}"}`),
    [MANIFEST]: request => {
      const found = guarded(manifest)(request);
      valid = 2;
      return found;
    },
    [`https://${ADDRESS}/v2/k8s/etcd/blobs/sha256:${'0'.repeat(64)}`]: guarded(answer(200, {}, '{}')),
  });
  expect(await imagesMissing(host, SITE, [IMAGE], dockerRuntime, DOCKER)).toEqual([]);
  expect(token).toBe(2);
});

it("an unknown CA of the registry's storage is reported, with where to add it", async () => {
  const host = registry({
    [PING]: answer(200),
    [MANIFEST]: answer(307, { location: 'https://s3.example/bucket?X-Amz-Signature=canary' }),
    'https://s3.example/bucket': { error: 'certificate signed by unknown authority "Storage CA"' },
  });
  const [missing] = await imagesMissing(host, SITE, [IMAGE], dockerRuntime, DOCKER);
  expect(missing?.message).toMatch(/^it redirects to s3\.example: .*Storage CA/);
  expect(missing?.fix).toMatch(/Add the CA of s3\.example to the file that DOCKER_REGISTRY_CA names/);
  expect(JSON.stringify(missing)).not.toContain('canary');
});

it.each<[string, HttpOutcome, boolean, RegExp | undefined]>([
  [
    'refuses',
    answer(403, {}, '<Error><Message>Request has expired</Message>'),
    true,
    /403 \(Request has exp/,
  ],
  ['refuses parts of layers', answer(403), false, undefined],
  ['has no address', { error: 'getaddrinfo ENOTFOUND s3.example' }, false, /s3\.example: its name does not/],
  ['takes long', { error: 'no answer within 60 s' }, false, undefined],
])('storage that %s is blamed if a pull fails', async (_, storage, configurationToo, wrong) => {
  const blob = (digit: string) => `https://${ADDRESS}/v2/k8s/etcd/blobs/sha256:${digit.repeat(64)}`;
  const [config, layer] = ['0', '1'].map(digit => `{"digest":"sha256:${digit.repeat(64)}"}`);
  const image = `{"schemaVersion":2,"mediaType":"${TYPES.image}","config":${config ?? ''},"layers":[${layer ?? ''}]}`;
  const elsewhere = answer(307, { location: 'https://s3.example/bucket' });
  const host = registry({
    [PING]: answer(200),
    [MANIFEST]: answer(
      200,
      { 'content-type': TYPES.image },
      image.replace('"config":{', '"config":{"mediaType":"",'),
    ),
    [blob('0')]: configurationToo ? elsewhere : answer(200, {}, '{}'),
    [blob('1')]: elsewhere,
    'https://s3.example/bucket': storage,
  });
  const [missing] = await imagesMissing(host, SITE, [IMAGE], dockerRuntime, DOCKER);
  if (wrong === undefined) expect(missing).toBeUndefined();
  else expect(missing).toMatchObject({ message: expect.stringMatching(wrong) as string, whole: true });
  expect(missing?.fix ?? 'redirects to').toContain('redirects to');
});

it('a web UI path of Artifactory or Nexus in the registry address gets a specific hint', async () => {
  const wrong = async (path: string, ping: HttpOutcome) => {
    const host = registry({ [PING]: ping });
    const site = { ...SITE, address: `${ADDRESS}/${path}` };
    return (await imagesMissing(host, site, [`${ADDRESS}/${path}/etcd:1`], dockerRuntime, DOCKER))[0]?.fix;
  };
  expect(await wrong('artifactory/docker-local', answer(200))).toMatch(/ reg\.example:5000\/docker-local\.$/);
  expect(await wrong('repository/docker', answer(404))).toContain('the port or name that it has for docker');
});

it('a manifest request has a longer timeout than /v2/, since a cache may have to fetch it', async () => {
  const host = registry({ [PING]: answer(200), [MANIFEST]: there });
  expect(await imagesMissing(host, SITE, [IMAGE], dockerRuntime, DOCKER)).toEqual([]);
  expect(host.requests.map(({ timeoutMs }) => timeoutMs)).toEqual([15_000, 60_000]);
});

it.each([
  ['http', 403, true],
  ['http', 407, true],
  ['http', 504, true],
  ['http', 404, false],
  ['https', 502, false],
])(
  "docker's proxy is blamed only for an error page that it must have sent: %s %i %s",
  async (scheme, status, blamed) => {
    const plainHttp = scheme === 'http';
    const page = answer(status, { 'content-type': 'text/html;charset=utf-8' }, '<html>ERR_DNS_FAIL');
    const host = registry({
      [`${scheme}://${ADDRESS}/v2/`]: page,
      [MANIFEST.replace('https', scheme)]: page,
    });
    const tls = host.respond(/^https:/, plainHttp ? { error: 'the proxy answers 503' } : page);
    const docker = {
      ...DOCKER,
      proxies: proxiesIn(
        new Map([
          ['HTTP_PROXY', 'p:3128'],
          ['HTTPS_PROXY', 'p:3128'],
        ]),
      ),
    };
    const [missing] = await imagesMissing(tls, { ...SITE, plainHttp }, [IMAGE], dockerRuntime, docker);
    expect(missing?.message.startsWith(`by docker's proxy: it answers ${status}`)).toBe(blamed);
    expect(missing?.fix.includes('NO_PROXY')).toBe(blamed);
  },
);
