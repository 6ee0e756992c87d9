import { expect, it } from 'vitest';
import { controlPlaneVersion } from '../../source/preflight/control-plane-version';
import { etcd } from '../../source/preflight/etcd';
import { settings } from '../inputs/load-settings';
import { FakeHost } from '../support/fake-host';
import { found } from './found';

const THREE = { vip: '10.0.0.100', masters: 'master1,master2,master3' };
const site = (lines: string) => `DOCKER_REGISTRY=r:5000\n${lines}\n`;

it.each([
  ['3.3.25', 'etcd#14370'],
  ['3.4.13-0', 'etcd#14370'],
  ['3.4.23', 'corrupted'],
  ['3.4.41', 'outdated data'],
  ['3.5.15-0', 'applied in part'],
  ['3.5.22-0', 'corrupted'],
  ['latest', 'not checked'],
])('the check of etcd warns of the tag %s', async (tag, words) => {
  const text = site(`ETCD_IMAGE=r:5000/etcd:${tag}`);
  expect(await found(etcd(await settings({ text })), new FakeHost())).toEqual([
    expect.objectContaining({ level: 'warning', message: expect.stringContaining(words) }),
  ]);
});

it.each(['3.4.42', '3.5.28-0'])('the check of etcd knows no bug of %s', async tag => {
  const text = site(`ETCD_IMAGE=r:5000/etcd:${tag}`);
  expect(await found(etcd(await settings({ text })), new FakeHost())).toMatchObject([{ level: 'ok' }]);
});

it.each([
  ['KUBE_VERSION=1.20.2', /CVE-2021-25741.*KUBE_VERSION=1\.20\.11/],
  ['KUBE_VERSION=1.15.12', /five minutes.*No CoreDNS without this bug fits Kubernetes 1\.15/],
  ['KUBE_VERSION=1.20.15\nCOREDNS_IMAGE=r:5000/coredns:1.7.0', /five minutes.*Remove COREDNS_IMAGE/],
  ['KUBE_VERSION=1.31.14', /^ok none runs yet/],
])('the check of the version, for three masters with %s', async (lines, expected) => {
  const check = controlPlaneVersion(await settings({ ...THREE, text: site(lines) }));
  const all = await found(check, new FakeHost());
  expect(all.map(({ level, message, fix }) => `${level} ${message} ${fix}`)).toEqual([
    expect.stringMatching(expected),
  ]);
});
