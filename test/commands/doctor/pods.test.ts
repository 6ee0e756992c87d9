import { describe, expect, it } from 'vitest';
import type { Found } from '../../../source/diagnosis/health/findings';
import { pods } from '../../../source/commands/doctor/examinations/nodes';
import { dockerRuntime } from '../../../source/runtime/docker';

const codes = (found: readonly Found[]): readonly string[] => found.map(({ code }) => code);
const NOW = new Date('2026-12-19T12:00:00Z');

describe('system pods', () => {
  const crashed = (minutes: number, lasted: number) => {
    const finished = NOW.getTime() - minutes * 60_000;
    const at = (ms: number): string => new Date(ms).toISOString();
    const terminated = {
      exitCode: 255,
      reason: 'Error',
      startedAt: at(finished - lasted * 60_000),
      finishedAt: at(finished),
    };
    return { name: 'kube-scheduler', ready: false, restartCount: 7, state: {}, lastState: { terminated } };
  };
  const judge = (container: object, name = 'kube-scheduler-master2') =>
    pods.judge(
      {
        now: NOW,
        ready: [],
        refused: [],
        tried: [],
        token: undefined,
        stalled: [],
        pods: [
          {
            metadata: { name },
            spec: { nodeName: 'master2', containers: [] },
            status: { containerStatuses: [container as ReturnType<typeof crashed>] },
          },
        ],
      },
      dockerRuntime,
    );

  it('are reported if a container restarts repeatedly', () => {
    const [found] = judge(crashed(12, 3));
    expect(found?.code).toBe('pod-restarts');
    expect(found?.message).toBe(
      'The container kube-scheduler of kube-scheduler-master2 on master2 has restarted 7 times, the last time 12 minutes ago (Error, exit code 255).',
    );
    expect(codes(judge({ ...crashed(12, 3), state: { waiting: { reason: 'CrashLoopBackOff' } } }))).toEqual([
      'pod-crashing',
    ]);
  });

  it('are reported once for a node on which they stopped together', () => {
    const pod = (name: string, nodeName: string, minutes: number, state = {}) => ({
      metadata: { name: `${name}-1` },
      spec: { nodeName, containers: [] },
      status: { containerStatuses: [{ ...crashed(minutes, 3), name, state }] },
    });
    const all = [
      ...['etcd-cluster', 'etcd-backup', 'kube-proxy', 'kube-apiserver'].map(name =>
        pod(name, 'master1', 12),
      ),
      pod('kube-scheduler', 'master1', 2),
      pod('coredns', 'master1', 12, { waiting: { reason: 'CrashLoopBackOff' } }),
      pod('kube-proxy', 'worker1', 12),
    ];
    const found = pods.judge(
      {
        now: NOW,
        ready: [],
        refused: [],
        tried: [],
        token: undefined,
        stalled: [],
        pods: all,
      },
      dockerRuntime,
    );
    expect(found.map(({ message }) => message.split(/ of | stopped/)[0])).toEqual([
      '3 containers on master1',
      ...['kube-scheduler', 'coredns', 'kube-proxy'].map(name => `The container ${name}`),
    ]);
  });

  it("are not reported with a kubelet's own text in the command to copy", () => {
    expect(JSON.stringify(judge({ ...crashed(12, 3), name: '$(reboot)' }))).not.toContain('reboot');
  });

  it('are not reported for a keepalived that was stopped on purpose, as twice in an upgrade', () => {
    const failed = { ...crashed(4, 2), name: 'keepalived' };
    const terminated = { ...failed.lastState.terminated, exitCode: 0, reason: 'Completed' };
    const stopped = { ...failed, lastState: { terminated } };
    const looping = { ...stopped, state: { waiting: { reason: 'CrashLoopBackOff' } } };

    expect([stopped, failed, looping].map(one => codes(judge(one, 'keepalived-master2')))).toEqual([
      ['ok'],
      ['pod-restarts'],
      ['pod-crashing'],
    ]);
    // A failed liveness probe also ends a container with exit code 0.
    expect(codes(judge({ ...stopped, name: 'kube-scheduler' }))).toEqual(['pod-restarts']);
  });

  it.each([
    ['it ran for days before, as before a restart of its host', crashed(12, 5000), undefined],
    ['that was days ago', crashed(3000, 3), undefined],
    ["it is somebody else's", crashed(12, 3), 'metrics-server-1'],
  ])('are not reported for a restart if %s', (_, container, name) => {
    expect(codes(judge(container, name))).toEqual(['ok']);
  });

  it.each([
    ['for ten minutes', 10, ['master2'], 'pod-waiting'],
    ['for a minute', 1, ['master2'], 'ok'],
    ['on a node that is not Ready', 10, [], 'ok'],
  ])('are reported only after a long wait on a Ready node: %s (%s min)', (_, minutes, ready, code) => {
    const state = { waiting: { reason: 'CreateContainerConfigError' } };
    const status = {
      startTime: new Date(NOW.getTime() - minutes * 60_000).toISOString(),
      containerStatuses: [{ name: 'kube-scheduler', ready: false, restartCount: 0, state }],
    };
    const pod = {
      metadata: { name: 'kube-scheduler-master2' },
      spec: { nodeName: 'master2', containers: [] },
      status,
    };
    expect(
      codes(
        pods.judge(
          { now: NOW, ready, refused: [], tried: [], token: undefined, stalled: [], pods: [pod] },
          dockerRuntime,
        ),
      ),
    ).toEqual([code]);
  });
});
