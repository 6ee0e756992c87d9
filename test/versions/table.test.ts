import { describe, expect, it } from 'vitest';
import { isNewerTag, releaseOf } from '../../source/inputs/images';
import { corednsFault } from '../../source/kubernetes/addons/coredns-version';
import { faultIn } from '../../source/kubernetes/etcd/version';
import { LAST_RELEASES } from '../../source/versions/on-offer';
import { compareVersions, DEFAULT_KUBE_VERSION, factsFor, MINORS } from '../../source/versions/table';

describe('the facts of a version', () => {
  it('exist for every minor version from the oldest to the newest, and not for a later one', () => {
    const numbers = MINORS.map(minor => Number(minor.slice(2)));
    expect(numbers).toEqual(numbers.map((_, index) => 7 + index));
    expect(MINORS.map(minor => factsFor(`${minor}.14`)?.minor)).toEqual(MINORS);
    expect(factsFor(`1.${7 + numbers.length}.0`)).toBeUndefined();
  });

  const everyMinor = [...MINORS.map(minor => `${minor}.0`), ...LAST_RELEASES];

  it.each(everyMinor)('of %s include an etcd without a known bug, which its kubeadm accepts', version => {
    const { tags, oldestEtcd } = factsFor(version);
    expect(faultIn(`etcd:${tags.etcd}`)).toBeUndefined();
    expect(compareVersions(releaseOf(`etcd:${tags.etcd}`), oldestEtcd)).toBeGreaterThanOrEqual(0);
  });

  it('include a CoreDNS that follows a failover, unless it would refuse the Corefile', () => {
    const faulty = everyMinor.filter(one => corednsFault(`coredns:${factsFor(one).tags.coredns}`));
    expect(faulty).toEqual(everyMinor.filter(one => compareVersions(one, '1.16.0') < 0));
  });

  it('include a CoreDNS without root only where docker is gone', () => {
    const docker = everyMinor.map(one => factsFor(one)).filter(({ dockershim }) => dockershim);
    expect(docker.filter(({ tags }) => isNewerTag(tags.coredns, 'v1.10.1'))).toEqual([]);
  });

  // cmd/kubeadm/app/phases/markcontrolplane and cmd/kubeadm/app/constants of each version.
  it.each([
    ['1.19.16', ['master'], ['master']],
    ['1.20.0', ['master', 'control-plane'], ['master']],
    ['1.23.17', ['master', 'control-plane', 'exclude-from-external-load-balancers'], ['master']],
    ['1.24.0', ['control-plane', 'exclude-from-external-load-balancers'], ['control-plane', 'master']],
    ['1.25.0', ['control-plane', 'exclude-from-external-load-balancers'], ['control-plane']],
  ])('include the labels and taints that kubeadm %s gives a master', (version, labels, taints) => {
    const last = (names: readonly string[] = []) => names.map(name => name.split('/')[1]);
    expect(last(factsFor(version)?.masterLabels)).toEqual(labels);
    expect(last(factsFor(version)?.masterTaints)).toEqual(taints);
  });

  it('include the kubelet ConfigMap, which lost its version in 1.24 (UnversionedKubeletConfigMap)', () => {
    expect(['1.16.1', '1.23.17', '1.24.0', '1.31.9'].map(one => factsFor(one)?.kubeletConfig)).toEqual([
      'kubelet-config-1.16',
      'kubelet-config-1.23',
      'kubelet-config',
      'kubelet-config',
    ]);
  });

  // pkg/cmd/drain/drain.go of kubernetes/kubectl: 1.20 to 1.30 have both.
  it('include the kubectl drain flag that each version supports', () => {
    expect(['1.19.16', '1.31.0'].map(version => factsFor(version)?.drainFlag)).toEqual([
      '--delete-local-data',
      '--delete-emptydir-data',
    ]);
  });

  // MinimumControlPlaneVersion and the packages' dependencies, in kubernetes/kubernetes and kubernetes/release.
  it('take a later kubeadm for 1.10 and 1.12, with CNI plugins that both packages accept', () => {
    expect(
      ['1.10.13', '1.11.10', '1.12.6', '1.12.8', '1.13.12'].map(version => {
        const { kubeadmPackage, oldKubeadm, cniPackage } = factsFor(version) ?? {};
        return [kubeadmPackage, oldKubeadm, cniPackage];
      }),
    ).toEqual([
      ['1.11.8', true, '0.6.0'],
      [undefined, true, '0.7.5'],
      ['1.13.4', false, '0.6.0'],
      ['1.13.4', false, '0.7.5'],
      [undefined, false, '0.*'],
    ]);
  });

  // The changelogs of 1.17.9 and 1.18.6 name kubernetes#92035.
  it('mark the patch releases that delay connections over VXLAN', () => {
    const delayed = ['1.16.9', '1.16.12', '1.16.13', '1.17.8', '1.17.9', '1.18.0', '1.18.6', '1.19.0'];
    expect(delayed.filter(version => factsFor(version)?.vxlanChecksums)).toEqual([
      '1.16.12',
      '1.17.8',
      '1.18.0',
    ]);
  });

  it.each(['1.6.13', '2.20.2', 'v1.20.2', '1.20', '1.20.02', '1.20.2-rc.0', '', '1.20.2 ', '1.1e1.0'])(
    'do not exist for the version %j',
    version => {
      expect(factsFor(version)).toBeUndefined();
    },
  );

  it('exist for the default version', () => {
    expect(factsFor(DEFAULT_KUBE_VERSION)).toBeDefined();
  });
});

it('orders versions by number', () => {
  expect(['1.20.10', '1.9.0', '1.20.2'].sort(compareVersions)).toEqual(['1.9.0', '1.20.2', '1.20.10']);
});
