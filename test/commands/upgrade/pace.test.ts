import { setImmediate } from 'node:timers/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { paceNotes, paceOf } from '../../../source/commands/upgrade/pace';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { upgradeStages } from '../../../source/commands/upgrade/stages';
import { drainWorker } from '../../../source/commands/upgrade/steps/drain';
import { Failure } from '../../../source/engine/failure';
import { NO_INPUTS } from '../../../source/inputs/load';
import { settingsAt } from '../../../source/inputs/settings-at';
import { RunFixture, stage } from '../../engine/run-fixture';
import { answer } from '../../support/http-answer';
import { certified } from '../certs/certified';
import type { Installed } from '../readd/installed';
import { UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** A worker whose name says its state. */
function nodeOf(name: string) {
  const annotations = name.startsWith('drained') ? { 'kube-el7-install/drained': 'yes' } : {};
  return {
    metadata: { name, annotations },
    spec: {
      unschedulable: /^(drained|cordoned)/.test(name),
      taints: name.startsWith('gpu') ? [{ key: 'gpu', effect: 'NoSchedule' }] : [],
    },
    status: {
      conditions: [{ type: 'Ready', status: name.endsWith('down') ? 'False' : 'True' }],
      addresses: [{ type: 'InternalIP', address: '10.0.1.1' }],
      nodeInfo: { kubeletVersion: 'v1.20.2' },
    },
  };
}

async function upgradeOf(names: string, maxUnavailable?: string) {
  const host = new UpgradeHost(installed);
  const record = await recordOf(host);
  const nodes = names.split(' ').map(nodeOf);
  const workers = names.split(' ').map(hostname => ({ hostname, address: '10.0.1.1' }));
  const settings = { ...settingsAt(record.settings, '1.20.15'), workers, ssh: { user: 'root' } };
  const upgrade = { ...record, before: record.settings, settings };
  return { host, nodes, upgrade, pace: paceOf(settings, nodes, { maxUnavailable }) };
}

/** Runs the stage of the kubelets with steps that change nothing. Returns which nodes were under way whenever one began. */
async function overlaps(names: string, maxUnavailable?: string, failing = '') {
  const { upgrade, pace } = await upgradeOf(names, maxUnavailable);
  const { steps } = upgradeStages(upgrade, [], pace).find(({ id }) => id === 'nodes');
  const nodeIn = (id: string) => /[-@]([a-z]+\d)$/.exec(id)?.[1];
  const [busy, seen] = [new Set<string>(), [] as string[]];
  const idle = steps.map(({ id, title, after }) => ({
    ...{ id, title, after: after.filter(one => steps.some(step => step.id === one)), plan: () => [] },
    async probe() {
      const node = nodeIn(id);
      if (node === undefined) return;
      if (!busy.has(node)) seen.push([...busy.add(node)].join('+'));
      await setImmediate();
      if (id === failing) throw new Failure({ code: 'command-failed', message: 'It fails.' });
      if (id === steps.findLast(step => nodeIn(step.id) === node).id) busy.delete(node);
    },
  }));
  await new RunFixture().run([stage(...idle)]);
  return seen;
}

describe('the nodes that are upgraded at the same time', () => {
  const MASTERS = ['master1', 'master2', 'master3'];
  const most = (seen: readonly string[]) => Math.max(...seen.map(one => one.split('+').length));

  it('are one by default', async () => {
    expect(await overlaps('w1 w2 w3')).toEqual([...MASTERS, 'w1', 'w2', 'w3']);
  });

  it('are up to N workers, after the masters one at a time', async () => {
    const seen = await overlaps('w1 w2 w3 w4 w5 w6 w7', '3');
    expect(seen.slice(0, 6)).toEqual([...MASTERS, 'w1', 'w1+w2', 'w1+w2+w3']);
    expect([seen.length, most(seen)]).toEqual([10, 3]);
  });

  it('get no successor after a failure', async () => {
    const seen = await overlaps('w1 w2 w3 w4', '2', 'upgrade-drain-w1');
    expect(seen).toEqual([...MASTERS, 'w1', 'w1+w2']);
  });

  it('are first those that an earlier run has left drained, also with a smaller N', async () => {
    const seen = await overlaps('w1 w2 drained3 drained4 drained5', '2');
    expect(seen.slice(3, 5)).toEqual(['drained3', 'drained3+drained4']);
    expect(seen.slice(6)).toEqual(['w1', 'w1+w2']);
  });
});

it.each([
  ['w1 w2 w3 w4', 3],
  ['w1 w2 w3', 2],
  ['w1', 1],
  ['w1 w2 gpu3 gpu4', 1],
  ['gpu1 gpu2 gpu3', 2],
  ['w1 w2 cordoned3 w4-down', 1],
  ['cordoned1 cordoned2 cordoned3', 1],
  ['drained1 drained2 w3', 2],
])('with --max-unavailable 3, the pods of %s have room for %i at a time', async (names, atOnce) => {
  const { pace } = await upgradeOf(names, '3');
  expect(pace.atOnce).toBe(atOnce);
  expect(paceNotes(pace)).toEqual(
    atOnce === 3 ? [] : [expect.stringContaining(`${atOnce} at a time, not 3`)],
  );
});

it.each(['drained1 drained2', 'drained1 drained2-down w3-down'])(
  'pods are evicted within their budgets even if no worker is open any more: %s',
  async names => {
    const { host, nodes, upgrade } = await upgradeOf(names, '2');
    const metadata = {
      name: 'web',
      namespace: 'shop',
      ownerReferences: [{ kind: 'ReplicaSet', controller: true }],
    };
    host
      .respond(/\/nodes(\?|$)/, answer({ items: nodes }))
      .respond(/\/nodes\/drained1$/, answer(nodes[0]))
      .respond(/\/pods\?/, answer({ items: [{ metadata, status: { phase: 'Running' } }] }));
    const [, drain] = drainWorker(upgrade, upgrade.settings.workers[0]);
    expect(drain.plan(await drain.probe(host))).toMatchObject([
      { title: 'Evict shop/web' },
      { kind: 'await' },
    ]);
  },
);

describe('--max-unavailable', () => {
  const loaded = (host: UpgradeHost, flags: object) =>
    upgradeRecipe.settings(host, { words: ['1.20.15'], ...flags }, NO_INPUTS);

  it.each([
    ['0', {}, ['is not a number']],
    ['-1', {}, ['is not a number']],
    ['1.5', {}, ['is not a number']],
    ['25%', {}, ['is not a number']],
    ['2', undefined, ['requires --ssh']],
    ['all', undefined, ['is not a number', 'requires --ssh']],
  ])('refuses %s with the ssh options %j', async (maxUnavailable, ssh, causes) => {
    expect(await loaded(new UpgradeHost(installed), { maxUnavailable, ssh })).toMatchObject({
      problems: causes.map(cause => ({ field: '--max-unavailable', wrong: expect.stringContaining(cause) })),
    });
  });

  it('reaches the values and the plan', async () => {
    const { host, nodes } = await upgradeOf('w1 w2 w3');
    const url = 'https://10.0.0.1:6443/api/v1/nodes';
    const masters = JSON.parse((await host.request({ url })).body).items;
    host.respond(url, answer({ items: [...masters, ...nodes] })).answer(/^yum /);
    const flags = { maxUnavailable: '2', ssh: {} };
    const { settings } = await loaded(host, flags);
    expect(settings.values).toContainEqual({ name: '--max-unavailable', value: '2', source: 'flag' });
    const { steps } = (await upgradeRecipe.work(settings, host, flags)).stages.find(
      ({ id }) => id === 'nodes',
    );
    expect(['w2', 'w3'].map(name => steps.find(({ host }) => host === name).after)).toEqual([
      ['upgrade-kubelet@master3'],
      ['upgrade-uncordon-w1'],
    ]);
  });
});
