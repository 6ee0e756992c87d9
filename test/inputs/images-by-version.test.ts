import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { BUNDLE_REGISTRY } from '../../source/hosts/paths';
import { loadSettings, NO_INPUTS } from '../../source/inputs/load';
import { kubeadmConfig } from '../../source/kubernetes/kubeadm/kubeadm-config';
import { neededImages } from '../../source/registry/needed';
import { CHANGES } from '../../source/versions/releases';
import { lookedUpHost, problems, settings } from './load-settings';

const text = readFileSync('variables.external', 'utf8');
const external = (KUBE_VERSION: string) => ({ text, flags: { KUBE_VERSION } });

describe('variables.external', () => {
  it.each([
    ['1.13.12', 'etcd:3.4.45-0', 'coredns:1.2.6', 'pause:3.1', 'quay.io/coreos/flannel:v0.14.0'],
    ['1.15.12', 'etcd:3.4.45-0', 'coredns:1.3.1', 'pause:3.1', 'quay.io/coreos/flannel:v0.14.0'],
    ['1.20.2', 'etcd:3.4.45-0', 'coredns/coredns:v1.10.1', 'pause:3.2', 'quay.io/coreos/flannel:v0.14.0'],
    ['1.21.14', 'etcd:3.4.45-0', 'coredns/coredns:v1.10.1', 'pause:3.4.1', 'quay.io/coreos/flannel:v0.14.0'],
    ['1.31.4', 'etcd:3.5.33-0', 'coredns/coredns:v1.11.3', 'pause:3.10', 'docker.io/flannel/flannel:v0.22.3'],
  ])('has the public images of Kubernetes %s', async (version, etcd, coredns, pause, flannel) => {
    expect((await settings(external(version))).images).toMatchObject({
      etcd: `registry.k8s.io/${etcd}`,
      coredns: `registry.k8s.io/${coredns}`,
      pause: `registry.k8s.io/${pause}`,
      flannel,
    });
  });

  it.each([
    ['1.15.12', 'registry.k8s.io', '1.3.1'],
    ['1.21.14', 'registry.k8s.io/coredns', 'v1.10.1'],
  ])('tells kubeadm %s where CoreDNS is', async (version, repository, tag) => {
    const host = { hostname: 'master1', address: '10.0.0.1', cgroupDriver: 'systemd' };
    expect(kubeadmConfig(await settings(external(version)), host)).toContain(
      `dns:\n  imageRepository: ${repository}\n  imageTag: ${tag}\n`,
    );
  });

  it('has default images that every release accepts', async () => {
    for (const [version] of CHANGES) expect(await problems(external(version)), version).toEqual([]);
  });

  it('leaves a cluster the images that it was installed with', async () => {
    const pinned = [
      'PAUSE_IMAGE=$DOCKER_REGISTRY/pause:3.2',
      'COREDNS_IMAGE=$DOCKER_REGISTRY/coredns:1.7.0',
      'ETCD_IMAGE=$DOCKER_REGISTRY/etcd:3.4.13-0',
      'FLANNEL_IMAGE=quay.io/coreos/flannel:v0.14.0',
      'TILLER_IMAGE=ghcr.io/helm/tiller:v2.17.0',
      'KEEPALIVED_IMAGE=docker.io/osixia/keepalived:2.0.20',
    ].join('\n');
    for (const version of ['1.20.2', '1.23.17', '1.29.15']) {
      const cluster = await settings({ ...external(version), text: `${text}\n${pinned}\n` });
      expect((await settings({ ...external(version), cluster })).images).toEqual(cluster.images);
    }
  });

  it('does not go back to the flannel in a manifest from before an upgrade', async () => {
    const upgraded = await settings(external('1.22.17'));
    const cluster = {
      ...upgraded,
      images: { ...upgraded.images, flannel: 'quay.io/coreos/flannel:v0.14.0' },
    };
    expect((await settings({ ...external('1.22.17'), cluster })).images).toEqual(upgraded.images);
  });

  it.each([
    ['mirror.example', ['docker.io/flannel/flannel:v0.22.3', 'docker.io/flannel/flannel-cni-plugin:v1.2.0']],
    [BUNDLE_REGISTRY, []],
  ])('with the registry %s, takes these images from elsewhere: %j', async (DOCKER_REGISTRY, others) => {
    const file = { label: 'variables.external', text };
    const loaded = await loadSettings({ ...NO_INPUTS, file, flags: { DOCKER_REGISTRY } }, lookedUpHost());
    if (!('settings' in loaded)) throw new Error(JSON.stringify(loaded));
    expect(neededImages(loaded.settings).filter(one => !one.startsWith(DOCKER_REGISTRY))).toEqual(others);
  });
});

describe('an image that the variables name', () => {
  const named = (version: string, image: string) => ({
    text: `KUBE_VERSION=${version}\nDOCKER_REGISTRY=r.example\n${image.replace(/:.*/, '').toUpperCase()}_IMAGE=r.example/${image}\n`,
  });

  it.each([
    ['1.28.0', 'etcd:3.4.9-1', 'too old: kubeadm requires etcd 3.4.13'],
    ['1.31.0', 'etcd:3.5.10-0', 'too old: kubeadm requires etcd 3.5.11'],
    ['1.31.4', 'etcd:3.4.13-0', 'too old: kubeadm requires etcd 3.5.11'],
    ['1.31.14', 'etcd:3.4.13-0', 'can lose acknowledged writes'],
    ['1.31.14', 'etcd:v3.5.21', 'too old: kubeadm requires etcd 3.5.24'],
    ['1.31.14', 'etcd:3.6.4-0', 'cannot verify or restore snapshots'],
    ['1.20.2', 'etcd:v3.6.0', 'cannot verify or restore snapshots'],
    ['1.13.12', 'coredns:1.2.0', '"loop"'],
    ['1.13.12', 'coredns:1.5.0', '"proxy"'],
    ['1.15.12', 'coredns:1.7.0', '"upstream"'],
    ['1.16.15', 'coredns:1.4.0', '"ready"'],
    ['1.19.16', 'coredns:1.6.7', '"max_concurrent"'],
  ])('is refused with Kubernetes %s: %s', async (version, image, cause) => {
    expect(await problems(named(version, image))).toMatchObject([
      { value: `r.example/${image}`, where: 'variables:3', wrong: expect.stringContaining(cause) as string },
    ]);
  });

  it.each([
    ['1.27.16', 'etcd:3.4.9-1'],
    ['1.28.0', 'etcd:3.4.13-0'],
    ['1.31.13', 'etcd:3.5.11-0'],
    ['1.31.14', 'etcd:3.5.24-0'],
    ['1.31.14', 'etcd:site'],
    ['1.13.12', 'coredns:1.4.0'],
    ['1.15.12', 'coredns:1.6.9'],
    ['1.16.15', 'coredns:1.7.0'],
    ['1.19.16', 'coredns:1.6.8'],
  ])('is accepted with Kubernetes %s: %s', async (version, image) => {
    expect(await problems(named(version, image))).toEqual([]);
  });

  it('does not stop a reset, or a run on a cluster that already has it', async () => {
    const inputs = named('1.31.4', 'etcd:3.6.4-0');
    const cluster = await settings({ ...inputs, registry: 'optional' });
    expect(await problems({ ...inputs, cluster })).toEqual([]);
  });
});
