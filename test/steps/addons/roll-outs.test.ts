import { beforeAll, describe, expect, it } from 'vitest';
import type { Cluster } from '../../../source/cluster/cluster';
import { askCluster } from '../../../source/commands/doctor/cluster';
import { pods as systemPods } from '../../../source/commands/doctor/examinations/nodes';
import { rollOuts } from '../../../source/steps/addons/roll-outs';
import { withOverrides } from '../../../source/engine/host';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { MASTER } from '../../commands/install/cluster-host';
import { StalledHost } from '../../commands/install/stalled-host';

const TEXT = 'DOCKER_REGISTRY=10.0.0.5:5000\n';
let settings: Settings;

beforeAll(async () => {
  settings = await settingsOf({ text: TEXT });
});

const run = (host: StalledHost, given = settings) => apply([rollOuts(given, MASTER)], host);

describe('a roll-out that a node stops', () => {
  it('is finished on the Ready nodes, in the namespace of each DaemonSet', async () => {
    const host = new StalledHost('kube-flannel');
    await run(host, await settingsOf({ text: `${TEXT}KUBE_VERSION=1.22.17\n` }));
    expect(host.deleted).toEqual([
      ...['kube-system/kube-proxy-master1', 'kube-system/kube-proxy-worker1'],
      ...['kube-flannel/kube-flannel-ds-master1', 'kube-flannel/kube-flannel-ds-worker1'],
    ]);
  });

  it.each(['not ready', 'missing'] as const)(
    'takes the pod of only one node if the new one is %s, also in a second run',
    async replacement => {
      const host = Object.assign(new StalledHost(), { replacement });
      await expect(run(host)).rejects.toThrow('kube-proxy runs on master1');
      await expect(run(host)).rejects.toThrow('kube-proxy runs on');
      expect(host.deleted).toEqual(['kube-system/kube-proxy-master1']);
    },
  );

  it('is reverted on the other nodes if a pod is broken, which stops an upgrade', async () => {
    const host = Object.assign(new StalledHost(), { broken: ['master1'] });
    await expect(run(host)).rejects.toThrow('kube-proxy runs on master1');
    await apply([rollOuts(settings, MASTER, true)], host);
    expect(host.deleted).toEqual(['kube-system/kube-proxy-worker1', 'kube-system/kube-flannel-ds-worker1']);
  });

  it('is reverted on one more node in each run, if the new pods do not start', async () => {
    const host = Object.assign(new StalledHost(), { replacement: 'not ready' });
    const revert = () => apply([rollOuts(settings, MASTER, true)], host);
    await expect(revert()).rejects.toThrow('kube-proxy runs on master1');
    await expect(revert()).rejects.toThrow('kube-proxy runs on worker1');
  });

  it('leaves the pods that a reverted change has not reached', async () => {
    const host = Object.assign(new StalledHost(), { reverted: ['master1'] });
    await run(host);
    expect(host.deleted).toEqual(['kube-system/kube-proxy-worker1', 'kube-system/kube-flannel-ds-worker1']);
  });

  it('waits for a controller that has not seen the change', async () => {
    const host = Object.assign(new StalledHost(), {
      status: { observedGeneration: 1 },
      reverted: ['master1', 'worker1'],
    });
    await expect(run(host)).rejects.toThrow('kube-proxy runs on the nodes that are Ready');
    expect(host.deleted).toEqual([]);
  });

  it('waits for an API that does not answer', async () => {
    const host = new StalledHost().respond(/./, { error: 'connect ECONNREFUSED' });
    await expect(run(host)).rejects.toThrow('node master1 is Ready');
    await expect(apply([rollOuts(settings, MASTER, true)], host)).rejects.toThrow('the API lists the nodes');
  });

  it('waits for this master, whose kubelet has just restarted, and then replaces its pods too', async () => {
    const host = Object.assign(new StalledHost(), { away: ['master1', 'worker2'] });
    await apply([rollOuts(settings, MASTER)], host, () => {
      host.away = ['worker2'];
    });
    expect(host.deleted).toContain('kube-system/kube-proxy-master1');
  });

  it('is found although a busy apiserver refuses the first request', async () => {
    const host = new StalledHost();
    const busy = [{ status: 429, headers: {}, roundTripMs: 1, body: '' }];
    const step = rollOuts(settings, MASTER);
    const reader = withOverrides(host, { request: async one => busy.shift() ?? host.request(one) });
    expect(JSON.stringify(step.plan(await step.probe(reader)))).toContain('pod/kube-proxy-worker1');
  });

  it.each([
    ['all nodes are Ready', { away: [] }],
    ['the strategy is OnDelete', { strategy: 'OnDelete' }],
    ['the controller counts all pods as up to date', { status: { updatedNumberScheduled: 3 } }],
  ])('is not assumed if %s', async (_, state) => {
    expect(await run(Object.assign(new StalledHost(), state))).toEqual([]);
  });

  it('is left alone before 1.15, whose controller would not create the new pods', async () => {
    const old = await settingsOf({ text: `${TEXT}KUBE_VERSION=1.14.10\n` });
    expect(await run(new StalledHost(), old)).toEqual([]);
  });

  it('is reported by doctor until it is finished', async () => {
    const host = new StalledHost();
    const record = { here: MASTER, masters: [], settings } as unknown as Cluster;
    const found = async () => (await systemPods.run(host, askCluster(host, record, new Date()))) ?? [];
    const [proxy, flannel] = await found();
    expect([proxy?.code, flannel?.code]).toEqual(['pod-outdated', 'pod-outdated']);
    expect(proxy?.message).toMatch(/kube-proxy .* worker2 .* 2 /);
    await run(host);
    expect(await found()).toMatchObject([{ code: 'ok' }]);
  });
});
