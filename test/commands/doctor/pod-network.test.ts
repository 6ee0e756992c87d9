import { beforeAll, expect, it } from 'vitest';
import { examineCluster } from '../../../source/commands/doctor';
import { podNetwork } from '../../../source/commands/doctor/examinations/pod-network';
import { answer } from '../../support/http-answer';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { DoctorHost } from './doctor-host';

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

const NOW = new Date();

const creating = { waiting: { reason: 'ContainerCreating' } };
const pod = (state: object, nodeName = 'worker1') => ({
  spec: { nodeName },
  status: { containerStatuses: [{ state }] },
});

interface State {
  readonly ready?: string;
  readonly annotations?: object;
  /** How long flannel has been running; null with another pod network. */
  readonly minutes?: number | null;
  readonly ip?: string;
  readonly event?: string;
  /** Null if it does not exist any more. */
  readonly pod?: object | null;
  readonly eventMinutes?: number;
  readonly address?: string;
  readonly podCIDR?: string;
  readonly args?: readonly string[];
  readonly cniFile?: string;
  /** The node, if it is not worker1. doctor runs on master1. */
  readonly name?: string;
  /** The interfaces of master1. */
  readonly links?: readonly string[];
  /** The requests that get no answer. */
  readonly slow?: RegExp;
}

/** The report about a cluster with this state of worker1, which has one pod of a Service. */
async function examined(state: State) {
  const { address = '10.0.0.11', podCIDR = '10.244.3.0/24', args = ['--kube-subnet-mgr'] } = state;
  const ago = (minutes: number) => new Date(NOW.getTime() - minutes * 60_000).toISOString();
  const { name = 'worker1', ready = 'True', minutes = 60, ip = '10.244.3.7', event = '' } = state;
  const { pod = { spec: { nodeName: 'worker1' }, status: { phase: 'Running', podIP: ip } } } = state;
  const { annotations = { 'flannel.alpha.coreos.com/kube-subnet-manager': 'true' } } = state;
  const node = {
    metadata: { name, annotations },
    spec: { podCIDR },
    status: { addresses: [{ type: 'InternalIP', address }], conditions: [{ type: 'Ready', status: ready }] },
  };
  const startedAt = ago(minutes ?? 0);
  const flannel = {
    metadata: { name: 'kube-flannel-ds-a', namespace: 'kube-system', labels: { app: 'flannel' } },
    spec: { nodeName: name, containers: [{ image: 'flannel', args }] },
    status: { containerStatuses: [{ name: 'kube-flannel', state: { running: { startedAt } } }] },
  };
  const web = { kind: 'Pod', namespace: 'shop', name: 'web-0' };
  const subsets = [{ addresses: [{ ip, nodeName: 'worker1', targetRef: web }] }];
  const failed = {
    involvedObject: web,
    source: { host: 'worker1' },
    message: event,
    lastTimestamp: ago(state.eventMinutes ?? 1),
  };
  const host = new DoctorHost(made)
    .respond(/\/api\/v1\/nodes$/, answer({ items: [node] }))
    .respond(/\/api\/v1\/endpoints/, answer({ items: [{}, { subsets }] }))
    .respond(/\/events\?.*FailedCreatePodSandBox/, answer({ items: [failed] }))
    .respond(/\/api\/v1\/pods\?.*Pending/, answer({ items: pod ? [{ metadata: web, ...pod }] : [] }))
    .respond(/\/shop\/pods\/web-0$/, pod ? answer(pod) : { ...answer({}), status: 404 });
  host.systemPods = minutes === null ? [] : [flannel];
  if (state.cniFile) host.put(`/etc/cni/net.d/${state.cniFile}`, '{}');
  for (const link of state.links ?? []) host.put(`/sys/class/net/${link}/mtu`, '1500');
  if (state.slow) host.respond(state.slow, { error: 'no answer within 8 s' });
  const report = await examineCluster(host, { now: NOW, examinations: [podNetwork] });
  return { ...report, asked: host.calls.map(({ what }) => what) };
}

async function found(state: State): Promise<readonly string[]> {
  const { findings } = await examined(state);
  return findings.filter(({ code }) => code === 'pod-network').map(one => `${one.message} ${one.fix ?? ''}`);
}

it("reports a pod whose address is not in its node's network", async () => {
  expect(await found({ ip: '10.244.5.7' })).toEqual([
    expect.stringMatching(/shop\/web-0 has 10\.244\.5\.7.*10\.244\.3\.0\/24.*Reboot worker1/),
  ]);
});

