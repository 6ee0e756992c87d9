import { describe, expect, it } from 'vitest';
import { apiAccess } from '../../../source/cluster/access';
import type { Step } from '../../../source/engine/step';
import type { NodeObject, Taint } from '../../../source/kubernetes/api/api';
import {
  hasRoom,
  placementOf,
  enoughNodes,
  runsSpread,
  type Placement,
} from '../../../source/kubernetes/addons/coredns';
import { settings as settingsOf } from '../../inputs/load-settings';
import { FakeHost } from '../../support/fake-host';
import { clusterDns } from '../../../source/steps/addons/cluster-dns';
import { corefile } from '../../../source/steps/addons/corefile';

type Deployment = Parameters<typeof placementOf>[0];
type Spec = NonNullable<Deployment['spec']>;
type PodSpec = NonNullable<NonNullable<Spec['template']>['spec']>;

const MASTER = 'node-role.kubernetes.io/master';

/** The Deployment of kubeadm 1.20, with the given overrides. */
function deployment(spec: Spec = {}, pod: PodSpec = {}): Deployment {
  return {
    spec: {
      replicas: 2,
      strategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1 } },
      template: {
        spec: {
          nodeSelector: { 'kubernetes.io/os': 'linux' },
          tolerations: [
            { key: 'CriticalAddonsOnly', operator: 'Exists' },
            { key: MASTER },
            { key: 'node-role.kubernetes.io/control-plane' },
          ],
          ...pod,
        },
      },
      ...spec,
    },
  };
}

function node(
  name: string,
  {
    ready = true,
    taints = [],
    os = 'linux',
  }: { ready?: boolean; taints?: readonly Partial<Taint>[]; os?: string } = {},
): NodeObject {
  const status = { conditions: [{ type: 'Ready', status: ready ? 'True' : 'Unknown' }] };
  return {
    ...{ metadata: { name, labels: { 'kubernetes.io/os': os } }, status },
    ...{ spec: { taints: taints as readonly Taint[] } },
  };
}

const tainted = (key: string, effect = 'NoSchedule'): object => ({ key, effect });
const two = [node('master1', { taints: [tainted(MASTER)] }), node('worker1')];

function together(placement: Placement): Extract<Placement, { kind: 'together' }> {
  if (placement.kind !== 'together') throw new Error(`it is ${placement.kind}`);
  return placement;
}

const rule = (topologyKey: string, app: string): object => ({
  podAntiAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: [
      { topologyKey, labelSelector: { matchLabels: { 'k8s-app': app } } },
    ],
  },
});

