import { describe, expect, it } from 'vitest';
import { placementOf } from '../../../source/cluster/workloads/classify';
import { drainLosses, removalLosses } from '../../../source/cluster/workloads/losses';
import { readWorkloads } from '../../../source/cluster/workloads/read';

const node = { metadata: { name: 'w1', labels: { 'kubernetes.io/hostname': 'w1.lan', disk: 'ssd7' } } };
const pod = (
  name,
  volumes = [],
  { kind = 'ReplicaSet', namespace = 'shop', phase = 'Running', ...spec } = {},
) => ({
  metadata: { name, namespace, ownerReferences: kind ? [{ kind, name: 'web', controller: true }] : [] },
  spec: { containers: [], volumes, ...spec },
  status: { phase },
});
const cache = { name: 'cache', emptyDir: {} };
const claim = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
const on = (key, ...values) => ({
  nodeAffinity: {
    required: { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values }] }] },
  },
});
const volume = spec => ({
  metadata: { name: 'pv1' },
  spec: { claimRef: { namespace: 'shop', name: 'data' }, ...spec },
});
const workloads = (pods, volumes = []) => ({ hostname: 'w1', node, pods, volumes, unanswered: [] });
const lost = findings => findings.filter(({ code }) => code === 'data-loss').map(({ message }) => message);

describe('the class of a pod', () => {
  it.each([
    ['moves', pod('a')],
    ['bare', pod('a', [], { kind: '' })],
    ['daemon', pod('a', [], { kind: 'DaemonSet' })],
    ['ended', pod('a', [], { phase: 'Succeeded' })],
    ['pinned', pod('a', [], { tolerations: [{}] })],
  ])('is %s', (placement, one) => expect(placementOf(one)).toBe(placement));
});

describe('a drain', () => {
  it.each([
    [cache, 'emptyDir cache'],
    [{ name: 'scratch', ephemeral: {} }, 'ephemeral volume scratch'],
    [{ name: 'db', hostPath: { path: '/srv/db' } }, 'hostPath /srv/db'],
    [claim, 'hostPath /mnt of pv1'],
  ])('names %j', (one, text) => {
    const found = drainLosses(workloads([pod('a', [one])], [volume({ hostPath: { path: '/mnt' } })]));
    expect(lost(found)).toEqual([expect.stringContaining(`shop/a (${text})`)]);
  });

  it("loses nothing of pods that stay, of sockets, of what is only read, and of the cluster's own pods", () => {
    const containers = [{ volumeMounts: [{ name: 'tz', readOnly: true }] }];
    const pods = [
      pod('bare', [cache], { kind: '' }),
      pod('agent', [cache], { kind: 'DaemonSet' }),
      pod('build', [{ name: 's', hostPath: { path: '/var/run/docker.sock' } }]),
      pod('clock', [{ name: 'tz', hostPath: { path: '/etc/localtime' } }], { containers }),
      pod('coredns-1', [cache], { namespace: 'kube-system' }),
    ];
    expect(drainLosses(workloads(pods))).toEqual([]);
  });

  const mounted = (...paths) => ({
    containers: [{ volumeMounts: paths.map(mountPath => ({ name: 'cache', mountPath })) }],
  });
  const declaring = annotations => {
    const one = pod('a', [cache]);
    return { ...one, metadata: { ...one.metadata, annotations } };
  };
  const SAFE = 'cluster-autoscaler.kubernetes.io/safe-to-evict';

  it.each([
    ['in memory', pod('a', [{ name: 'shm', emptyDir: { medium: 'Memory' } }]), 0],
    ['at /tmp', pod('metrics-server', [cache], mounted('/tmp')), 0],
    ['at /tmp and at /data', pod('a', [cache], mounted('/tmp', '/data')), 1],
    ['below /tmp', pod('a', [cache], mounted('/tmp/kafka-logs')), 1],
    ['of a pod that is safe to evict', declaring({ [SAFE]: 'true' }), 0],
    ['of a pod that is not', declaring({ [SAFE]: 'false' }), 1],
    ['that is declared as safe', declaring({ [`${SAFE}-local-volumes`]: 'logs,cache' }), 0],
    ['beside one that is', declaring({ [`${SAFE}-local-volumes`]: 'logs' }), 1],
  ])('counts an emptyDir %s', (_, one, count) => {
    expect(lost(drainLosses(workloads([one])))).toHaveLength(count);
  });

  it("does not take a site's pod for the cluster's because of its name", () => {
    expect(lost(drainLosses(workloads([pod('coredns-1', [cache])])))).toHaveLength(1);
  });

  it('warns of a pod that waits for its local volume, which is no loss', () => {
    const found = drainLosses(workloads([pod('a', [claim])], [volume(on('kubernetes.io/hostname', 'w1'))]));
    expect(found.map(({ message }) => message)).toEqual([expect.stringContaining('shop/a (pv1)')]);
    expect(lost(found)).toEqual([]);
  });

  it('stays readable with hundreds of pods', () => {
    const many = make => Array.from({ length: 300 }, (_, at) => make(at));
    const pods = [
      ...many(at => pod(`web-${at}`, [cache])),
      ...many(at => pod('job', [cache], { namespace: `team${at}` })),
    ];
    const [message] = lost(drainLosses(workloads(pods)));
    expect(message).toMatch(
      /300 pods of ReplicaSet shop\/web \(emptyDir cache\), team0\/job .* and 289 more$/,
    );
    expect(message.length).toBeLessThan(600);
  });
});

