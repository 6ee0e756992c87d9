import { expect, it } from 'vitest';
import { registryReached } from '../../source/preflight/registry-reached';
import type { HttpRequest } from '../../source/engine/host';
import { RegistryClient } from '../../source/registry/client';
import { imagesMissing } from '../../source/registry/presence';
import { containerdRuntime } from '../../source/runtime/containerd';
import { found } from '../preflight/found';
import { ADDRESS, answer, authorization, BASIC, DOCKER, IMAGE, LOGIN, MANIFEST } from './asking';
import { reason, registry as answering, SITE, there } from './asking';

const CERTS = '/etc/containerd/certs.d';
const HOSTS_TOML = `${CERTS}/${ADDRESS}/hosts.toml`;
const CONTAINERD = { ...DOCKER, version: '1.6.33' };
const MIRROR = '[host."https://mirror.example"]\n';
const ABSENT = 'is not in the registry';
const at = (root: string) => `${root}/k8s/etcd/manifests/3.4.13-0`;
const MIRRORED = at('https://mirror.example/v2');
const DOWN = { [`https://${ADDRESS}/v2/`]: { error: 'connect ECONNREFUSED' } };
const UP = { [`https://${ADDRESS}/v2/`]: answer(200), 'https://mirror.example/v2/': answer(200) };
const registry = (answers: Parameters<typeof answering>[0]) => answering({ ...UP, ...answers });
const pulled = (host: Parameters<typeof reason>[0], site = SITE) =>
  reason(host, site, IMAGE, CONTAINERD, containerdRuntime);

it.each([
  [MIRROR, 'https://mirror.example/v2'],
  [`[host.'other.example']\n${MIRROR}capabilities = ["pull", "resolve"]`, 'https://mirror.example/v2'],
  ['[host."mirror.example:5000/a/"]', 'https://mirror.example:5000/a/v2'],
  ['[host."http://mirror.example/v2"]', 'http://mirror.example/v2'],
  ['[host."https://mirror.example/v2/a"]\noverride_path = true', 'https://mirror.example/v2/a'],
  ['server = "https://mirror.example"\n[host]', 'https://mirror.example/v2'],
])('an image is found at a mirror, although the registry is down: %j', async (text, root) => {
  const host = registry({ ...DOWN, [at(root)]: there }).put(HOSTS_TOML, text);
  expect(await pulled(host)).toBeUndefined();
  expect(host.requests.map(({ url }) => url)).toContain(`${at(root)}?ns=${encodeURIComponent(ADDRESS)}`);
});

it.each([`${MIRROR}capabilities = ["pull"]`, `${MIRROR}not TOML`, `# ${MIRROR}`])(
  'a mirror that containerd does not ask for tags does not count: %j',
  async text => {
    expect(await pulled(registry({ [MIRRORED]: there }).put(HOSTS_TOML, text))).toBe(ABSENT);
  },
);

it('the registry is asked after its mirrors, unless another server replaces it', async () => {
  const host = registry({ [MANIFEST]: there });
  expect(await pulled(host.put(HOSTS_TOML, MIRROR))).toBeUndefined();
  host.put(HOSTS_TOML, `server = "https://other.example"\n${MIRROR}`);
  expect(await pulled(host)).toMatch(/^containerd asks only its mirrors: .*other\.example/);
});

it('only the image that the mirror lacks is missing, with both reasons', async () => {
  const host = registry({ ...DOWN, [MIRRORED]: there }).put(HOSTS_TOML, MIRROR);
  const missing = await imagesMissing(host, SITE, [`${IMAGE}1`, IMAGE], containerdRuntime, CONTAINERD);
  expect(missing.map(({ image }) => image)).toEqual([`${IMAGE}1`]);
  expect(missing[0]?.message).toMatch(/^nothing listens.*mirrors: mirror\.example: is not in the registry$/);
});

it('an image is only missing if the registry is its own mirror, over plain HTTP', async () => {
  const host = registry({ ...DOWN, [`http://${ADDRESS}/v2/`]: answer(200) });
  const table = `[plugins."io.containerd.grpc.v1.cri".registry.mirrors."${ADDRESS}"]`;
  host.put('/etc/containerd/config.toml', `${table}\nendpoint = ["http://${ADDRESS}"]\n`);
  expect(await pulled(host)).toBe(ABSENT);
});

it('_default applies only while the registry has no directory, and will get none', async () => {
  const host = registry({ [MIRRORED]: there }).put(`${CERTS}/_default/hosts.toml`, MIRROR);
  expect(await pulled(host)).toBeUndefined();
  expect(await pulled(host, { ...SITE, caFile: '/ca.pem' })).toBe(ABSENT);
  expect(await pulled(host.put(`${CERTS}/${ADDRESS}/a.crt`, ''))).toBe(ABSENT);
  expect(await pulled(host.put(`${CERTS}/reg.example_5000_/hosts.toml`, MIRROR))).toBeUndefined();
});