it('reports a bridge with another network while the pod still waits for it', async () => {
  const event = 'failed to set bridge addr: "cni0" already has an IP address different from 10.244.3.1/24';
  expect(await found({ event, pod: pod(creating) })).toEqual([expect.stringMatching(/cni0.*Reboot worker1/)]);
  expect(await found({ event, pod: pod({ running: {} }) })).toEqual([]);
  expect(await found({ event, pod: pod(creating, 'worker2') })).toEqual([]);
  // The node was rebooted since, and the pod is still starting.
  expect(await found({ event, pod: pod(creating), eventMinutes: 9, minutes: 5 })).toEqual([]);
  expect(await found({ event: 'subnet.env: no such file', pod: pod(creating) })).toEqual([]);
});

it('reads the events about sandboxes only in the namespace of a pod that waits', async () => {
  const lists = async (state: State) => (await examined(state)).asked.filter(one => one.includes('SandBox'));
  expect(await lists({})).toEqual([]);
  expect(await lists({ pod: pod(creating) })).toEqual([expect.stringContaining('/namespaces/shop/events?')]);
});

it('reports a node that was created again while its flannel kept running', async () => {
  expect(await found({ annotations: {} })).toEqual([expect.stringMatching(/not published.*Reboot worker1/)]);
});

const backend = (type: string) => ({
  'flannel.alpha.coreos.com/kube-subnet-manager': 'true',
  'flannel.alpha.coreos.com/backend-type': type,
});
const noLink = { name: 'master1', annotations: backend('vxlan'), links: ['bond0', 'cni0'] };

it('reports that this host has lost flannel.1, with the command that creates it again', async () => {
  expect(await found(noLink)).toEqual([
    expect.stringMatching(
      /master1.*flannel\.1.*kubectl --namespace kube-system delete pod kube-flannel-ds-a/,
    ),
  ]);
});

it.each<[string, State]>([
  ['a healthy node', {}],
  ['a host with flannel.1', { ...noLink, links: ['bond0', 'flannel.1'] }],
  ['another VNI', { ...noLink, links: ['bond0', 'flannel.4096'] }],
  ['a backend without an interface', { ...noLink, annotations: backend('host-gw') }],
  ['VXLAN on another node only', { ...noLink, name: 'worker1' }],
  ['a flannel that has yet to create its interface', { ...noLink, minutes: 0 }],
  ['interfaces that cannot be listed', { ...noLink, links: [] }],
  ["a pod on the host's network", { ip: '10.0.0.11' }],
  [
    "a pod on the host's network, which is inside the pod subnet",
    { ip: '10.244.200.7', address: '10.244.200.7' },
  ],
  ['a node whose first network is IPv6', { podCIDR: 'fd00:3::/64' }],
  ['--kube-annotation-prefix', { annotations: { 'example.com/net-kube-subnet-manager': 'true' } }],
  ['a flannel that has its networks in etcd', { annotations: {}, ip: '10.244.5.7', args: [] }],
  ["calico's addresses while flannel still runs", { ip: '10.244.5.7', cniFile: '10-calico.conflist' }],
  ['Endpoints of a deleted pod', { ip: '10.244.5.7', pod: null }],
  [
    'Endpoints with the earlier address of a pod',
    {
      ip: '10.244.5.7',
      pod: { spec: { nodeName: 'worker1' }, status: { phase: 'Running', podIP: '10.244.3.8' } },
    },
  ],
  ['a flannel that has just started', { annotations: {}, minutes: 0 }],
  ['another pod network', { annotations: {}, ip: '10.244.5.7', minutes: null }],
  ['a node that is not Ready', { annotations: {}, ip: '10.244.5.7', ready: 'Unknown' }],
])('reports nothing for %s', async (_, state) => {
  expect(await found(state)).toEqual([]);
});

it.each([[/\/endpoints\?/], [/Pending/], [/FailedCreatePodSandBox/]])(
  'is not ok if %s takes too long, but still finds the problems of nodes',
  async slow => {
    expect(await examined({ slow, pod: pod(creating) })).toMatchObject({
      findings: [],
      notExamined: [{ examination: 'pod-network' }],
    });
    expect(await found({ slow, annotations: {} })).toHaveLength(1);
  },
);