describe('the replicas of CoreDNS', () => {
  it('are moved apart as soon as two nodes can hold one', () => {
    expect(hasRoom(together(placementOf(deployment(), two.slice(0, 1))).room)).toBe(false);
    const { room, patch } = together(placementOf(deployment(), two));
    expect(hasRoom(room)).toBe(true);
    expect(JSON.parse(patch)).toEqual({
      spec: {
        minReadySeconds: 10,
        template: { spec: { affinity: rule('kubernetes.io/hostname', 'kube-dns') } },
      },
    });
  });

  it.each([
    ['1.3.1', '/etc/coredns', true],
    ['1.3.1', '/tmp', false],
    ['1.6.2', '/etc/coredns', false],
  ])('get a /tmp only if they would exit without it: %s with %s', (tag, mountPath, gets) => {
    const containers = [{ name: 'dns', image: `r:5000/coredns:${tag}`, volumeMounts: [{ mountPath }] }];
    const { patch } = together(placementOf(deployment({}, { containers }), two));
    const tmp = {
      containers: [{ name: 'dns', volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }] }],
      volumes: [{ name: 'tmp', emptyDir: {} }],
    };
    expect((JSON.parse(patch) as Deployment).spec?.template?.spec).toEqual({
      affinity: rule('kubernetes.io/hostname', 'kube-dns'),
      ...(gets ? tmp : {}),
    });
  });

  it.each([
    ['is not Ready', node('worker1', { ready: false })],
    ['is cordoned', node('worker1', { taints: [tainted('node.kubernetes.io/unschedulable')] })],
    ['is kept for others', node('worker1', { taints: [tainted('dedicated', 'NoExecute')] })],
    ['is not what they select', node('worker1', { os: 'windows' })],
  ])('are not moved to a node that %s', (_, other) => {
    expect(hasRoom(together(placementOf(deployment(), [...two.slice(0, 1), other])).room)).toBe(false);
  });

  it('are not moved to a cordoned node without a taint, as in Kubernetes 1.11', () => {
    const cordoned = { ...node('worker1'), spec: { unschedulable: true } };
    const { room, refusing } = together(placementOf(deployment(), [...two.slice(0, 1), cordoned]));
    expect([room.usable, refusing]).toEqual([['master1'], ['worker1']]);
  });

  it('are moved to a node whose taint is PreferNoSchedule or is tolerated', () => {
    const rather = node('worker1', { taints: [tainted('dedicated', 'PreferNoSchedule')] });
    const kept = node('worker1', { taints: [tainted('dedicated')] });
    const tolerant = deployment({}, { tolerations: [{ operator: 'Exists' }] });
    expect(hasRoom(together(placementOf(deployment(), [...two.slice(0, 1), rather])).room)).toBe(true);
    expect(hasRoom(together(placementOf(tolerant, [...two.slice(0, 1), kept])).room)).toBe(true);
  });

  it('are moved only if a rolling update can finish: one node each, plus one if none may be unavailable', () => {
    const three = deployment({ replicas: 3 });
    expect(hasRoom(together(placementOf(three, two)).room)).toBe(false);
    expect(hasRoom(together(placementOf(three, [...two, node('worker2')])).room)).toBe(true);
    for (const maxUnavailable of [0, '0%', '25%']) {
      const waits = deployment({ strategy: { rollingUpdate: { maxUnavailable } } });
      expect(hasRoom(together(placementOf(waits, two)).room), String(maxUnavailable)).toBe(false);
      expect(hasRoom(together(placementOf(waits, [...two, node('worker2')])).room)).toBe(true);
    }
    const half = deployment({ strategy: { rollingUpdate: { maxUnavailable: '50%' } } });
    expect(hasRoom(together(placementOf(half, two)).room)).toBe(true);
  });

  it("keep an operator's minReadySeconds and preferred anti-affinity", () => {
    const preferred = { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{}] } };
    const pod = { affinity: preferred as object };
    const placement = together(placementOf(deployment({ minReadySeconds: 30 }, pod), two));
    expect(placement.patch).not.toContain('minReadySeconds');
    expect(placement.patch).not.toContain('preferred');
  });

  const nodes = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: {} } };
  it.each([
    ['one replica', deployment({ replicas: 1 })],
    ['none', deployment({ replicas: 0 })],
    ['zones to be in', deployment({}, { affinity: rule('topology.kubernetes.io/zone', 'kube-dns') })],
    ['others to be away from', deployment({}, { affinity: rule('kubernetes.io/hostname', 'noisy') })],
    ['nodes to be on', deployment({}, { affinity: nodes })],
    ['a spread over hosts', deployment({}, { topologySpreadConstraints: [{}] })],
    ['a strategy that stops all first', deployment({ strategy: { type: 'Recreate' } })],
    ['other labels', deployment({ template: { metadata: { labels: { 'k8s-app': 'coredns' } } } })],
  ])('are left alone if an operator gave them %s', (_, given) => {
    expect(placementOf(given, two)).toEqual({ kind: 'left' });
  });

  it('count as spread if they have the same anti-affinity rule, whoever set it', () => {
    const given = deployment({}, { affinity: rule('kubernetes.io/hostname', 'kube-dns') });
    expect(placementOf(given, two).kind).toBe('spread');
  });
});

const access = apiAccess({ hostname: 'master1', address: '10.0.0.1' });

