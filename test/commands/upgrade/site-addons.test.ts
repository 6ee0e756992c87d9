import { beforeAll, expect, it } from 'vitest';
import { nodeDisks } from '../../../source/commands/upgrade/node-checks';
import { replacedProxy, singleDns } from '../../../source/commands/upgrade/cluster-checks';
import { dnsServiceEdits } from '../../../source/commands/upgrade/dns-service';
import { settingsAt } from '../../../source/inputs/settings-at';
import { COREDNS, KUBE_DNS, PROXY, PROXY_MAP } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { apply } from '../../support/apply';
import { answer } from '../../support/http-answer';
import { ETCD_PODS } from '../../fakes/kubeadm-objects';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { OWN_COREFILE, steps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

function edited() {
  const host = new UpgradeHost(installed);
  const dns = () => JSON.stringify(host.objects.get(COREDNS));
  const set = (text = '') => (host.objects.set(COREDNS, JSON.parse(text) as object), {});
  host.answer(/ replace .*edited-coredns/, ({ args }) => set(host.text(args.at(-1) ?? '')));
  set(dns().replace('"containers"', '"nodeSelector":{"zone":"a"},$&'));
  return { host, dns, set };
}

it("keeps CoreDNS' edits in a later run for the addons, as after a lost master", async () => {
  const { host, dns } = edited();
  const ofAddons = /^upgrade-(?:addon|dns)/;
  await apply(
    (await steps(host, '1.28.15')).filter(({ id }) => !ofAddons.test(id) && !id.startsWith('containerd')),
    host,
  );
  await apply(
    (await steps(host, '1.28.15')).filter(({ id }) => ofAddons.test(id)),
    host,
  );
  expect(dns()).toMatch(/edits-restored.*"zone"/);
});

it("restores CoreDNS' edits before the next master is upgraded, and only once", async () => {
  const { host, dns, set } = edited();
  const all = await steps(host);
  await apply(
    all.slice(
      0,
      all.findIndex(({ id }) => id === 'upgrade-master-master2'),
    ),
    host,
  );
  expect(dns()).toContain('{"zone":"a"}');
  set(dns().replace('{"zone":"a"}', '{}'));
  await apply(all, host);
  expect(dns()).not.toContain('zone');
});

it("upgrades etcd although a webhook renames its image, and a site's pod has the new one", async () => {
  const host = new UpgradeHost(installed);
  const wanted = settingsAt(installed.settings, '1.22.17').images.etcd;
  const pod = (name: string, image: string) => ({ metadata: { name }, spec: { containers: [{ image }] } });
  host.respond(ETCD_PODS, ({ url }) => {
    const image = `cache.example/${host.etcdOn(ETCD_PODS.exec(url)?.[1] ?? '')}@sha256:0`;
    return answer({ items: [pod('etcd-cluster-a', image), pod('etcd-backup-a', wanted)] });
  });
  await apply(
    (await steps(host, '1.22.17')).filter(({ id }) => id === 'upgrade-etcd-master2'),
    host,
  );
  expect(host.etcdOn('master2')).toBe(wanted);
});

it.each([
  ['1.21.14', 3, 200, 'ok'],
  ['1.21.14', 0, 200, 'fatal'],
  ['1.21.14', undefined, 200, 'fatal'],
  ['1.21.14', undefined, 404, 'ok'],
  ['1.18.20', undefined, 404, 'data-loss'],
  ['1.20.2', 0, 200, 'ok'],
])(
  'to %s, with kube-proxy on %s nodes and the status %i for its ConfigMap: %s',
  async (version, nodes, map, level) => {
    const daemon = { metadata: {}, status: { desiredNumberScheduled: nodes } };
    const host = new UpgradeHost(installed)
      .respond(new RegExp(PROXY), answer(daemon, nodes === undefined ? 404 : 200))
      .respond(new RegExp(PROXY_MAP), answer({}, map));
    const found = await replacedProxy(settingsAt(installed.settings, version)).run(host);
    expect(found.map(one => one.code ?? one.level)).toEqual([level]);
  },
);

it.each([
  [['coredns'], 'ok'],
  [['coredns', 'second'], 'fatal'],
])("with the Deployments %j under kubeadm's label: %s", async (names, level) => {
  const host = new UpgradeHost(installed).respond(
    /deployments\?/,
    answer({ items: names.map(name => ({ metadata: { name } })) }),
  );
  host.corefile = OWN_COREFILE;
  expect(await singleDns(settingsAt(installed.settings, '1.21.14')).run(host)).toMatchObject([{ level }]);
});

it.each([
  ['True', 'warning'],
  ['False', 'ok'],
])('with DiskPressure %s on a node: %s', async (status, level) => {
  const node = { metadata: { name: 'a' }, status: { conditions: [{ type: 'DiskPressure', status }] } };
  const host = new UpgradeHost(installed).respond(/\/nodes$/, answer({ items: [node] }));
  expect(await nodeDisks.run(host)).toMatchObject([{ level }]);
});

it("keeps a label of CoreDNS' Deployment", async () => {
  const { host, dns, set } = edited();
  set(
    dns().replace('"nodeSelector":{"zone":"a"},', '').replace('"name":"coredns"', '$&,"labels":{"team":"a"}'),
  );
  await apply(await steps(host), host);
  expect(dns()).toContain('"labels":{"team":"a"}');
});

it.each([
  ['1.20.15', {}, {}, 'ok'],
  ['1.20.15', { 'service.kubernetes.io/topology-mode': 'Auto' }, {}, 'data-loss'],
  ['1.20.15', {}, { type: 'LoadBalancer' }, 'data-loss'],
  ['1.20.2', {}, { type: 'LoadBalancer' }, 'ok'],
])('to %s, the Service kube-dns with %j and %j: %s', async (version, annotations, spec, result) => {
  const host = new UpgradeHost(installed);
  host.corefile = OWN_COREFILE;
  host.objects.set(KUBE_DNS, {
    metadata: {
      labels: { 'k8s-app': 'kube-dns' },
      annotations: { 'prometheus.io/port': '9153', ...annotations },
    },
    spec: { type: 'ClusterIP', selector: { 'k8s-app': 'kube-dns' }, ports: [{ name: 'dns' }], ...spec },
  });
  const found = await dnsServiceEdits(settingsAt(installed.settings, version)).run(host);
  expect(found.map(one => one.code ?? one.level)).toEqual([result]);
});
