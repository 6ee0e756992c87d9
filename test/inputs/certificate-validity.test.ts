import { describe, expect, it } from 'vitest';
import { kubeadmConfig } from '../../source/kubernetes/kubeadm/kubeadm-config';
import { signingMinutesIn } from '../../source/kubernetes/kubeadm/timings';
import { problems, settings } from './load-settings';

const REGISTRY = 'DOCKER_REGISTRY=10.0.0.5:5000\n';
const YEAR = 365 * 1440;

const settingsWith = (text: string) => settings({ text: `${REGISTRY}${text}\n` });

describe('CERTIFICATE_VALIDITY', () => {
  it.each([
    ['', YEAR],
    ['CERTIFICATE_VALIDITY=365', YEAR],
    ['CERTIFICATE_VALIDITY=1', 1440],
    ['CERTIFICATE_VALIDITY=3650', 10 * YEAR],
    ['CERTIFICATE_VALIDITY=20m', 20],
    ['CERTIFICATE_VALIDITY=10m', 10],
  ])('%s is %i minutes', async (line, minutes) => {
    expect((await settingsWith(line)).certificateMinutes).toBe(minutes);
  });

  it.each(['0', '9m', '0m', '3651', '5256001m', '11y', '1.5', '-1', '6M', '1 month', 'm'])(
    'cannot be %s',
    async value => {
      const found = await problems({ text: `${REGISTRY}CERTIFICATE_VALIDITY='${value}'\n` });
      expect(found).toMatchObject([{ field: 'CERTIFICATE_VALIDITY', value, where: 'variables:2' }]);
      expect(found[0]?.right).toContain('such as 20m');
    },
  );

  it.each([
    ['1.18.20', 'experimental-cluster-signing-duration'],
    ['1.19.0', ' cluster-signing-duration'],
  ])('sets the signing duration of kube-controller-manager %s with %s', async (version, flag) => {
    const host = { hostname: 'master1', address: '10.0.0.1', cgroupDriver: 'systemd' };
    const short = await settingsWith(`KUBE_VERSION=${version}\nCERTIFICATE_VALIDITY=20m`);
    expect(kubeadmConfig(short, host)).toContain(`${flag}: 20m0s\n`);
    const year = await settingsWith(`KUBE_VERSION=${version}\nCERTIFICATE_VALIDITY=365`);
    expect(kubeadmConfig(year, host)).not.toContain('signing-duration');
  });

  it.each([
    [{ 'cluster-signing-duration': '20m0s' }, 20],
    [{ 'experimental-cluster-signing-duration': '14400m0s', 'leader-elect': 'x' }, 14400],
    [{ 'cluster-signing-duration': 7 }, YEAR],
    [undefined, YEAR],
  ])('is read back from %j', (args, minutes) => {
    expect(signingMinutesIn(args)).toBe(minutes);
  });
});
