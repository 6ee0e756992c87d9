import { describe, expect, it } from 'vitest';
import type { HttpOutcome, HttpRequest } from '../../source/engine/host';
import { Secret } from '../../source/engine/secret';
import { containerdRuntime } from '../../source/runtime/containerd';
import { ADDRESS, answer, authorization, DOCKER, IMAGE, LOGIN, MANIFEST } from './asking';
import { reason, registry, SITE, there } from './asking';
import { digestOf, image, list, CONFIGURATION, type Stored } from './stored';

const ROOT = `https://${ADDRESS}/v2/`;
const HOSTS_TOML = `/etc/containerd/certs.d/${ADDRESS}/hosts.toml`;
const pulled = (host: Parameters<typeof reason>[0], site = SITE) =>
  reason(host, site, IMAGE, { ...DOCKER, version: '1.6.33' }, containerdRuntime);

describe("containerd's manifests", () => {
  const sent = ({ type, body }: Stored, headers = {}) =>
    answer(
      200,
      {
        'content-type': type,
        'content-length': `${body.length}`,
        'docker-content-digest': digestOf(body),
        ...headers,
      },
      body,
    );
  const at = (body: string, kind = 'manifests') => `${ROOT}k8s/etcd/${kind}/${digestOf(body)}`;
  const one = image();
  const [all] = list(['linux/amd64']);
  const wrong = { ...all, body: all.body.replace(/"size":\d+/, '"size":100') };
  const having = (answers: Record<string, HttpOutcome>) =>
    registry({
      [MANIFEST]: sent(one),
      [at(one.body)]: sent(one),
      [at(CONFIGURATION, 'blobs')]: answer(200, {}, CONFIGURATION),
      ...answers,
    });

  it.each([
    ['an image', {}, /^$/],
    ['a list', { [MANIFEST]: sent(all), [at(all.body)]: sent(all) }, /^$/],
    ['only by tag', { [at(one.body)]: answer(404) }, /by its tag, but answers 404 for its digest/],
    ['no length', { [MANIFEST]: sent(one, { 'content-length': '0' }) }, /has 263 bytes.* as 0/],
    [
      'a wrong size in a list',
      { [MANIFEST]: sent(wrong), [at(wrong.body)]: sent(wrong) },
      /263 bytes.* as 100/,
    ],
    [
      'other content',
      { [at(one.body)]: sent({ ...one, body: one.body.replace('[]', '[ ]') }) },
      /does not match its digest/,
    ],
  ])('are requested by digest, and verified: %s', async (_, answers, expected) => {
    expect((await pulled(having(answers))) ?? '').toMatch(expected);
  });

  it('differ from docker, which verifies only the entries of a list', async () => {
    const changed = { [at(one.body)]: sent({ ...one, body: one.body.replace('[]', '[ ]') }) };
    const byDocker = (answers: Record<string, HttpOutcome>) =>
      reason(having(answers), SITE, IMAGE, { ...DOCKER, version: '20.10.24' });
    expect(await byDocker(changed)).toBeUndefined();
    const listed = { ...changed, [MANIFEST]: sent(all), [at(all.body)]: sent(all) };
    expect(await byDocker(listed)).toMatch(/does not match its digest/);
  });
});

describe("containerd's tokens", () => {
  const guarded = (scope: string, token: (request: HttpRequest) => HttpOutcome, ping = answer(401)) =>
    registry({
      [ROOT]: ping,
      'https://auth.example/token': token,
      [MANIFEST]: request =>
        authorization(request) === 'Bearer good'
          ? there
          : answer(401, {
              'www-authenticate': `Bearer realm="https://auth.example/token",service="r",scope="${scope}"`,
            }),
    });
  const good = answer(200, {}, '{"token":"good"}');

  it('have the scope of the challenge, which differs behind a proxy that rewrites paths', async () => {
    const scope = 'repository:cache/k8s/etcd:pull';
    const token = ({ url }: HttpRequest) =>
      new URL(url).searchParams.getAll('scope').includes(scope) ? good : answer(403);
    expect(await pulled(guarded(scope, token))).toBeUndefined();
  });

  it('are sent although /v2/ redirects to a web page', async () => {
    expect(await pulled(guarded('x', () => good, answer(302, { location: '/ui/' })))).toBeUndefined();
  });

  it.each([
    [answer(403), /answers 403 to POST/],
    [answer(200, {}, '{"access_token":"good"}'), /^$/],
    [answer(404), /^$/],
    [answer(405), /^$/],
  ])('are requested with POST if there is a login: %j', async (posted, expected) => {
    const host = guarded('x', ({ method }) => (method === 'POST' ? posted : good));
    expect(await pulled(host)).toBeUndefined();
    expect((await pulled(host, { ...SITE, login: LOGIN })) ?? '').toMatch(expected);
    expect(host.requests.find(({ method }) => method === 'POST')?.form).toBeInstanceOf(Secret);
  });
});

describe("containerd's hosts.toml", () => {
  it('for plain HTTP does not reach a registry with TLS, unless it skips the verification', async () => {
    const page = answer(400, {}, 'The plain HTTP request was sent to HTTPS port');
    const host = registry({ [MANIFEST]: there, [MANIFEST.replace('https', 'http')]: page });
    expect((await pulled(host, { ...SITE, plainHttp: true })) ?? '').toMatch(/it uses TLS/);
    host.put(HOSTS_TOML, `[host."http://${ADDRESS}"]\n  skip_verify = true\n`);
    expect(await pulled(host, { ...SITE, plainHttp: true })).toBeUndefined();
  });

  const trustOf = (host: ReturnType<typeof registry>) => host.requests.find(({ url }) => url === ROOT)?.trust;
  const HTTP = `[host."http://${ADDRESS}"]\n`;
  const SERVER = `server = "http://${ADDRESS}"\n`;
  const MIRROR = '[host."https://mirror.example"]\nca = "/mirror.pem"\nskip_verify = true\n';

  it.each([
    `${SERVER}${HTTP}ca = "/a.pem"`,
    `${SERVER}${HTTP}client = "/a.pem"`,
    `${SERVER}${HTTP}skip_verify = false`,
    `${SERVER}${HTTP}[host."https://${ADDRESS}"]`,
    `server = "https://${ADDRESS}"\n${HTTP}`,
    HTTP,
    `${MIRROR}${HTTP}`,
  ])('for plain HTTP also reaches a registry with TLS, which is verified: %j', async text => {
    const host = registry({ [MANIFEST]: there });
    host.put(HOSTS_TOML, text);
    expect(await pulled(host, { ...SITE, plainHttp: true })).toBeUndefined();
    expect(trustOf(host)).toHaveProperty('files');
  });

  it("does not lend a mirror's CA to the registry", async () => {
    const host = registry({ [MANIFEST]: there });
    host.put(HOSTS_TOML, `ca = "/top.pem"\n${MIRROR}[host.'${ADDRESS}']\nca = "/own.pem"\n`);
    await pulled(host);
    expect(trustOf(host)).toMatchObject({ files: ['/top.pem', '/own.pem'] });
  });

  it('names CAs in other places', async () => {
    const host = registry({ [MANIFEST]: there });
    host.put(
      HOSTS_TOML,
      `# ca = "/old.pem"\n[host."https://${ADDRESS}"]\n  ca = ["/etc/pki/a.pem",\n 'b.pem']\n`,
    );
    await pulled(host);
    const files = ['/etc/pki/a.pem', HOSTS_TOML.replace('hosts.toml', 'b.pem')];
    expect(host.requests[0]?.trust).toMatchObject({ files });
  });
});
