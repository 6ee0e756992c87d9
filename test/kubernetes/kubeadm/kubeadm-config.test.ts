import { describe, expect, it } from 'vitest';
import { withMasters, withVip } from '../../../source/cluster/record/membership-change';
import { kubeadmPhases, phaseCommand } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { fromYaml } from '../../../source/formats/yaml';
import { configurationOf } from '../../diagnosis/recorded';
import { settings as settingsOf } from '../../inputs/load-settings';

const MASTER = { hostname: 'master1', address: '10.0.0.1' };
const SECOND = { hostname: 'master2', address: '10.0.0.2' };

/** 1.11 has everything in one document, with other field names. */
describe.each(['1.11.10', '1.20.2'])("kubeadm's configuration for %s", version => {
  const text = `KUBE_VERSION=${version}\nDOCKER_REGISTRY=10.0.0.5:5000\n`;

  it('is the same whether a VIP is added later or set from the start', async () => {
    const settings = await settingsOf({ text, vip: '10.0.0.100' });
    const changed = withVip(await configurationOf({ text }), settings, MASTER);
    expect(fromYaml(changed)).toEqual(fromYaml(await configurationOf({ text, vip: '10.0.0.100' })));
  });

  it('is the same whether a master is added later or listed from the start', async () => {
    const two = { text, vip: '10.0.0.100', masters: 'master1,master2' };
    const settings = await settingsOf(two);
    const membershipChange = { settings, before: [MASTER], after: [MASTER, SECOND] };
    const changed = withMasters(await configurationOf({ text, vip: '10.0.0.100' }), membershipChange);
    expect(fromYaml(changed)).toEqual(fromYaml(await configurationOf(two)));
  });
});

// cmd/kubeadm/app/cmd/phases of 1.11, cmd/kubeadm/app/cmd/phases/init of later versions.
it('uses the phase commands of each kubeadm version', async () => {
  const commands = async (version: string): Promise<readonly string[]> => {
    const text = `KUBE_VERSION=${version}\nDOCKER_REGISTRY=10.0.0.5:5000\n`;
    const { facts } = await settingsOf({ text });
    return Object.values(kubeadmPhases(facts)).map(({ words }) => phaseCommand(facts, ...words).join(' '));
  };
  expect(await commands('1.12.10')).toEqual([
    'kubeadm init phase upload-config kubeadm',
    'kubeadm init phase upload-config kubelet',
    'kubeadm init phase addon coredns',
    'kubeadm init phase addon kube-proxy',
  ]);
  expect(await commands('1.10.13')).toEqual([
    'kubeadm alpha phase upload-config',
    'kubeadm alpha phase kubelet config upload',
    'kubeadm alpha phase addon coredns',
    'kubeadm alpha phase addon kube-proxy',
  ]);
});
