import { expect, it } from 'vitest';
import { fits } from '../../../../source/commands/supplies/bundle/checks';
import {
  BUNDLE_REGISTRY,
  ETCD_CLUSTER_MANIFEST,
  KUBELET_CONF,
  KUBELET_FLAGS,
} from '../../../../source/hosts/paths';
import { FakeHost } from '../../../support/fake-host';
import { installed } from '../../readd/installed';
import { ReaddHost } from '../../readd/readd-host';
import { podText } from '../../../support/pod-text';

/** A bill of materials with these versions. */
function billOf(versions: Readonly<Record<string, string>>) {
  return { components: Object.entries(versions).map(([name, version]) => ({ name, version })) };
}

it.each([
  ['--network-plugin=cni', 'fatal'],
  ['--container-runtime-endpoint=unix:///run/containerd/containerd.sock', 'ok'],
])('a bundle of 1.24 on a node whose kubelet has %s is %s', async (flags, level) => {
  const node = new FakeHost({ [KUBELET_CONF]: '', [KUBELET_FLAGS]: flags }).answer(
    /^rpm -q --qf /,
    '1.23.17',
  );
  expect(await fits(node.answer(/^readlink /), 'site.tar', billOf({ kubelet: '1.24.17-0' }))).toMatchObject({
    level,
  });
});

it("a bundle for an upgrade must have the cluster's etcd if that is newer than the default", async () => {
  const host = new ReaddHost(await installed({ text: `DOCKER_REGISTRY=${BUNDLE_REGISTRY}\n` }));
  host.put(ETCD_CLUSTER_MANIFEST, podText({ image: `${BUNDLE_REGISTRY}/etcd:3.5.40-0` }));
  host.put(KUBELET_CONF, '').answer(/^rpm -q --qf /, '1.20.2');
  const found = async (kubelet: string, etcd: string) =>
    fits(
      host,
      'site.tar',
      billOf({ kubelet, etcd, coredns: kubelet === '1.20.2' ? '1.7.0' : 'v1.10.1', keepalived: '' }),
    );
  expect(await found('1.21.14', '3.4.13-0')).toMatchObject({
    level: 'fatal',
    message: expect.stringMatching(/: etcd:3\.5\.40-0$/) as string,
    fix: expect.stringContaining('ETCD_IMAGE') as string,
  });
  expect(await found('1.21.14', '3.5.40-0')).toMatchObject({ level: 'ok' });
  // The earlier bundle, for an undo.
  expect(await found('1.20.2', '3.4.13-0')).toMatchObject({ level: 'ok' });
});

it.each([
  ['the earlier bundle, for an undo', { kubelet: '1.21.14', etcd: '3.4.13-0', coredns: 'v1.8.0' }],
  ['a later patch release', { kubelet: '1.22.17', etcd: '3.5.33-0', coredns: 'v1.10.1' }],
])('a master that an unfinished upgrade has reached accepts %s', async (_, versions) => {
  const text = `KUBE_VERSION=1.22.4\nDOCKER_REGISTRY=${BUNDLE_REGISTRY}\n`;
  const host = new ReaddHost(await installed({ text }));
  host.put(ETCD_CLUSTER_MANIFEST, podText({ image: `${BUNDLE_REGISTRY}/etcd:3.4.13-0` }));
  host.put(KUBELET_CONF, '').answer(/^rpm -q --qf /, '1.21.14');
  expect(await fits(host, 'site.tar', billOf({ ...versions, keepalived: '' }))).toMatchObject({
    level: 'ok',
  });
});

it.each([
  [`${BUNDLE_REGISTRY}/tiller:v2.17.0`, {}, 'fatal'],
  [`${BUNDLE_REGISTRY}/tiller:v2.17.0`, { tiller: 'v2.16.1' }, 'fatal'],
  [`${BUNDLE_REGISTRY}/tiller:v2.17.0`, { tiller: 'v2.17.0' }, 'ok'],
  ['registry.example/tiller:v2.17.0', {}, 'ok'],
])('while %s runs, a bundle with %j is %s', async (image, more, level) => {
  const host = new ReaddHost(await installed({ text: `DOCKER_REGISTRY=${BUNDLE_REGISTRY}\n` }));
  host.put(KUBELET_CONF, '').answer(/^rpm -q --qf /, '1.20.2');
  host.objects.set('/apis/apps/v1/namespaces/kube-system/deployments/tiller-deploy', {
    spec: { template: { spec: { containers: [{ name: 'tiller', image }] } } },
  });
  // The bundle needs the etcd that replaces this one.
  host.put(ETCD_CLUSTER_MANIFEST, podText({ image: `${BUNDLE_REGISTRY}/etcd:3.4.13-0` }));
  const versions = { kubelet: '1.20.15', etcd: '3.4.45-0', coredns: 'v1.10.1', keepalived: '', ...more };
  expect(await fits(host, 'site.tar', billOf(versions))).toMatchObject({ level });
});
