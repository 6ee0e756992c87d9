import { expect, it } from 'vitest';
import { neededFiles } from '../../../source/preflight/needed-files';
import { ETCD_CLUSTER_MANIFEST } from '../../../source/hosts/paths';
import { etcdManifests } from '../../../source/kubernetes/etcd/manifests';
import { FakeHost } from '../../support/fake-host';
import { settings } from '../../inputs/load-settings';

it.each([
  ['--client-ca-file=/etc/kubernetes/pki/ca.crt', undefined],
  ['--kubeconfig=/etc/kubernetes/scheduler.conf', undefined],
  ['--audit-log-path=/var/log/audit.log', undefined],
  ['--oidc-ca-file=/etc/ssl/oidc.pem', '/etc/ssl/oidc.pem'],
  ['--encryption-provider-config=/etc/kubernetes/enc.yaml', '/etc/kubernetes/enc.yaml'],
  ['--kubelet-certificate-authority=/etc/ssl/ca.pem', '/etc/ssl/ca.pem'],
  ['--admission-control-config-file=/etc/site/plugins.yaml', '/etc/site/events.yaml'],
])('masters add warns only about files that a new master would not get: %s', async (flag, missing) => {
  const manifest = `spec:\n  containers:\n  - command:\n    - kube-apiserver\n    - ${flag}\n`;
  const host = new FakeHost({ '/etc/kubernetes/manifests/kube-apiserver.yaml': manifest });
  host.put('/etc/site/plugins.yaml', 'plugins:\n- name: EventRateLimit\n  path: events.yaml\n');
  host.answer('hostname', 'master1\n');
  const [finding] = await neededFiles(await settings({})).run(host);
  expect(finding?.level).toBe(missing === undefined ? 'ok' : 'warning');
  if (missing !== undefined) expect(finding?.message).toContain(missing);
});

it.each([
  ['--cipher-suites=a', 'ok'],
  ['--client-crl-file=/etc/kubernetes/pki/etcd/revoked.crl', 'warning'],
  ['--wal-dir=/mnt/fast', 'fatal'],
])("the flag %s in etcd's manifest is %s for a new member", async (flag, level) => {
  const given = await settings({});
  const { cluster } = etcdManifests(given, [{ hostname: 'master1', address: '10.0.0.1' }], 0);
  const edited = cluster.replace(/( *- )--data-dir/, `$1${flag}\n$&`);
  const host = new FakeHost().put(ETCD_CLUSTER_MANIFEST, edited).answer('hostname', 'master1\n');
  expect(await neededFiles(given).run(host)).toMatchObject([{ level }]);
});
