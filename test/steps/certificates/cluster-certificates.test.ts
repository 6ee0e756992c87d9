import { expect, it } from 'vitest';
import { CLUSTER_CA, FRONT_PROXY_CA } from '../../../source/hosts/paths';
import { clusterCertificates } from '../../../source/steps/certificates/cluster-certificates';
import { MASTERS } from '../../fakes/etcd';
import { FakeHost } from '../../support/fake-host';
import { planOf, settingsWith } from '../node/el7';

it('the CAs exist before kubeadm runs, whose own would lack a key identifier up to 1.18', async () => {
  const changes = await planOf(clusterCertificates(await settingsWith(), MASTERS[0]), new FakeHost());
  expect(changes.slice(0, 3)).toMatchObject([
    { certificate: { ...CLUSTER_CA, commonName: 'kubernetes', usage: 'ca' } },
    { certificate: { ...FRONT_PROXY_CA, commonName: 'front-proxy-ca', usage: 'ca' } },
    { kind: 'run' },
  ]);
});
