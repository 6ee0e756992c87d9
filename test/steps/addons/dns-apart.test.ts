import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { spreadDns } from '../../../source/steps/addons/spread-dns';
import { notes } from '../../../source/steps/verify/summary';
import type { Change } from '../../../source/engine/change';
import type { Step } from '../../../source/engine/step';
import type { Settings } from '../../../source/inputs/settings';
import { COREDNS } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { ClusterHost, MASTER } from '../../commands/install/cluster-host';
import { initObjects, PATHS } from '../../fakes/kubeadm-objects';
import { node } from '../../fakes/api';

let single: Settings;
let three: Settings;
let host: ClusterHost;
let alone: Step;
let several: Step;

beforeAll(async () => {
  single = await settingsOf({});
  three = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
});

beforeEach(() => {
  host = new ClusterHost();
  host.put('/etc/kubernetes/manifests/kube-apiserver.yaml', 'kind: Pod\n', 0o600);
  host.state.apiserver = true;
  for (const [path, object] of initObjects) host.state.objects.set(path, object);
  host.state.objects.set(PATHS.proxy.replace('kube-proxy', 'kube-flannel-ds'), { kind: 'DaemonSet' });
  alone = spreadDns(single, MASTER);
  several = spreadDns(three, MASTER);
});

const joins = (name: string): void => {
  host.state.objects.set(`/api/v1/nodes/${name}`, node(name, '10.0.0.9'));
};
const planned = async (step: Step): Promise<readonly Change[]> => step.plan(await step.probe(host));
const titles = async (step: Step): Promise<readonly string[]> =>
  (await planned(step)).map(change => ('title' in change ? change.title : change.kind));
const jobEnds = (): void => {
  host.state.objects.set(PATHS.dnsJob, { status: { conditions: [{ type: 'Complete', status: 'True' }] } });
};
const coredns = (): string => JSON.stringify(host.state.objects.get(COREDNS));
const MOVE = 'Schedule the replicas of CoreDNS on different hosts, one by one';
const APPLY = 'kubectl apply dns-apart';

describe('CoreDNS on a single master', () => {
  it('is left as it is, and a Job waits for another node', async () => {
    expect(await titles(alone)).toEqual(['write', APPLY]);
    await apply([alone], host);
    expect(coredns()).not.toContain('topologyKey');
    expect(host.state.objects.has(PATHS.dnsJob)).toBe(true);
    expect(await planned(alone)).toEqual([]);
  });

  it('is left to the existing Job, even after another node has joined', async () => {
    await apply([alone], host);
    joins('worker1');
    expect(await planned(alone)).toEqual([]);
  });

  it('is spread at once if there are several nodes and no Job', async () => {
    joins('worker1');
    expect(await titles(alone)).toEqual([MOVE]);
    await apply([alone], host);
    expect(coredns()).toContain('"topologyKey":"kubernetes.io/hostname"');
    expect(coredns()).toContain('"volumes"');
    expect(await planned(alone)).toEqual([]);
  });

  it('gets a new Job, or is spread, if its Deployment was recreated after the Job ended', async () => {
    await apply([alone], host);
    jobEnds();
    expect(await titles(alone)).toEqual(['Delete the Job kube-el7-install-dns', APPLY]);
    joins('worker1');
    expect(await titles(alone)).toEqual([MOVE]);
  });

  it('is left to the Job while the API does not answer', async () => {
    host.state.apiserver = false;
    expect(await titles(alone)).toEqual(['write', APPLY]);
    expect(await titles(several)).toEqual(['write', APPLY]);
  });

  it('is skipped if its Deployment does not exist', async () => {
    host.state.objects.delete(COREDNS);
    expect(await planned(alone)).toEqual([]);
    expect(await planned(several)).toEqual([]);
  });
});

describe('CoreDNS on several masters', () => {
  it('is spread once the second master is Ready', async () => {
    const [first, ...more] = await planned(several);
    expect(first?.kind === 'await' && first.condition.title).toBe('CoreDNS can run on different hosts');
    // The wait begins as soon as a host has joined, before it has pulled anything.
    expect(first).toMatchObject({ timeoutMs: 20 * 60_000 });
    expect(more.map(change => ('title' in change ? change.title : ''))).toEqual([MOVE]);
    joins('master2');
    expect(await titles(several)).toEqual([MOVE]);
    await apply([several], host);
    expect(await planned(several)).toEqual([]);
    expect(host.state.objects.has(PATHS.dnsJob)).toBe(false);
  });

  it.each([
    ['is cordoned', { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }, ['write', APPLY]],
    ['is full', { key: 'node.kubernetes.io/disk-pressure', effect: 'NoSchedule' }, ['write', APPLY]],
    ['is kept free by the site', { key: 'example.com/own', effect: 'NoSchedule' }, ['write', APPLY]],
    ['is just coming', { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' }, ['await', MOVE]],
  ])(
    'is waited for only if another master will be able to run a replica: a master that %s',
    async (_, taint, plan) => {
      for (const name of ['master2', 'master3']) {
        const object = { ...node(name, '10.0.0.9'), spec: { taints: [taint] } };
        host.state.objects.set(`/api/v1/nodes/${name}`, object);
      }
      expect(await titles(several)).toEqual(plan);
    },
  );

  it('is planned before the cluster exists', async () => {
    host.state.apiserver = false;
    host.drop('/etc/kubernetes/manifests/kube-apiserver.yaml');
    expect(await titles(several)).toEqual(['await', MOVE]);
    expect(await titles(alone)).toEqual(['write', APPLY]);
  });
});

describe('the Job that spreads CoreDNS', () => {
  it('runs only on masters, and may change only the CoreDNS Deployment', async () => {
    await apply([alone], host);
    const rules = [...host.state.objects.values()].flatMap(
      object => (object as { readonly rules?: readonly object[] }).rules ?? [],
    );
    expect(rules).toEqual([
      {
        ...{ apiGroups: ['apps'], resources: ['deployments'], resourceNames: ['coredns'] },
        verbs: ['get', 'patch'],
      },
      { apiGroups: [''], resources: ['nodes'], verbs: ['list', 'watch'] },
    ]);
    const job = JSON.stringify(host.state.objects.get(PATHS.dnsJob));
    expect(job).toContain('"matchFields":[{"key":"metadata.name","operator":"In","values":["master1"]}]');
    expect(job).toContain('{"name":"TOLERATED","value":"CriticalAddonsOnly');
  });
});

describe('the notes at the end', () => {
  const adviceFor = (on: readonly string[], nodes: number): string =>
    notes(single, MASTER, { dns: { on, nodes } }).join('\n');

  it('name the host that runs all ready replicas, unless it is the only node', () => {
    expect(adviceFor(['master1', 'master1'], 3)).toMatch(
      /All replicas of CoreDNS run on master1: while that host/,
    );
    expect(adviceFor(['master1'], 3)).toMatch(/One replica of CoreDNS is ready, on master1/);
    for (const [on, nodes] of [
      [['master1', 'worker1'], 3],
      [['master1', 'master1'], 1],
      [[], 3],
    ] as const)
      expect(adviceFor(on, nodes)).not.toContain('CoreDNS');
  });
});