it.each([
  ['ca = ["a.pem", "ca.crt"]', { trust: { files: [`${CERTS}/${ADDRESS}/a.pem`, '/ca.pem'] } }],
  ['skip_verify = true', { trust: 'anyone' }],
  ['client = "/a.pem"', { certFile: '/a.pem', keyFile: '/a.pem' }],
  ['client = [["/a.pem", "/a.key"]]', { certFile: '/a.pem', keyFile: '/a.key' }],
])('a mirror has its own settings for TLS: %s', async (text, expected) => {
  const host = registry({ [MIRRORED]: there }).put(HOSTS_TOML, MIRROR + text);
  await pulled(host, { ...SITE, caFile: '/ca.pem' });
  expect(host.requests[0]).toMatchObject(expected);
});

it("a mirror gets its own login or header, and never the registry's", async () => {
  const guarded = (request: HttpRequest) =>
    authorization(request) === BASIC ? there : answer(401, { 'www-authenticate': 'Basic realm="m"' });
  const table = 'host."https://mirror.example/v2/a"';
  const text = `[${table}]\noverride_path = true\n`;
  const host = registry({ [at('https://mirror.example/v2/a')]: guarded }).put(HOSTS_TOML, text);
  expect(await pulled(host, { ...SITE, login: LOGIN })).toMatch(/mirror\.example: it requires a login/);
  host.put(HOSTS_TOML, `${text}[${table}.header]\nAuthorization = "${BASIC}"`);
  expect(await pulled(host)).toBeUndefined();
  const auth = '[plugins."io.containerd.grpc.v1.cri".registry.configs."mirror.example".auth]';
  host.put('/etc/containerd/config.toml', `${auth}\nusername = "puller"\npassword = "hunter2"`);
  expect(await pulled(host.put(HOSTS_TOML, text))).toBeUndefined();
});

it("another path of the registry gets the registry's login, but not over plain HTTP", async () => {
  const guarded = (request: HttpRequest) =>
    authorization(request) === BASIC ? there : answer(401, { 'www-authenticate': 'Basic realm="m"' });
  const by = (url: string) =>
    pulled(registry({ [at(`${url}/v2`)]: guarded }).put(HOSTS_TOML, `[host."${url}"]`), {
      ...SITE,
      login: LOGIN,
    });
  expect(await by(`https://${ADDRESS}/a`)).toBeUndefined();
  expect(await by(`http://${ADDRESS}/a`)).toMatch(/it requires a login/);
});

it('images are not copied from or to a mirror', async () => {
  const host = registry({ [MIRRORED]: there }).put(HOSTS_TOML, MIRROR);
  const client = new RegistryClient(host, ADDRESS, SITE, CONTAINERD, {
    runtime: containerdRuntime,
    pushes: true,
  });
  const image = { registry: ADDRESS, path: 'k8s/etcd', tag: '3.4.13-0' };
  expect(await client.find(image)).toMatchObject({ message: ABSENT });
});

it('another master that does not reach the registry is not refused if it has a mirror', async () => {
  const host = registry({})
    .answer(/^bash -c /, { code: 1 })
    .answer(/^(?:containerd|systemctl) /, '');
  expect(await found(registryReached(SITE, containerdRuntime), host)).toMatchObject([{ level: 'fatal' }]);
  host.put(HOSTS_TOML, MIRROR);
  expect(await found(registryReached(SITE, containerdRuntime), host)).toMatchObject([{ level: 'warning' }]);
});

const CONFIG = '/etc/containerd/config.toml';
const INLINE = 'plugins."io.containerd.grpc.v1.cri".registry';

it.each([
  [`[${INLINE}.mirrors."${ADDRESS}"]\nendpoint = ["http://${ADDRESS}"]`, `http://${ADDRESS}/v2`],
  [`[${INLINE}.mirrors."*"]\nendpoint = ["mirror.example"]`, 'https://mirror.example/v2'],
  [`[plugins.cri.registry.mirrors."*"]\nendpoint = ["https://m.example/v2/a"]`, 'https://m.example/v2/a'],
])('an image is found at an endpoint in config.toml: %j', async (text, root) => {
  const host = registry({ ...DOWN, [at(root)]: there });
  expect(await pulled(host)).toMatch(/^nothing listens/);
  expect(await pulled(host.put(CONFIG, text))).toBeUndefined();
});

it.each([
  ['ca_file = "/a.pem"', { trust: { files: ['/a.pem'] } }],
  ['insecure_skip_verify = true', { trust: 'anyone' }],
  ['cert_file = "/a.pem"\nkey_file = "/a.key"', { certFile: '/a.pem', keyFile: '/a.key' }],
])('the registry has the settings for TLS in config.toml: %s', async (text, expected) => {
  const host = registry({ [MANIFEST]: there }).put(CONFIG, `[${INLINE}.configs."${ADDRESS}".tls]\n${text}`);
  await pulled(host);
  expect(host.requests[0]).toMatchObject(expected);
});
