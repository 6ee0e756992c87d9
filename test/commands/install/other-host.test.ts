import { describe, expect, it } from 'vitest';
import { joinRecipe } from '../../../source/commands/install/recipe';
import { masterCertificates } from '../../../source/steps/certificates/cluster-certificates';
import { kubeadmConfigFile } from '../../../source/steps/control-plane/kubeadm-config';
import { keepalived } from '../../../source/steps/vip/keepalived';
import {
  BOOTSTRAP_TOKEN,
  KEEPALIVED_CONFIGURATION,
  KEEPALIVED_PASSWORD,
  KEPT_KUBEADM_CONFIG,
  KUBEADM_CONFIG,
  TILLER_CA,
  TILLER_SERVER,
} from '../../../source/hosts/paths';
import { KEPT_TILLER } from '../../../source/kubernetes/masters/files';
import { settings } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import { installed } from '../readd/installed';
import { ReaddHost } from '../readd/readd-host';
import { MASTERS } from './etcd-host';

describe('on a cluster that other commands have changed', () => {
  it("join-command gives kubeadm the cluster's version, not that of the variables", async () => {
    const made = await installed({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\nKUBE_VERSION=1.23.5\n' });
    const host = new ReaddHost(made, MASTERS[1]).answer(/^docker info/, 'systemd\n');
    const { stages } = await joinRecipe.work(await settings({}), host, {} as never);
    const [token] = stages.flatMap(({ steps }) => steps);
    expect(JSON.stringify(token?.plan(await token.probe(host)))).toContain('kubernetesVersion: v1.23.5');
  }, 60_000);

  it('join-command refuses on a copy of a master, because workers would join the original', async () => {
    const host = new ReaddHost(await installed(), MASTERS[1]);
    host.answer('ip -4 -o addr show', '2: eth0    inet 10.0.0.77/24 scope global\n');
    await expect(joinRecipe.work(await settings({}), host, {} as never)).rejects.toThrow(
      'not have its address',
    );
  }, 60_000);

  it("only a replaced first master restores tiller's certificates and the VRRP password", async () => {
    const copies = ['ca.crt', 'ca.key', 'tiller.crt', 'tiller.key'];
    const kept = () =>
      new FakeHost({
        ...Object.fromEntries(copies.map(name => [`${KEPT_TILLER}/${name}`, name])),
        [KEEPALIVED_CONFIGURATION]: 'auth_pass Abcd1234\n',
        [BOOTSTRAP_TOKEN]: 'abcdef.0123456789abcdef',
      }).answer(/^docker info/, 'systemd\n');
    const paths = [TILLER_CA, TILLER_SERVER].flatMap(({ certPath, keyPath }) => [certPath, keyPath]);
    const after = async (host: FakeHost) => {
      await apply([kubeadmConfigFile(await settings({}), MASTERS[0])], host);
      return [...paths, KEEPALIVED_PASSWORD].map(path => host.text(path));
    };
    expect(await after(kept())).toEqual([...copies, 'Abcd1234']);
    expect(new Set(await after(kept().put(KUBEADM_CONFIG, 'x')))).toEqual(new Set([undefined]));
  });

  it('no certificates are created for other masters until the API shows which exist', async () => {
    const step = masterCertificates(
      await settings({ vip: '10.0.0.100', masters: 'master1,master2' }),
      MASTERS[0],
    );
    const planned = async (host: FakeHost) =>
      step.plan(await step.probe(host.respond(/./, { error: 'refused' })));
    expect(await planned(new FakeHost())).not.toEqual([]);
    expect(await planned(new FakeHost({ [KEPT_KUBEADM_CONFIG]: 'x' }))).toEqual([]);
  });

  it("the last of several masters keeps keepalived's stored files", async () => {
    const step = keepalived(await settings({ vip: '10.0.0.100' }), MASTERS[0]);
    const host = new ReaddHost(await installed());
    expect(step.plan(await step.probe(host))).toEqual([]);
    host.drop(KEPT_KUBEADM_CONFIG);
    expect(step.plan(await step.probe(host))).not.toEqual([]);
  }, 60_000);
});
