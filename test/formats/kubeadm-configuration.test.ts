import { describe, expect, it } from 'vitest';
import {
  configurationIn,
  extraArgsIn,
  fieldIn,
  listIn,
  withEndpoint,
  withField,
  withList,
} from '../../source/formats/kubeadm-configuration';

const COMMON = '# kubernetesVersion: v0\nkubernetesVersion: "v1.2.3" # why\ncertificatesDir: /pki\n';

describe.each([
  [
    'v1alpha2',
    `${COMMON}api:\n  advertiseAddress: 10.0.0.1\n  controlPlaneEndpoint: ''\napiServerCertSANs:\n- a\napiServerExtraArgs:\n  v: 2\n`,
  ],
  [
    'v1beta2',
    `localAPIEndpoint:\n  advertiseAddress: 10.0.0.1\n---\n${COMMON}apiServer:\n  certSANs:\n    - a\n  extraArgs:\n    v: 2\n`,
  ],
  [
    'v1beta4',
    `localAPIEndpoint: {advertiseAddress: 10.0.0.1}\n---\n${COMMON}apiServer:\n  certSANs: [a]\n  extraArgs:\n  - {name: v, value: "2"}\n`,
  ],
])("kubeadm's configuration in %s", (_, text) => {
  it('is read', () => {
    expect([fieldIn(text, 'kubernetesVersion'), fieldIn(text, 'advertiseAddress')]).toEqual([
      'v1.2.3',
      '10.0.0.1',
    ]);
    expect(listIn(text, 'certSANs')).toEqual(['a']);
    expect(extraArgsIn(text, 'kube-apiserver')).toEqual([['v', '2']]);
  });

  it('is edited in place', () => {
    expect(withField(text, 'kubernetesVersion', 'v1.2.4')).toBe(text.replace('v1.2.3', 'v1.2.4'));
    expect(withField(text, 'dnsImageTag', '1.7.0')).toBe(text);
    const edited = withEndpoint(withList(text, 'certSANs', ['b', 'a']), 'vip:6443');
    expect(configurationIn(edited)).toMatchObject({
      controlPlaneEndpoint: 'vip:6443',
      apiServer: { certSANs: ['b', 'a'] },
    });
    expect(edited).toContain(COMMON);
  });
});

it('does not take a damaged file for a configuration', () => {
  expect(['', `${COMMON}a: 'open`].map(configurationIn)).toEqual([undefined, undefined]);
  expect(configurationIn(`${COMMON}api:\n`)?.kubernetesVersion).toBe('v1.2.3');
});
