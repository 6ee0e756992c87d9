import { describe, expect, it } from 'vitest';
import { readRecord } from '../../../source/cluster/record/record';
import { joinStages, stages } from '../../../source/commands/install';
import { byFlags, wantedArguments } from '../../../source/steps/node/kubelet';
import { withoutToken } from '../../../source/steps/stored-files/master-files';
import { JOIN_TOKEN, JOIN_WORKER } from '../../../source/hosts/paths';
import type { Settings } from '../../../source/inputs/settings';
import { flannelObjects } from '../../../source/kubernetes/addons/flannel';
import { kubeadmConfig } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { corednsObjects } from '../../../source/kubernetes/addons/own-coredns';
import { tillerObjects } from '../../../source/kubernetes/addons/tiller';
import { toYaml } from '../../../source/formats/yaml';
import { settings as settingsOf } from '../../inputs/load-settings';
import { unknownToApi } from '../../support/api-types';
import { apply, ordered } from '../../support/apply';
import { difference, type Files } from '../../support/changed-lines';
import { MASTER } from './cluster-host';
import { EarlyHost, in17, KUBE_DNS } from './early-host';
import { PATHS } from '../../fakes/kubeadm-objects';

function settingsFor(minor: string, more: { readonly vip?: string } = {}): Promise<Settings> {
  return settingsOf({ text: `KUBE_VERSION=${minor}.14\nDOCKER_REGISTRY=10.0.0.5:5000/k8s\n`, ...more });
}

const HOST = { ...MASTER, cgroupDriver: 'systemd' };

async function rendered(minor: string): Promise<Files> {
  const settings = await settingsFor(minor);
  const dropIn = byFlags(settings);
  const files = {
    'kubeadm-init.yaml': kubeadmConfig(settings, HOST),
    'kubelet.conf': dropIn.kind === 'write' && typeof dropIn.content === 'string' ? dropIn.content : '',
    'kubelet-flags.txt': `${wantedArguments(settings, HOST.cgroupDriver).join('\n')}\n`,
    'coredns.yaml': toYaml(...corednsObjects(settings)),
    'flannel.yaml': toYaml(...flannelObjects(settings, MASTER)),
    'tiller.yaml': toYaml(...tillerObjects(settings, MASTER)),
  };
  const numberless = ([name, text]: [string, string]) => [name, text.replaceAll(`${minor}.14`, 'VERSION')];
  return Object.fromEntries(Object.entries(files).map(numberless)) as Files;
}

describe('what is written for Kubernetes 1.7 to 1.9', () => {
  it('matches the approved files', async () => {
    const folder = '../../fixtures/rendered';
    for (const [name, text] of Object.entries(await rendered('1.7')))
      await expect(text).toMatchFileSnapshot(`${folder}/1.7/${name}`);
    for (const [former, minor] of [
      ['1.7', '1.8'],
      ['1.8', '1.9'],
    ] as const) {
      const changed = difference(await rendered(former), await rendered(minor));
      await expect(changed).toMatchFileSnapshot(`${folder}/${minor}.diff`);
    }
  });

  // 1.7 differs from 1.8 only in RBAC's version, whose types are incomplete in that package.
  it.each(['1.8', '1.9'])('has no field in %s that the oldest types do not know', async minor => {
    const settings = await settingsFor(minor);
    const objects = [
      corednsObjects(settings),
      flannelObjects(settings, MASTER),
      tillerObjects(settings, MASTER),
    ];
    expect(unknownToApi(minor, objects.flat())).toEqual([]);
  });

  it("has no token in the copy of kubeadm's configuration", async () => {
    const text = kubeadmConfig(await settingsFor('1.9'), HOST);
    expect([text, withoutToken(text)].map(one => one.includes('{{token}}'))).toEqual([true, false]);
  });
});

