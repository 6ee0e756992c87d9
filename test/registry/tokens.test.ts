import { describe, expect, it } from 'vitest';
import type { HttpOutcome } from '../../source/engine/host';
import { imagesMissing } from '../../source/registry/presence';
import { Tokens } from '../../source/registry/token';
import { dockerRuntime } from '../../source/runtime/docker';
import { proxiesIn } from '../../source/runtime/puller';
import {
  ADDRESS,
  IMAGE,
  MANIFEST,
  SITE,
  LOGIN,
  BASIC,
  DOCKER,
  answer,
  there,
  authorization,
  reason,
  registry,
} from './asking';

describe('registry tokens', () => {
  const challenge = (realm: string) => ({
    'www-authenticate': `Bearer realm="${realm}",service="reg,1",scope="a:b:c"`,
  });

  function withTokens(
    realm = 'https://auth.example/token?kept=1',
    token: HttpOutcome = answer(200, {}, '{"token":"t"}'),
  ) {
    return registry({
      [`https://${ADDRESS}/v2/`]: answer(401, challenge(realm)),
      [MANIFEST]: request => (authorization(request) === 'Bearer t' ? there : answer(401, challenge(realm))),
      'https://auth.example/token': token,
      'http://auth.example/token': token,
    });
  }

  it("are requested with docker's scope, keeping the query of the realm", async () => {
    const host = withTokens();
    expect(await reason(host, { ...SITE, login: LOGIN })).toBeUndefined();
    const asked = host.requests.find(({ url }) => url.includes('auth.example'));
    expect(Object.fromEntries(new URL(asked?.url ?? '').searchParams)).toEqual({
      kept: '1',
      service: 'reg,1',
      scope: 'repository:k8s/etcd:pull',
      account: 'puller',
    });
    expect(asked && authorization(asked)).toBe(BASIC);
  });

  it.each([
    [400, 2],
    [401, 1],
  ])('that are refused with %d are requested %d times for two uses', async (status, times) => {
    const host = withTokens(undefined, answer(status));
    const parameters = new Map([['realm', 'https://auth.example/token']]);
    const asked = {
      ...{ host, repository: 'k8s/etcd', login: LOGIN, plainHttp: false, pushes: false },
      challenge: { scheme: 'bearer', parameters },
      manner: { trust: 'anyone', proxyTo: () => undefined, agent: 'test' },
    } as const;
    const tokens = new Tokens();
    for (let round = 0; round < 2; round += 1) await expect(tokens.for(asked)).rejects.toThrow();
    expect(host.requests).toHaveLength(times);
  });

  it('are requested once for each repository', async () => {
    const host = withTokens();
    const names = [`${ADDRESS}/k8s/etcd:3.4.13-0`, `${ADDRESS}/k8s/etcd:3.5`, `${ADDRESS}/k8s/pause:3.2`];
    await imagesMissing(host, SITE, names, dockerRuntime, DOCKER);
    expect(host.requests.filter(({ url }) => url.includes('auth.example'))).toHaveLength(2);
  });

  it('do not need a service in the challenge', async () => {
    const host = withTokens();
    host.respond(
      `https://${ADDRESS}/v2/`,
      answer(401, { 'www-authenticate': 'Bearer realm="https://auth.example/token"' }),
    );
    expect(await reason(host)).toBeUndefined();
  });

  it('are requested over plain HTTP only without a login', async () => {
    const host = withTokens('http://auth.example/token');
    expect(await reason(host, { ...SITE, login: LOGIN })).toMatch(/unencrypted login at auth\.example/);
    expect(host.calls.some(call => call.what.includes('auth.example'))).toBe(false);
    expect(await reason(host)).toBeUndefined();
  });

  it.each([
    ...['', '{', '[]', '{}', '{"token":1}', '{"token":"a\\nb"}', 'null'],
    ...['{"token":"t","expires_in":"60"}', '{"token":"t","issued_at":1}'],
    ...['{"token":"t","expires_in":60.0}', '{"token":"t","issued_at":"1457510670"}'],
  ])('are refused if the response is invalid: %j', async body => {
    expect(await reason(withTokens(undefined, answer(200, {}, body)))).toMatch(/returns no token/);
  });

  it('are requested by hand with a command that a quote in the realm cannot extend', async () => {
    const host = withTokens("https://auth.example/';id;'").respond(/auth\.example/, answer(200));
    const [missing] = await imagesMissing(host, SITE, [IMAGE], dockerRuntime, DOCKER);
    expect(missing?.fix).toContain(String.raw`curl 'https://auth.example/'\'';id;'\''?`);
  });

  it.each([
    '{"access_token":"t","token":"old"}',
    '{"token":"t","access_token":null,"expires_in":300,"issued_at":"2026-01-02T03:04:05.678+01:00"}',
  ])('are taken from %s', async body => {
    expect(await reason(withTokens(undefined, answer(200, {}, body)))).toBeUndefined();
  });

  it.each([
    ['certificate signed by unknown authority "site"', /Add the CA of auth\.example to/],
    ['the proxy answers 503 to CONNECT auth.example:443', /NO_PROXY/],
  ])('from an unreachable token service fail with a specific fix: %s', async (error, fix) => {
    const proxies = proxiesIn(new Map([['HTTPS_PROXY', 'proxy:3128']]));
    const [missing] = await imagesMissing(withTokens(undefined, { error }), SITE, [IMAGE], dockerRuntime, {
      ...DOCKER,
      proxies: { ...proxies, none: ADDRESS },
    });
    expect(missing?.fix).toMatch(fix);
  });

  it.each([
    [answer(401), /answers 401: there is no such image, or it requires a login/],
    [answer(403), /answers 403: there is no such image, or it requires a login/],
    [answer(503), /token service auth\.example answers 503/],
    [
      { error: 'connect ECONNREFUSED 1.2.3.4:443' },
      /token service auth\.example: nothing listens on its port/,
    ],
  ])('that cannot be obtained are reported with the reason: %j', async (outcome, wrong) => {
    expect(await reason(withTokens(undefined, outcome))).toMatch(wrong);
  });
});
