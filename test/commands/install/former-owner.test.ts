import { describe, expect, it } from 'vitest';
import { stages } from '../../../source/commands/install';
import { handVipOver } from '../../../source/steps/vip/hand-vip-over';
import { rewritesKubeconfigs } from '../../../source/steps/certificates/kubeadm-files';
import type { Change } from '../../../source/engine/change';
import { kubeconfigServer, withServer } from '../../../source/formats/kubeconfig';
import { LOCAL_KUBECONFIGS } from '../../../source/kubernetes/masters/files';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply, ordered } from '../../support/apply';
import { ClusterHost, MASTER } from './cluster-host';
import { MASTERS } from './etcd-host';

const [VIP, OWN] = ['https://10.0.0.100:6443', 'https://10.0.0.1:6443'];
const APISERVER = '/etc/kubernetes/manifests/kube-apiserver.yaml';

const withVip = (KUBE_VERSION: string) => settingsOf({ vip: '10.0.0.100', answers: { KUBE_VERSION } });

const commands = (changes: readonly Change[]): string =>
  changes.flatMap(one => (one.kind === 'run' ? one.command.args.join(' ') : [])).join('\n');

/** A host with the kubeconfigs of a kubeadm that writes the VIP to all of them. */
async function withKubeconfigs(version: string) {
  const all = ordered(stages(await withVip(version), MASTER));
  const steps = (...ids: readonly string[]) => all.filter(({ id }) => ids.includes(id));
  const host = new ClusterHost();
  await apply(steps('bootstrap-token', 'kubeadm-config', 'cluster-certificates'), host);
  for (const path of LOCAL_KUBECONFIGS) host.put(path, withServer(host.text(path) ?? '', VIP), 0o600);
  const planned = async (id: string) =>
    commands((await Promise.all(steps(id).map(async one => one.plan(await one.probe(host))))).flat());
  return { host, steps, planned };
}

describe('the programs on a master from which the VIP moves away', () => {
  it.each([
    ['1.12.10', false, OWN],
    ['1.19.0', false, OWN],
    ['1.19.0', true, VIP],
  ])('the controllers of %s (in use: %s) ask %s', async (version, used, server) => {
    const { host, steps } = await withKubeconfigs(version);
    if (used) host.put(APISERVER, 'kind: Pod\n');
    await apply(steps('cluster-certificates'), host);
    expect(LOCAL_KUBECONFIGS.map(path => kubeconfigServer(host.text(path) ?? ''))).toEqual([server, server]);
  });

  it('kubeadm never reads their kubeconfigs again, whose server it would refuse', async () => {
    const { host, planned } = await withKubeconfigs('1.15.12');
    host.put(APISERVER, 'kind: Pod\n').drop('/etc/kubernetes/admin.conf');
    expect((await planned('cluster-certificates')).match(/kubeconfig \S+/g)).toEqual(['kubeconfig admin']);
    expect(await planned('kubeadm-init')).toMatch(/Port-6443\S* --skip-phases=kubeconfig/);
    // Its kubeadm cannot skip that phase.
    expect(rewritesKubeconfigs(await withVip('1.11.10'))).toBe(false);
  });

  it.each([
    ['1.18.17', true],
    ['1.18.18', false],
    ['1.19.4', true],
    ['1.19.5', false],
  ])('kube-proxy %s is restarted there: %s', async (version, restarted) => {
    const changes = handVipOver(
      { settings: await withVip(version), here: MASTER, masters: MASTERS },
      MASTERS[1],
    );
    expect(/create[^]*delete pods .*=kube-proxy .*nodeName=master2 /.test(commands(changes))).toBe(restarted);
  });
});
