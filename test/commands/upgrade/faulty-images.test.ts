import { beforeAll, describe, expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { upgradeStages } from '../../../source/commands/upgrade/stages';
import { upgradedSettings } from '../../../source/commands/upgrade/settings';
import { ETCD_CLUSTER_MANIFEST, KEPT_KUBEADM_CONFIG } from '../../../source/hosts/paths';
import { tagOf } from '../../../source/inputs/images';
import type { Arguments } from '../../../source/installer';
import { imageOf, type Deployment } from '../../../source/kubernetes/addons/coredns';
import { COREDNS, KUBEADM_CONFIG_MAP } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { upgradedTo } from '../../../source/steps/upgrade/images';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply, momentsOf } from '../../support/apply';
import { answer } from '../../support/http-answer';
import { certified } from '../certs/certified';
import { MASTERS } from '../install/etcd-host';
import type { Installed } from '../readd/installed';
import { EARLIER_DEFAULTS, ofUpgrade, OWN_COREFILE, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1, text: EARLIER_DEFAULTS });
}, 600_000);

/** What the command plans, with this version or without one. */
async function planned(host: UpgradeHost, version?: string) {
  host.answer(/^(?:yum (?!.* install )|containerd|crictl|systemctl cat)/, { code: 1 });
  const loaded = await upgradedSettings(host, { version, external: false });
  if ('problems' in loaded) throw new Error(JSON.stringify(loaded.problems));
  const { stages, notes = [] } = await upgradeRecipe.work(loaded.settings, host, {} as Arguments);
  return { steps: ofUpgrade(stages), notes: notes.join(' ') };
}

const upgrade = async (host: UpgradeHost, version?: string) =>
  apply((await planned(host, version)).steps, host);
const dnsOf = (host: UpgradeHost) => tagOf(imageOf(host.objects.get(COREDNS) as Deployment) ?? '');

/** The images run, and are recorded for later runs and new masters. */
function expectImages(host: UpgradeHost, etcd = '3.4.45-0', dns = 'v1.10.1'): void {
  expect(dnsOf(host)).toBe(dns);
  expect(JSON.stringify(host.objects.get(KUBEADM_CONFIG_MAP))).toContain(`imageTag: ${dns}`);
  for (const { hostname } of MASTERS) {
    expect(tagOf(host.etcdOn(hostname)), hostname).toBe(etcd);
    expect(host.secrets.get(hostname)?.get('etcd-cluster.yaml'), hostname).toContain(`/etcd:${etcd}`);
    expect(host.disk(hostname, KEPT_KUBEADM_CONFIG), hostname).toContain(`imageTag: ${dns}`);
  }
}

