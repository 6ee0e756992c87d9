import { beforeAll, describe, expect, test } from 'vitest';
import { Lab, until } from '../../lab';
import type { LabHost } from '../../lab';
import { expectServiceReachable, expectWorkingMaster } from '../cluster';
import { first, freshNodes, installAndJoin } from '../masters';
import type { Nodes } from '../masters';
import { installedCluster } from '../replaced';
import { complaint, eventsOfType, install, kubectl } from '../support';
import { InstallUnderWay } from '../under-way';

const MIGRATE = 'runtime migrate --yes --output json';

/** The runtime of each node, by name. */
async function runtimes(master: LabHost): Promise<Readonly<Record<string, string>>> {
  const path = '{range .items[*]}{.metadata.name} {.status.nodeInfo.containerRuntimeVersion}{"\\n"}{end}';
  const text = await master.succeed(
    `kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes -o jsonpath='${path}'`,
  );
  const lines = text.trim().split('\n');
  return Object.fromEntries(lines.map(line => line.replace(/:.*/, '').split(' ') as [string, string]));
}

describe('a single master with two workers', () => {
  let lab: Lab;
  let nodes: Nodes;
  let master: LabHost;
  const worker = (at: number): LabHost => {
    const found = nodes.workers[at];
    if (found === undefined) throw new Error('there are two workers');
    return found;
  };

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    const names = { masters: ['master1'], workers: ['worker1', 'worker2'] };
    nodes = await freshNodes(lab, names, { prepared: true, registry: 'tls' });
    master = first(nodes);
    await installAndJoin(nodes, '');
    const image = `${lab.registry.tls}/lab-probe:1`;
    await kubectl(master, `create deployment web --image=${image} --replicas=3`);
    await kubectl(master, 'rollout status deployment web --timeout=180s');
    // Its pod would come back to the cordoned node after each eviction.
    await kubectl(master, `create deployment pinned --image=${image} --replicas=0`);
    const pinned = { spec: { replicas: 1, template: { spec: { nodeName: 'worker1' } } } };
    await kubectl(master, `patch deployment pinned -p '${JSON.stringify(pinned)}'`);
    await kubectl(master, 'rollout status deployment pinned --timeout=180s');
  });

  test('is moved node by node: first a worker, whose pods move to the other one', async () => {
    expect(complaint(await install(worker(0), MIGRATE))).toBe('');
    expect(await runtimes(master)).toEqual({ master1: 'docker', worker1: 'containerd', worker2: 'docker' });
    const web = await kubectl(master, "get pods -l app=web -o jsonpath='{.items[*].spec.nodeName}'");
    expect(new Set(web.split(' '))).toEqual(new Set(['worker2']));
    await kubectl(master, 'wait pods -l app=pinned --for=condition=Ready --timeout=180s');
    expect(await worker(0).succeed('systemctl is-enabled docker || :')).toBe('disabled\n');
    expect(await kubectl(master, 'get nodes')).not.toContain('SchedulingDisabled');
    const again = await install(worker(0), MIGRATE);
    expect(complaint(again)).toBe('');
    expect(eventsOfType(again.events, 'change-started')).toEqual([]);
    await expectServiceReachable(master, worker(0), lab.registry.tls);
  });

  test('resumes on a worker that lost power during the migration', async () => {
    const run = InstallUnderWay.start(worker(1), MIGRATE);
    await run.reaches(
      'the kubelet to be started',
      event => event.type === 'change-started' && event.step === 'migrate-start',
    );
    await worker(1).powerCut();
    await worker(1).boot();
    expect(complaint(await install(worker(1), MIGRATE))).toBe('');
    expect(await runtimes(master)).toMatchObject({ worker2: 'containerd' });
    await kubectl(master, 'rollout status deployment web --timeout=180s');
  });

  test('migrates the master after a snapshot, and an installation then changes nothing', async () => {
    expect(complaint(await install(master, MIGRATE))).toBe('');
    expect(Object.values(await runtimes(master))).toEqual(['containerd', 'containerd', 'containerd']);
    const saved = await master.succeed('ls /var/lib/kube-el7-install/snapshots');
    expect(saved).toContain('before-containerd.json');
    await expectWorkingMaster(master, { tiller: false, workers: ['worker1', 'worker2'] });
    const installed = await install(master);
    expect(complaint(installed)).toBe('');
    expect(eventsOfType(installed.events, 'change-started')).toEqual([]);
  });

  test('migrates a worker and the master back to docker', async () => {
    expect(complaint(await install(worker(0), MIGRATE.replace('migrate', 'migrate docker')))).toBe('');
    expect(complaint(await install(master, MIGRATE.replace('migrate', 'migrate docker')))).toBe('');
    expect(await runtimes(master)).toEqual({ master1: 'docker', worker1: 'docker', worker2: 'containerd' });
    await expectWorkingMaster(master, { tiller: false, workers: ['worker1', 'worker2'] });
  });

  test('moves only one of two workers that start together, or one after the other', async () => {
    const runs = await Promise.all([
      install(worker(0), MIGRATE),
      install(worker(1), MIGRATE.replace('migrate', 'migrate docker')),
    ]);
    const refusals = runs.map(complaint).filter(text => text !== '');
    expect(refusals.length).toBeLessThan(2);
    for (const text of refusals) expect(text).toContain('only one node can move at a time');
    // A node that found the other one cordoned would have evicted nothing.
    const moved = runs.filter(run => complaint(run) === '');
    for (const { events } of moved)
      expect(eventsOfType(events, 'change-started').map(({ step }) => step)).toContain('migrate-drain');
    expect(await kubectl(master, 'get nodes -o yaml')).not.toContain('runtime-migration: ');
    await kubectl(master, 'rollout status deployment web --timeout=180s');
  });
});

describe('three masters, in use', () => {
  const cluster = installedCluster({});

  test('are moved one after the other; no acknowledged write is lost', async () => {
    for (const master of cluster().masters) {
      const since = Date.now();
      expect(complaint(await install(master, MIGRATE))).toBe('');
      await cluster().expectWhole(`${master.name} moved to containerd`, since);
    }
    await until('all nodes to use containerd', 60_000, async () => {
      const found = await runtimes(cluster().survivor());
      expect(new Set(Object.values(found))).toEqual(new Set(['containerd']));
    });
  });
});
