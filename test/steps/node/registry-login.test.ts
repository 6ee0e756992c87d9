import { describe, expect, it } from 'vitest';
import { El7, LOGIN, apply, planOf, settingsWith } from './el7';
import { registryLogin, storedLogin } from '../../../source/steps/node/registry-login';

const tls = await settingsWith({ registry: { address: '10.0.0.5:5443/kube', plainHttp: false } });

describe('registry-login', () => {
  const step = registryLogin(tls, LOGIN);

  it.each(['10.0.0.5:5443', 'https://10.0.0.5:5443', 'https://10.0.0.5:5443/v2/'])(
    'is found where `docker login` has stored it for %s',
    async name => {
      const auths = { other: { auth: 'YTpi' }, [name]: { auth: 'bWU6cHc=' } };
      const host = new El7({ '/root/.docker/config.json': JSON.stringify({ auths }) });
      expect((await storedLogin(host, tls.registry, '/root/.docker/config.json'))?.username).toBe('me');
    },
  );
  const auth = Buffer.from('node:canary-password').toString('base64');

  it('writes the login for docker and the kubelet, and keeps logins of other registries', async () => {
    const host = new El7({
      '/root/.docker/config.json': '{"auths":{"other":{"auth":"eA=="}},"HttpHeaders":{}}',
    });
    await apply(step, host);
    expect(JSON.parse(host.text('/root/.docker/config.json') ?? '')).toEqual({
      auths: { other: { auth: 'eA==' }, '10.0.0.5:5443': { auth } },
      HttpHeaders: {},
    });
    expect(JSON.parse(host.text('/var/lib/kubelet/config.json') ?? '')).toEqual({
      auths: { '10.0.0.5:5443': { auth } },
    });
    expect((await host.stat('/var/lib/kubelet/config.json'))?.mode).toBe(0o600);
  });

  it.each([
    ['docker.io/acme', 'https://index.docker.io/v1/'],
    ['index.docker.io/acme', 'https://index.docker.io/v1/'],
    ['registry-1.docker.io/acme', 'registry-1.docker.io'],
    ['reg.example:443/acme', 'reg.example:443'],
    ['1.dkr.ecr.eu-west-1.amazonaws.com', '1.dkr.ecr.eu-west-1.amazonaws.com'],
  ])('stores the login of %s under the key that docker uses: %s', async (address, key) => {
    const host = new El7();
    await apply(registryLogin({ ...tls, registry: { address, plainHttp: false } }, LOGIN), host);
    for (const path of ['/root/.docker/config.json', '/var/lib/kubelet/config.json']) {
      expect(JSON.parse(host.text(path) ?? '')).toEqual({ auths: { [key]: { auth } } });
    }
  });

  it.each([
    { credsStore: 'secretservice' },
    { credHelpers: { '10.0.0.5:5443': 'pass', other: 'pass' } },
    { auths: { '10.0.0.5:5443': { auth, identitytoken: 'old' } } },
  ])(
    'makes docker read the login from the file, and keeps the helpers of other registries: %j',
    async given => {
      const host = new El7({ '/root/.docker/config.json': JSON.stringify(given) });
      await apply(step, host);
      const written = JSON.parse(host.text('/root/.docker/config.json') ?? '') as typeof given;
      expect(written).toMatchObject({ auths: { '10.0.0.5:5443': { auth } } });
      expect(JSON.stringify(written)).not.toContain('identitytoken');
      const { credsStore, credHelpers } = { credsStore: undefined, credHelpers: undefined, ...written };
      expect(credsStore).toBe((given as { credsStore?: string }).credsStore);
      if ('auths' in given) expect(credHelpers).toBeUndefined();
      else expect(credHelpers).toMatchObject({ '10.0.0.5:5443': '' });
      if ('credHelpers' in given) expect(credHelpers).toMatchObject({ other: 'pass' });
    },
  );

  it('rewrites a file that has the login but is readable by others', async () => {
    const host = new El7();
    await apply(step, host);
    host.put('/var/lib/kubelet/config.json', host.text('/var/lib/kubelet/config.json') ?? '', 0o644);
    expect((await planOf(step, host)).map(change => change.kind)).toEqual(['write']);
  });

  it('refuses to overwrite a file that is not a JSON object', async () => {
    const host = new El7({ '/root/.docker/config.json': 'auths:' });
    await expect(planOf(step, host)).rejects.toThrow(/config\.json is not a JSON object/);
  });
});
