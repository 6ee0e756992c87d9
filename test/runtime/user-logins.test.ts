import { expect, it } from 'vitest';
import { copier, RUNTIMES } from '../../source/runtime';
import { userLogin } from '../../source/runtime/user-logins';
import { FakeHost } from '../support/fake-host';

const FILE = '/home/me/.docker/config.json';
const NAME = 'reg.example:5000';
const ENTRY = { auth: Buffer.from('me:p:w').toString('base64') };
const having = (content, file = FILE) => new FakeHost().put(file, JSON.stringify(content));

async function found(host, registry = NAME, environment = {}) {
  const { login } = await userLogin(host, registry, { HOME: '/home/me', ...environment });
  return login && `${login.username} ${login.password.reveal()} ${login.where}`;
}

it.each([
  [NAME, { [`https://${NAME}/v2/`]: ENTRY }],
  [NAME, { [`http://${NAME}`]: { username: 'other', password: 'x' }, [NAME]: ENTRY }],
  [NAME, { [NAME]: {}, [`${NAME}/project`]: ENTRY }],
  [NAME, { [NAME]: { Username: 'me', Password: 'p:w' } }],
  ['docker.io', { 'https://index.docker.io/v1/': ENTRY }],
  ['docker.io', { 'docker.io': ENTRY }],
])('the login of %s is found in %j', async (registry, auths) => {
  expect(await found(having({ auths }), registry)).toBe(`me p:w ${FILE}`);
});

it('the login of another port or host is not used', async () => {
  expect(await found(having({ auths: { 'reg.example': ENTRY, [`a.${NAME}`]: ENTRY } }))).toBeUndefined();
});

it('DOCKER_CONFIG replaces ~/.docker', async () => {
  const auths = { [NAME]: ENTRY };
  const environment = { DOCKER_CONFIG: '/ci' };
  expect(await found(having({ auths }, '/ci/config.json'), NAME, environment)).toContain('/ci/config.json');
  expect(await found(having({ auths }), NAME, environment)).toBeUndefined();
});

it.each([
  ['/home/me/.dockercfg', { [NAME]: ENTRY }],
  ['/var/lib/kubelet/config.json', { auths: { [NAME]: ENTRY } }],
])('%s is read if nothing else has a login', async (file, content) => {
  expect(await found(having(content, file))).toBe(`me p:w ${file}`);
});

it.each([
  [{ credsStore: 'all' }, 'helped all docker-credential-all'],
  [{ credsStore: 'all', credHelpers: { [NAME]: 'one' } }, 'helped one docker-credential-one'],
  [{ credsStore: 'all', credHelpers: { [NAME]: '' } }, `me p:w ${FILE}`],
])('the helper is chosen as docker does: %j', async (helpers, login) => {
  const host = having({ auths: { [NAME]: ENTRY }, ...helpers });
  for (const name of ['all', 'one'])
    host.answer(`docker-credential-${name} get`, JSON.stringify({ Username: 'helped', Secret: name }));
  expect(await found(host)).toBe(login);
});

it('the user <token> of a helper stands for an identity token', async () => {
  const host = having({ credsStore: 'a' }).answer(
    /^docker-credential-a/,
    '{"Username":"<token>","Secret":"r"}',
  );
  expect((await userLogin(host, NAME, { HOME: '/home/me' })).login?.identityToken?.reveal()).toBe('r');
});

it.each([
  [{ code: 1, stdout: 'credentials not found in native keychain\n' }, undefined],
  [
    { code: 1, stdout: 'gpg: no key\n' },
    'the credential helper docker-credential-a exits with 1 (gpg: no key)',
  ],
  [{ code: 0, stdout: 'canary' }, 'the credential helper docker-credential-a does not answer in JSON'],
])("a helper's answer %j is the fault %s", async (result, fault) => {
  const host = having({ credsStore: 'a' }).answer(/^docker-credential-a/, result);
  expect((await userLogin(host, NAME, { HOME: '/home/me' })).fault).toBe(fault);
});

it("a copy for a cluster with containerd trusts the CA that this machine's docker has", async () => {
  const ca = `/etc/docker/certs.d/${NAME}/ca.crt`;
  const { files } = await copier(RUNTIMES.containerd).images.certificates(new FakeHost().put(ca, ''), NAME);
  expect(files).toEqual([ca]);
});