describe('an installation of 1.7', () => {
  async function installed(more: { readonly vip?: string } = {}) {
    const settings = await settingsFor('1.7', more);
    const host = new EarlyHost().answer(/^hostname/, `${MASTER.hostname}\n`);
    const run = () => apply(ordered(stages(settings, MASTER)), host);
    await run();
    return { settings, host, run, objects: host.state.objects };
  }

  it('can be planned on a host without a cluster', async () => {
    const host = new EarlyHost();
    for (const step of ordered(stages(await settingsFor('1.7', { vip: '10.0.0.100' }), MASTER)))
      expect(step.plan(await step.probe(host)), step.id).toBeInstanceOf(Array);
  });

  it('has CoreDNS instead of kube-dns, and leaves nothing to do', async () => {
    const { run, objects } = await installed();
    expect([KUBE_DNS, in17(PATHS.coredns)].map(path => objects.has(path))).toEqual([false, true]);
    expect(await run()).toEqual([]);
  });

  it('writes no static pod that its kubelet refuses', async () => {
    const { host } = await installed({ vip: '10.0.0.100' });
    for (const name of ['etcd-cluster', 'keepalived']) {
      const manifest = host.text(`/etc/kubernetes/manifests/${name}.yaml`);
      expect(manifest).toContain('kind: Pod');
      expect(manifest).not.toContain('priorityClassName');
    }
  });

  it('restores CoreDNS, and its permission', async () => {
    const { run, objects } = await installed();
    const lost = [PATHS.coredns, PATHS.corefile, PATHS.corednsRole].map(in17);
    for (const path of lost) objects.delete(path);
    await run();
    expect(lost.filter(path => !objects.has(path))).toEqual([]);
  });

  it("restores flannel's objects while its DaemonSet exists, also beside a file of calico", async () => {
    const { host, run, objects } = await installed();
    const path = '/api/v1/namespaces/kube-system/configmaps/kube-flannel-cfg';
    host.put('/etc/cni/net.d/10-calico.conflist', '{}');
    objects.delete(path);
    await run();
    expect(objects.has(path)).toBe(true);
  });

  it('restarts tiller if its Secret has changed', async () => {
    const { host, run, objects } = await installed();
    const path = '/api/v1/namespaces/kube-system/secrets/tiller-secret';
    objects.set(path, { ...objects.get(path), data: {} });
    await run();
    expect(host.calls.filter(({ what }) => what.includes(' delete pods '))).toHaveLength(1);
  });

  it('gives the VIP to joining nodes and kube-proxy, although kubeadm does not know it', async () => {
    const { host, run, objects } = await installed({ vip: '10.0.0.100' });
    for (const path of [PATHS.clusterInfo, PATHS.proxyConfig])
      expect(JSON.stringify(objects.get(path))).toContain('server: https://10.0.0.100:6443');
    expect((await readRecord(host))?.settings.vip?.endpoint).toBe('10.0.0.100');
    expect(await run()).toEqual([]);
  });

  it('creates a join token without passing it as an argument, and finds the VIP itself', async () => {
    const { host, objects } = await installed({ vip: '10.0.0.100' });
    host.respond(/secrets\?fieldSelector/, () => {
      const items = [...objects].filter(([path]) => path.includes('/bootstrap-token-')).map(([, one]) => one);
      return { status: 200, headers: {}, roundTripMs: 1, body: JSON.stringify({ items }) };
    });
    await apply(ordered(joinStages(await settingsFor('1.7'), MASTER)), host);
    const token = host.text(JOIN_TOKEN) ?? '';
    const [id = '', secret = ''] = token.split('.');
    expect(objects.get(`/api/v1/namespaces/kube-system/secrets/bootstrap-token-${id}`)).toMatchObject({
      stringData: { 'token-secret': secret, 'usage-bootstrap-signing': 'true' },
    });
    expect(host.calls.filter(({ what }) => what.includes(secret))).toEqual([]);
    expect(host.text(JOIN_WORKER)).toContain(`kubeadm join 10.0.0.100:6443 --token ${token} `);
  });
});
