import { describe, expect, it } from 'vitest';
import { imagesMissing } from '../../source/registry/presence';
import { containerdRuntime } from '../../source/runtime/containerd';
import { dockerRuntime } from '../../source/runtime/docker';
import { MAKES } from './makes';
import { ETCD, LOGIN, NEW, OLD, UNKNOWN, RequestingHost, reason, start } from './real';
import { error, type Make } from './standins';

describe('the image check passes only if docker can pull', () => {
  const all = ['distribution', 'harbor', 'harbor1', 'gitlab', 'nexus', 'artifactory', 'quay'] as const;

  it.each(all)('%s passes with anonymous access', async make => {
    const registry = await start({ make: MAKES[make] });
    expect(await reason(registry, false, OLD)).toBe('');
    expect(registry.seen.filter(line => line.startsWith('HEAD'))).toEqual([]);
    expect(await reason(registry, false, NEW)).toBe('');
    expect(await reason(registry, false, UNKNOWN)).toBe('');
  });

  it.each([...all, 'htpasswd', 'nexusBasic', 'ecr', 'zot'] as const)('%s passes with a login', async make => {
    const registry = await start({ make: MAKES[make], open: [], login: 'puller:hunter2' });
    expect(await reason(registry, true)).toBe('');
  });

  it.each([
    ['harbor', /answers 401.*requires a login/],
    ['gitlab', /answers 401.*requires a login/],
    ['nexus', /answers 401.*requires a login/],
    ['htpasswd', /requires a login; set DOCKER_REGISTRY_USER/],
    ['nexusBasic', /requires a login; set DOCKER_REGISTRY_USER/],
    ['ecr', /requires a login; set DOCKER_REGISTRY_USER/],
    ['zot', /requires a login; set DOCKER_REGISTRY_USER/],
  ] as const)('a private %s fails without a login', async (make, wrong) => {
    expect(await reason(await start({ make: MAKES[make], open: [] }), false)).toMatch(wrong);
  });

  it.each([...all, 'zot', 'both'] as const)('%s passes with containerd', async make => {
    const containerd = { ...NEW, version: '1.6.33' };
    // Docker would also follow the Basic challenge; containerd picks the stronger one.
    const both: Make = {
      ...MAKES.harbor1,
      challenges: asked => [...MAKES.harbor1.challenges(asked), 'Basic realm="x"'],
    };
    const how = { make: make === 'both' ? both : { ...MAKES[make], answers: () => false } };
    if (make !== 'zot')
      expect(await reason(await start(how), false, containerd, ETCD, containerdRuntime)).toBe('');
    const closed = await start({ ...how, open: [], login: 'puller:hunter2' });
    expect(await reason(closed, true, containerd, ETCD, containerdRuntime)).toBe('');
  });

  it('a private GitLab repository fails without a login', async () => {
    const registry = await start({ make: MAKES.gitlab });
    expect(await reason(registry, false, NEW, 'other/etcd:1')).toMatch(
      /token service .* answers 403 \(access forbidden\).*requires a login/,
    );
  });

  it.each(['harbor', 'gitlab', 'nexus', 'htpasswd', 'ecr'] as const)(
    '%s fails with a wrong password, which is not sent again for each image',
    async make => {
      const registry = await start({ make: MAKES[make], open: [], login: 'puller:other' });
      const host = new RequestingHost();
      const names = Array.from({ length: 9 }, (_, at) => `${registry.address}/k8s/i${at}:1`);
      const site = { address: registry.address, plainHttp: true, login: LOGIN };
      const missing = await imagesMissing(host, site, names, dockerRuntime, NEW);
      expect(missing.map(one => one.whole && one.message.includes('refuses the login of puller'))).toEqual(
        names.map(() => true),
      );
      expect(JSON.stringify(missing)).not.toContain('hunter2');
      expect(registry.seen.filter(line => line.endsWith('401')).length).toBeLessThan(4);
    },
  );

  it('docker.io fails over its rate limit', async () => {
    expect(await reason(await start({ make: MAKES.limited }), false)).toMatch(
      /answers 429: too many requests \(You have reached your pull rate limit\.\)/,
    );
  });

  it('a plain web server fails', async () => {
    expect(await reason(await start({ make: MAKES.webServer }), false)).toMatch(
      /not a docker registry: \/v2\/ does not exist/,
    );
  });

  it('a login page fails', async () => {
    expect(await reason(await start({ make: MAKES.portal }), false)).toMatch(/the answer is a web page/);
  });

  it('a registry that hides /v2/ and needs no login passes', async () => {
    const make: Make = {
      answers: ({ path }, respond) => {
        if (path === '/v2/') respond(404, {}, 'not found');
        return path === '/v2/';
      },
    };
    expect(await reason(await start({ make }), false)).toBe('');
  });

  it('an image that a Harbor project policy blocks fails', async () => {
    const body =
      '{"errors":[{"code":"PROJECTPOLICYVIOLATION","message":"current image with 12 vulnerabilities"}]}';
    const make: Make = {
      answers: ({ path }, respond) => {
        if (path.includes('/manifests/')) respond(412, {}, body);
        return path.includes('/manifests/');
      },
    };
    expect(await reason(await start({ make }), false)).toBe(
      'the registry answers 412 (current image with 12 vulnerabilities)',
    );
  });

  it.each([
    [1, 500, '', /token service \S+ answers 500, as that of Harbor/],
    [2, 400, 'bad request: invalid repository name: etcd', /answers 400 \(bad request: inv/],
    [2, 404, 'project k8s not found', /answers 404 \(project k8s not found\)/],
  ])('Harbor %i fails without the project, answering %i %s', async (version, status, message, wrong) => {
    const answers: Make['answers'] = ({ path }, respond) => {
      if (path.includes('/manifests/')) respond(status, {}, error('UNKNOWN', message));
      return path.includes('/manifests/');
    };
    const anonymous = () => (version === 1 ? status : ('token' as const));
    const { address } = await start({ make: { ...MAKES.harbor, anonymous, answers } });
    const site = { address, plainHttp: true };
    const [missing] = await imagesMissing(
      new RequestingHost(),
      site,
      [`${address}/etcd:3`],
      dockerRuntime,
      NEW,
    );
    expect(missing).toMatchObject({ message: expect.stringMatching(wrong) as string });
    expect(missing?.fix).toMatch(/in projects: name the right one in DOCKER_REGISTRY/);
  });

  it('a proxy that mishandles HEAD fails only for docker versions that send it', async () => {
    const answers: Make['answers'] = ({ method }, respond) => {
      if (method === 'HEAD') respond(302, { Location: '/v2/' });
      return method === 'HEAD';
    };
    const registry = await start({ make: { answers } });
    expect(await reason(registry, false, OLD)).toBe('');
    expect(await reason(registry, false, NEW)).toMatch(/^it answers GET, but not HEAD, .*docker 20\.10\.24/);
  });

  it('a missing image fails', async () => {
    expect(await reason(await start({ make: MAKES.distribution }), false, NEW, 'k8s/etcd:9')).toBe(
      'is not in the registry',
    );
  });
});

describe('with several authentication challenges', () => {
  const asking = (...challenges: readonly string[]): Make => ({
    ...MAKES.harbor,
    challenges: ({ base }) => challenges.map(one => one.replace('BASE', base)),
  });
  const bearer = 'Bearer realm="BASE/service/token",service="a,b \\"c\\""';

  it('docker follows Basic as well as Bearer, so a pull needs a login', async () => {
    const registry = await start({ make: asking(bearer, 'Basic realm="x"') });
    expect(await reason(registry, false)).toMatch(/requires a login/);
  });

  it('docker reads only the first challenge of a header', async () => {
    const registry = await start({ make: asking(`${bearer}, Basic realm="x"`) });
    expect(await reason(registry, false)).toBe('');
  });

  it('docker ignores an unknown scheme', async () => {
    const registry = await start({ make: asking('Negotiate', bearer) });
    expect(await reason(registry, false)).toBe('');
  });

  it.each(['Bearer service="x"', 'Bearer realm="/service/token"', 'Bearer realm="",service="x"'])(
    'docker fails if the realm is not a usable URL: %s',
    async challenge => {
      expect(await reason(await start({ make: asking(challenge) }), false)).toMatch(
        /no usable token service/,
      );
    },
  );
});

describe("an image's blob", () => {
  const blobs = (status: number, headers: Record<string, string> = {}, body = ''): Make => ({
    answers: ({ path }, respond) => {
      if (path.includes('/blobs/')) respond(status, headers, body);
      return path.includes('/blobs/');
    },
  });

  it.each([
    [404, '', /answers 404 to blobs\/sha256/],
    [500, '', /answers 500/],
    [200, '<html>', /returns other content/],
  ])('that cannot be fetched (%i %s) fails the check', async (status, body, wrong) => {
    expect(await reason(await start({ make: blobs(status, {}, body) }), false)).toMatch(wrong);
  });

  it('is fetched through a redirect to another host, without the login', async () => {
    const store = await start({
      make: {
        answers: ({ authorization }, respond) => {
          respond(authorization === '' ? 200 : 400, {}, '{}');
          return true;
        },
      },
    });
    const make: Make = {
      ...MAKES.htpasswd,
      ...blobs(307, { Location: `http://${store.address}/bucket/v2/x` }),
    };
    const registry = await start({ make, login: 'puller:hunter2' });
    expect(await reason(registry, true)).toBe('');
    expect(store.seen).toEqual(['GET /bucket/v2/x 200']);
  });
});
