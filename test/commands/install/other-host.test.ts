import { describe, expect, it } from 'vitest';
import { joinRecipe } from '../../../source/commands/install/recipe';
import { keptTillerCa } from '../../../source/commands/install/steps/tiller';
import { keepalived } from '../../../source/commands/install/steps/vip';
import { KEPT_KUBEADM_CONFIG, KUBEADM_CONFIG, TILLER_CA } from '../../../source/hosts/paths';
import { KEPT_TILLER } from '../../../source/kubernetes/master-files';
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

  it("a new first master uses tiller's kept CA; the original one does not, so that it can be replaced there", async () => {
    const kept = () => new FakeHost({ [`${KEPT_TILLER}/ca.crt`]: 'crt', [`${KEPT_TILLER}/ca.key`]: 'key' });
    const host = kept();
    await apply([keptTillerCa], host);
    expect([host.text(TILLER_CA.certPath), host.text(TILLER_CA.keyPath)]).toEqual(['crt', 'key']);
    expect(await apply([keptTillerCa], kept().put(KUBEADM_CONFIG, 'x'))).toEqual([]);
  });

  it("the last of several masters keeps keepalived's stored files", async () => {
    const step = keepalived(await settings({ vip: '10.0.0.100' }), MASTERS[0]);
    const host = new ReaddHost(await installed());
    expect(step.plan(await step.probe(host))).toEqual([]);
    host.drop(KEPT_KUBEADM_CONFIG);
    expect(step.plan(await step.probe(host))).not.toEqual([]);
  }, 60_000);
});
