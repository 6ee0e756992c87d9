import { expect, it } from 'vitest';
import { pullImages, pullNodeImages } from '../../../source/steps/node/pull-images';
import { settings as settingsOf } from '../../inputs/load-settings';
import { FakeHost } from '../../support/fake-host';

const dockerError = (words: string): string =>
  `Error response from daemon: Get "http://10.0.0.9:5000/v2/": ${words}`;

it('a pull is retried after a temporary error of the registry, but not after a permanent one', async () => {
  const host = new FakeHost().answer(/^docker (?:image inspect|info)/, { code: 1 });
  const settings = await settingsOf({});
  const images = { ...settings.images, etcd: 'a:1', pause: 'a:1' };
  const pull = pullImages('etcd', 'etcd', { ...settings, images });
  const changes = pull.plan(await pull.probe(host));
  expect(changes.map(change => change.kind === 'run' && change.title)).toEqual(['docker pull a:1']);
  const [change] = changes;
  expect(change).toMatchObject({ command: { env: { DOCKER_CONFIG: '/root/.docker' } } });
  if (change?.kind !== 'run' || change.retry === undefined) throw new Error('it is not tried again');
  const refused = new RegExp(change.retry.while);
  for (const words of [
    'dial tcp 10.0.0.9:5000: connect: connection refused',
    'dial tcp 10.0.0.9:5000: connect: no route to host',
    'net/http: request canceled while waiting for connection (Client.Timeout exceeded while awaiting headers)',
    'dial tcp: lookup registry.site on 10.0.0.1:53: read udp 10.0.0.5:4411->10.0.0.1:53: i/o timeout',
    'net/http: TLS handshake timeout',
    'received unexpected HTTP status: 503 Service Temporarily Unavailable',
    'Error: Status 502 trying to pull repository a: "<html>"',
    'Get http://10.0.0.9:5000/v2/a/manifests/1: EOF',
    'dial tcp 10.0.0.9:5000: getsockopt: connection refused',
    'toomanyrequests: retry-after: 1s',
    'error parsing HTTP 429 response body: invalid character',
  ])
    expect(refused.test(dockerError(words)), words).toBe(true);
  for (const words of [
    'unauthorized: authentication required',
    'http: server gave HTTP response to HTTPS client',
    'x509: certificate signed by unknown authority',
    'manifest for 10.0.0.9:5000/a:1 not found: manifest unknown',
    'dial tcp: lookup registry.site: no such host',
    'received unexpected HTTP status: 500 Internal Server Error',
  ])
    expect(refused.test(dockerError(words)), words).toBe(false);
});

it('prepare pulls the images of a node, and on a master also those of the control plane', async () => {
  const host = new FakeHost().answer(/^docker (?:image inspect|info)/, { code: 1 });
  const settings = await settingsOf({ vip: '10.0.0.100' });
  const pulled = async (role: 'node' | 'master'): Promise<readonly string[]> => {
    const pull = pullNodeImages(settings, role);
    const changes = pull.plan(await pull.probe(host));
    return changes.map(change => (change.kind === 'run' ? change.title : '').replace(/.*\/|:.*/g, '')).sort();
  };
  const node = ['flannel', 'kube-proxy', 'pause'];
  expect(await pulled('node')).toEqual(node);
  const master = ['etcd', 'keepalived', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
  expect(await pulled('master')).toEqual([...node, ...master].sort());
});
