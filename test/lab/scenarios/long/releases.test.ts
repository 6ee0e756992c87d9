import { describe, expect, onTestFinished, test } from 'vitest';
import { KEPT_KUBEADM_CONFIG } from '../../../../source/hosts/paths';
import { compareVersions } from '../../../../source/versions/table';
import { RELEASES, wantedReleases } from '../../artifacts/releases';
import { until } from '../../lab';
import { administratorAccess } from '../../watch/api';
import { PodProber } from '../../watch/pod-prober';
import { alarms } from '../alarms';
import { expectServiceReachable } from '../cluster';
import { dnsHosts } from '../dns-hosts';
import { expectInstalled, expectNothingLost, inUse, versionsOf } from '../in-use';
import { expectKnownImages } from '../known-images';
import { first, joining, joinInPlace, prepareNew } from '../masters';
import { becomesWhole } from '../masters-state';
import { authorize, know, siteKey } from '../ssh-keys';
import { complaint, install, kubectl } from '../support';

const releases = wantedReleases();
const [installed = '', ...later] = releases;

describe.skipIf(releases.length === 0)(`three masters and a worker of the releases in ${RELEASES}`, () => {
  const cluster = inUse('worker1');

  async function expectWorking(version: string): Promise<void> {
    const { lab, nodes, options } = cluster();
    const master = first(nodes);
    await becomesWhole(master, nodes.masters, nodes.workers);
    expect([...new Set(await versionsOf(master))]).toEqual([`v${version}`]);
    for (const worker of nodes.workers) await expectServiceReachable(master, worker, lab.registry.plain);
    await kubectl(master, 'delete pod probe-server probe-client --grace-period=1');
    await expectInstalled(lab, master, options, version);
    const listed = await install(master, `images list --output json ${options}`);
    expect(JSON.parse(listed.stdout)).toMatchObject({ onlyOfKubeadm: [] });
    if (compareVersions(version, '1.26.0') >= 0)
      await master.succeed(`kubeadm config validate --config ${KEPT_KUBEADM_CONFIG}`);
    await until('doctor to find no problem', 120_000, async () => {
      expect(await alarms(master)).toEqual([]);
    });
  }

  test(`work with ${installed}`, () => expectWorking(installed));

  test.each(later)('are upgraded to %s', async version => {
    const { nodes, options } = cluster();
    const since = Date.now();
    for (const host of joining(nodes)) {
      await authorize(first(nodes), host);
      await know(first(nodes), host);
    }
    const flags = `--ssh --ssh-key ${siteKey} --yes --output json`;
    expect(complaint(await install(first(nodes), `upgrade ${version} ${flags}`))).toBe('');
    await expectNothingLost(cluster(), `the upgrade to ${version}`, since);
    await expectWorking(version);
    // Before 1.19.1, kubeadm writes the VIP there.
    for (const master of nodes.masters)
      expect(await master.succeed('grep -h server: /etc/kubernetes/scheduler.conf')).toContain(
        `//${master.address}:`,
      );
    const had = releases.slice(0, releases.indexOf(version) + 1);
    await expectKnownImages(
      [first(nodes), ...joining(nodes)],
      ...had.map(one => `${options} --kube-version ${one}`),
    );
  });

  test('renew all certificates', async () => {
    const since = Date.now();
    expect(complaint(await install(first(cluster().nodes), 'certs renew --all --yes --output json'))).toBe(
      '',
    );
    await expectNothingLost(cluster(), 'the renewal', since);
  });

  test('stop sending queries to the CoreDNS of a master that loses its power', async () => {
    const { lab, nodes } = cluster();
    const hosts = await dnsHosts(first(nodes));
    const lost = nodes.masters.find(({ name }) => hosts.includes(name));
    if (lost === undefined) throw new Error(`no master runs CoreDNS, only: ${hosts.join(', ')}`);
    const worker = lab.host('worker1');
    const inPod = await PodProber.start({
      access: await administratorAccess(lost, lab.vip),
      ...{ image: `${lab.registry.plain}/lab-probe:1`, master: lost.name, worker, withinMs: 120_000 },
    });
    onTestFinished(() => inPod.stop());
    const pod = `get pods -n kube-system -l k8s-app=kube-dns --field-selector spec.nodeName=${lost.name}`;
    const target = `--to-destination ${await kubectl(first(nodes), `${pod} -o jsonpath={.items[0].status.podIP}`)}:53`;
    expect(await worker.succeed('iptables-save')).toContain(target);
    const since = Date.now();
    await lost.powerCut();
    await until("the worker's kube-proxy to remove that pod", 120_000, async () => {
      expect(await worker.succeed('iptables-save')).not.toContain(target);
    });
    const removed = Date.now() - since;
    await inPod.answersAfter(Date.now(), 120_000);
    await lost.boot();
    await becomesWhole(first(nodes), nodes.masters, nodes.workers);
    const { name, service } = inPod.without(since);
    console.log(`CoreDNS removed after ${removed} ms; names away for ${name} s, a service for ${service} s`);
    await expectNothingLost(cluster(), `the power cut of ${lost.name}`, since);
  });

  test('replace their first master', async () => {
    const { lab, nodes } = cluster();
    const [lost, survivor] = [first(nodes), lab.host('master2')];
    const since = Date.now();
    await lost.wipe();
    await prepareNew(lab, lost, { variables: { KUBE_VERSION: releases.at(-1) ?? '' } });
    await joinInPlace(lost, survivor);
    expect(complaint(await install(survivor, `readd-member ${lost.name} --yes --output json`))).toBe('');
    await becomesWhole(survivor, nodes.masters, nodes.workers);
    await expectNothingLost(cluster(), 'the replacement', since);
  });
});