describe('the removal of a node', () => {
  it('names bare pods, and the data of pods that a drain would leave', () => {
    const pods = [pod('bare', [], { kind: '' }), pod('agent', [cache], { kind: 'DaemonSet' })];
    expect(lost(removalLosses(workloads(pods)))).toEqual([
      expect.stringContaining('shop/agent (emptyDir cache)'),
      expect.stringMatching(/no controller.*shop\/bare/),
    ]);
  });

  it.each([
    ['DaemonSet', '/var/log', 0],
    ['DaemonSet', '/opt/cni/bin', 0],
    ['DaemonSet', '/var/lib/longhorn', 1],
    ['ReplicaSet', '/var/log/shop', 1],
  ])('gives up what a %s writes to %s: %i', (kind, path, count) => {
    const pods = [pod('a', [{ name: 'h', hostPath: { path } }], { kind })];
    expect(lost(removalLosses(workloads(pods)))).toHaveLength(count);
  });

  it.each([
    [on('kubernetes.io/hostname', 'w1.lan'), 1],
    [on('topology.topolvm.io/node', 'w1'), 1],
    [{ local: { path: '/mnt' }, ...on('disk', 'ssd7') }, 1],
    [{ local: { path: '/mnt' }, ...on('kubernetes.io/hostname', 'w2') }, 0],
    [on('kubernetes.io/hostname', 'w1', 'w2'), 0],
    [{ nfs: {} }, 0],
  ])('gives up the volume %j: %i', (spec, count) => {
    expect(lost(removalLosses(workloads([], [volume(spec)])))).toHaveLength(count);
  });
});

describe('reading the workloads', () => {
  const answers = {
    '/api/v1/nodes/w1': node,
    '/api/v1/pods': { items: [pod('a', [claim])] },
    '/api/v1/namespaces/shop/persistentvolumeclaims/data': { spec: { volumeName: 'pv1' } },
    '/api/v1/persistentvolumes/pv1': volume(on('kubernetes.io/hostname', 'w1')),
  };
  const read = silent => {
    const request = async ({ url }) => {
      const { pathname } = new URL(url);
      return pathname === silent
        ? { error: 'timeout' }
        : { status: 200, body: JSON.stringify(answers[pathname]) };
    };
    return readWorkloads({ request }, { address: '127.0.0.1' }, 'w1', { volumes: 'claimed' });
  };

  it("finds a pod's volume by its claim", async () => {
    expect(lost(removalLosses(await read()))).toEqual([expect.stringContaining('pv1 (claim shop/data)')]);
  });

  it.each(Object.keys(answers))('says what was not checked without an answer for %s', async path => {
    expect(removalLosses(await read(path))).toMatchObject([{ code: 'not-checked', confirm: true }]);
  });
});
