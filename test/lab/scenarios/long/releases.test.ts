import { describe, expect, test } from 'vitest';
import { KEPT_KUBEADM_CONFIG } from '../../../../source/hosts/paths';
import { compareVersions } from '../../../../source/versions/table';
import { RELEASES, wantedReleases } from '../../artifacts/releases';
import { until } from '../../lab';
import { alarms } from '../alarms';
import { expectServiceReachable } from '../cluster';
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
