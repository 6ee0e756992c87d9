import { mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { BUNDLE_REGISTRY } from '../../../../source/hosts/paths';
import { upgradeVersions } from '../../artifacts/releases';
import { placeInstaller } from '../../installer';
import { Lab, until } from '../../lab';
import type { LabHost } from '../../lab';
import { administratorAccess } from '../../watch/api';
import { Writer } from '../../watch/writer';
import { createBundles, cutOff, give } from '../closed-site';
import { expectKubeletsLeft } from '../in-use';
import { expectPulled, knownImages } from '../known-images';
import { first, freshNodes, installAndJoin, joining, joinInPlace, namesOf, three } from '../masters';
import type { Nodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { authorize, know, siteKey } from '../ssh-keys';
import { changesOf, complaint, install, kubectl } from '../support';
import type { Site } from '../support';

async function succeeds(host: LabHost, words: string): Promise<void> {
  expect(complaint(await install(host, words))).toBe('');
}

describe.each(['docker', 'containerd'])('a closed site with %s', runtime => {
  let lab: Lab;
  let nodes: Nodes;
  let writer: Writer | undefined;
  const folder = join(tmpdir(), `kube-el7-install-bundles-${String(process.pid)}`);
  const bundle = join(folder, 'site.tar');
  const next = join(folder, 'next.tar');

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    mkdirSync(folder, { recursive: true });
    const site = (version: string): Site => ({
      variables: { KUBE_VERSION: version, CONTAINER_RUNTIME: runtime },
    });
    await createBundles(lab, { [bundle]: site(lab.kubernetesVersion), [next]: site(upgradeVersions().to) });
    nodes = await freshNodes(lab, { masters: three, workers: ['worker1'] }, { prepared: false });
    for (const host of [first(nodes), ...joining(nodes)]) {
      await cutOff(lab, host);
      await give(host, bundle);
    }
  });

  afterAll(async () => {
    await writer?.stop();
    for (const name of three) await lab.original(name);
    rmSync(folder, { recursive: true, force: true });
  });

  test('serves a bundle that is unpacked right after another one was undone', async () => {
    const host = first(nodes);
    const ask = `curl --fail --silent --max-time 60 http://${BUNDLE_REGISTRY}/v2/`;
    for (let round = 0; round < 2; round += 1) {
      await succeeds(host, 'bundle unpack ../site.tar');
      await host.succeed(ask);
      await succeeds(host, 'undo --yes --output json');
      await host.succeed(`! ${ask}`);
    }
  });

  test('gets three masters and a worker from one file', async () => {
    await succeeds(first(nodes), 'bundle verify ../site.tar');
    await Promise.all(
      joining(nodes).map(host => succeeds(host, 'prepare --bundle ../site.tar --yes --output json')),
    );
    const options = `--vip ${lab.vip.name} --masters ${namesOf(nodes.masters)}`;
    await installAndJoin(nodes, `--bundle ../site.tar ${options}`);
    await becomesWhole(first(nodes), nodes.masters, nodes.workers);
    const again = await install(first(nodes), `--yes --output json ${options}`);
    expect(complaint(again)).toBe('');
    expect(changesOf(again)).toEqual([]);
    writer = await Writer.start(await administratorAccess(first(nodes), lab.vip));
  });

  test('replaces its first master, on which no other host depends', async () => {
    const [, survivor] = nodes.masters;
    if (survivor === undefined) throw new Error('there are three masters');
    const replacement = await lab.replace('master1');
    await replacement.boot();
    await placeInstaller(lab, replacement);
    await cutOff(lab, replacement);
    await give(replacement, bundle);
    await succeeds(replacement, 'prepare --bundle ../site.tar --yes --output json');
    await joinInPlace(replacement, survivor);
    await succeeds(survivor, 'readd-member --yes --output json master1');
    nodes = { ...nodes, masters: three.map(name => lab.host(name)) };
    await becomesWhole(survivor, nodes.masters, nodes.workers);
  });

  test('is upgraded from a second file', async () => {
    const listed = () => knownImages(first(nodes), `--vip ${lab.vip.name}`);
    const earlier = await listed();
    for (const host of [first(nodes), ...joining(nodes)]) await give(host, next);
    for (const host of joining(nodes)) await succeeds(host, 'bundle unpack ../site.tar');
    const upgrade = await install(first(nodes), 'upgrade --bundle ../site.tar --yes --output json');
    const command = expectKubeletsLeft(upgrade);
    for (const host of joining(nodes)) {
      await host.succeed(command, { timeoutMs: 300_000 });
      await becomesWhole(first(nodes), nodes.masters, nodes.workers);
    }
    await until('all nodes to report their new kubelets', 120_000, async () => {
      const versions = await kubectl(
        first(nodes),
        "--kubeconfig /etc/kubernetes/admin.conf get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'",
      );
      expect(versions.split(' ')).toEqual(Array(4).fill(`v${upgradeVersions().to}`));
    });
    await writer?.writesAfter(Date.now());
    for (const { address } of nodes.masters) expect(await writer?.lost({ address })).toEqual([]);
    await expectPulled([first(nodes), ...joining(nodes)], [...earlier, ...(await listed())]);
  });
});

test('one copy of a bundle reaches all hosts over ssh', async () => {
  const lab = await Lab.open(undefined, console.log);
  const bundle = join(tmpdir(), `kube-el7-install-bundle-${String(process.pid)}.tar`);
  onTestFinished(() => rmSync(bundle, { force: true }));
  await createBundles(lab, { [bundle]: {} });
  const nodes = await freshNodes(
    lab,
    { masters: ['master1'], workers: ['worker1', 'worker2'] },
    { prepared: false },
  );
  const master = first(nodes);
  for (const host of [master, ...nodes.workers]) await cutOff(lab, host);
  for (const host of nodes.workers) {
    await authorize(master, host);
    await know(master, host);
  }
  await give(master, bundle);
  const flags = `--ssh --ssh-key ${siteKey} --yes --output json`;
  await succeeds(master, `--bundle ../site.tar --workers worker1 ${flags}`);
  await succeeds(master, `nodes add worker2 ${flags}`);
  expect((await kubectl(master, 'get nodes --no-headers')).match(/ Ready /g)).toHaveLength(3);
});