describe('a cluster with the images of 0.2.0', () => {
  it.each([undefined, '1.20.2'])(
    'gets the fixed ones from upgrade %s, and keeps its Kubernetes',
    async version => {
      const host = new UpgradeHost(installed);
      const done = await upgrade(host, version);
      expect(done.filter(id => /save|dns|etcd|kube/.test(id))).toEqual([
        ...['upgrade-save', 'cluster-dns', 'upgrade-dns-image'],
        ...['upgrade-etcd-master2', 'upgrade-etcd-master3', 'upgrade-etcd-master1'],
      ]);
      expect(
        host.executed.filter(one => /kubeadm|restart kubelet|cordon/.test(one.replace('kubeadm-config', ''))),
      ).toEqual([]);
      expectImages(host);
      expect(await upgrade(host, version)).toEqual([]);
    },
  );

  it('gets them if the run is killed and repeated', async () => {
    const whole = new UpgradeHost(installed);
    const moments = await momentsOf(
      () => whole.copy(),
      async before => apply((await planned(whole)).steps, whole, before),
    );
    expect(moments.length).toBeGreaterThan(25);
    for (const { host, at } of moments.filter((_, index) => index % 3 === 0)) {
      await upgrade(host).catch((error: unknown) => expect.fail(`after ${at}: ${String(error)}`));
      expectImages(host);
    }
  }, 600_000);

  it('gets the rest from a master whose own etcd is fixed already', async () => {
    const host = new UpgradeHost(installed);
    host.put(ETCD_CLUSTER_MANIFEST, host.text(ETCD_CLUSTER_MANIFEST)?.replace('3.4.13-0', '3.4.45-0') ?? '');
    await upgrade(host);
    expectImages(host);
  });

  it('is upgraded further by kubeadm, which does not know that CoreDNS', async () => {
    const host = new UpgradeHost(installed);
    await upgrade(host);
    await upgrade(host, '1.21.14');
    expect(host.executed.filter(one => / k8s-app- |upgrade apply/.test(one))).toEqual([
      expect.stringContaining(' label deployment/coredns k8s-app- '),
      expect.stringContaining('kubeadm upgrade apply v1.21.14'),
    ]);
    expectImages(host);
  });

  it('keeps and records a CoreDNS that an operator has set in the Deployment', async () => {
    const host = new UpgradeHost(installed);
    host.dns = 'v1.9.3';
    await upgrade(host, '1.20.15');
    expectImages(host, '3.4.45-0', 'v1.9.3');
  });

  it('loses the options of its Corefile that the new CoreDNS refuses', async () => {
    const host = new UpgradeHost(installed);
    host.corefile = OWN_COREFILE.replace('       ttl 30', '       upstream\n$&');
    await upgrade(host);
    expect(host.corefile).toBe(OWN_COREFILE);
  });

  it('does not record a CoreDNS whose pods do not start', async () => {
    const host = new UpgradeHost(installed);
    const status = { replicas: 3, updatedReplicas: 2, readyReplicas: 1 };
    host.respond(/deployments\?fieldSelector/, answer({ items: [{ status }] }));
    await expect(upgrade(host)).rejects.toThrow('CoreDNS runs v1.10.1');
    expect((await recordOf(host)).settings.images.coredns).toMatch(/:1\.7\.0$/);
  });

  it("gives a member that is a minor version behind this master's etcd first", async () => {
    const host = new UpgradeHost(installed);
    const spec = { nodeName: 'master2', containers: [{ image: 'r/etcd:3.3.10' }] };
    host.respond(
      /component%3Detcd$/,
      answer({ items: [{ metadata: { name: 'etcd-cluster-master2' }, spec }] }),
    );
    await upgrade(host, '1.21.14');
    expect((await planned(host, '1.22.17')).steps.map(({ title }) => title).join()).not.toContain('etcd:3.5');
  });
});

it.each([
  ['1.20.15', '3.4.13-0', '3.4.45-0'],
  ['1.15.12', '3.3.10', '3.4.45-0'],
  ['1.31.14', '3.5.24-0', '3.5.33-0'],
  // No minor version is skipped.
  ['1.23.17', '3.3.15-0', '3.4.45-0'],
  // Nor does it go back to an earlier one.
  ['1.20.15', '3.5.9-0', '3.5.33-0'],
  // These have no known fault.
  ['1.20.15', '3.4.43-0', '3.4.43-0'],
  ['1.20.15', 'site', 'site'],
])('without a new Kubernetes %s, etcd %s becomes %s', async (version, before, after) => {
  const settings = await settingsOf({ text: `KUBE_VERSION=${version}\nDOCKER_REGISTRY=10.0.0.5:5000\n` });
  const images = { ...settings.images, etcd: `r/etcd:${before}` };
  expect(upgradedTo({ ...settings, images }, version).images.etcd).toBe(`r/etcd:${after}`);
});

it('the public CoreDNS moves to its new path', async () => {
  const text = 'DOCKER_REGISTRY=registry.k8s.io\nCOREDNS_IMAGE=registry.k8s.io/coredns:1.7.0\n';
  expect(upgradedTo(await settingsOf({ text }), '1.20.2').images.coredns).toBe(
    'registry.k8s.io/coredns/coredns:v1.10.1',
  );
});

it('a single master whose kubeadm cannot upgrade gets the fixed etcd without kubeadm', async () => {
  const before = await settingsOf({
    text: 'KUBE_VERSION=1.12.10\nDOCKER_REGISTRY=r.example\nETCD_IMAGE=r.example/etcd:3.3.10\n',
  });
  const [here] = MASTERS;
  const stages = upgradeStages(
    { here, masters: [here], before, settings: upgradedTo(before, '1.12.10') },
    [],
  );
  const ids = stages.flatMap(({ steps }) => steps.map(({ id }) => id));
  expect(ids.filter(id => /^upgrade-(?:save|etcd-|apply|kube)/.test(id))).toEqual([
    'upgrade-save',
    'upgrade-etcd-master1',
  ]);
});