function lackOf(question: ReturnType<typeof runsSpread>, items: readonly object[]): string | undefined {
  if (question.kind !== 'request' || question.lacks === undefined) throw new Error('it asks for no list');
  return question.lacks({ items });
}

describe('the condition that CoreDNS can run on different hosts', () => {
  it('is met once enough nodes can run a replica', () => {
    const { room } = together(placementOf(deployment(), []));
    const comes = enoughNodes(access, room);
    expect(lackOf(comes, two.slice(0, 1))).toBe('1 of 2 nodes can run a replica');
    expect(lackOf(comes, two)).toBeUndefined();
  });
});

describe('the condition that CoreDNS runs on different hosts', () => {
  const pod = (
    nodeName: string,
    more: { ready?: boolean; leaving?: boolean; lost?: boolean } = {},
  ): object => ({
    metadata: more.leaving === true ? { deletionTimestamp: 'now' } : {},
    spec: { nodeName },
    status: {
      conditions: [
        { type: 'Ready', status: more.ready === false || more.lost === true ? 'False' : 'True' },
        { type: 'ContainersReady', status: more.ready === false ? 'False' : 'True' },
      ],
    },
  });
  const holds = (pods: readonly object[]): boolean => lackOf(runsSpread(access), pods) === undefined;

  it('is met with ready pods on two hosts', () => {
    expect(holds([pod('master1'), pod('worker1')])).toBe(true);
    expect(holds([pod('master1'), pod('master1'), pod('master10')])).toBe(true);
    expect(holds([pod('master10'), pod('master1')])).toBe(true);
  });

  it('is met with one ready pod and one whose host is temporarily unreachable', () => {
    expect(holds([pod('master1'), pod('master2', { lost: true })])).toBe(true);
  });

  it.each([
    ['both on a host that is lost', [pod('master1', { lost: true }), pod('master2', { lost: true })]],
    ['both on one', [pod('master1'), pod('master1')]],
    ['one', [pod('master1')]],
    ['none', []],
    ['a second one that is not ready', [pod('master1'), pod('worker1', { ready: false })]],
    ['a second one that is leaving', [pod('master1'), pod('worker1', { leaving: true })]],
  ])('is not met with these pods: %s', (_, pods) => {
    expect(holds(pods)).toBe(false);
  });
});

describe('a non-default CoreDNS image', () => {
  const MASTER_1 = { hostname: 'master1', address: '10.0.0.1' };
  const IMAGE = '10.0.0.5:5000/coredns';
  const planned = async (steps: readonly Step[], running = ''): Promise<string> => {
    const body = JSON.stringify({ spec: { template: { spec: { containers: [{ image: running }] } } } });
    const host = new FakeHost()
      .put('/etc/resolv.conf', 'nameserver 10.0.0.2\n')
      .respond(/./, { error: 'refused' })
      .respond(/deployments\/coredns$/, { status: 200, headers: {}, body, roundTripMs: 1 });
    const plans = steps.map(async step => step.plan(await step.probe(host)));
    return JSON.stringify(await Promise.all(plans));
  };

  it.each([
    ['1.7.0', false],
    ['1.8.6', true],
  ])('may read EndpointSlices only if its version needs them: %s', async (tag, may) => {
    const text = `DOCKER_REGISTRY=10.0.0.5:5000\nCOREDNS_IMAGE=${IMAGE}:${tag}\n`;
    expect((await planned(clusterDns(await settingsOf({ text }), MASTER_1))).includes('endpointslices')).toBe(
      may,
    );
  });

  it.each([
    [`${IMAGE}/coredns:v1.10.1`, true],
    [`${IMAGE}:v1.10.1`, false],
    // Set by an operator.
    [`${IMAGE}:1.8.6`, false],
  ])("is set only if the running image has kubeadm's wrong name: %s", async (running, changes) => {
    const plan = await planned([corefile(await settingsOf({}), MASTER_1)], running);
    expect(plan.includes(`coredns=${IMAGE}:v1.10.1`)).toBe(changes);
  });
});
