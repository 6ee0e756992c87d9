import { describe, expect, it } from 'vitest';
import { ownLogCause } from '../../source/diagnosis/log-cause';
import { dockerRuntime } from '../../source/runtime/docker';
import { FakeHost } from '../support/fake-host';

const CRASH = '2026-12-26 13:00:00.000000 C | etcdmain: walpb: crc mismatch\n';
const STARTS = '2026-12-26 13:00:01.000000 I | etcdmain: etcd Version: 3.4.13\n';

interface Container {
  readonly attempt: number;
  readonly status: string;
  readonly log: string;
}

const crashed = (attempt: number): Container => ({ attempt, status: 'Exited (1) 1 second ago', log: CRASH });
const running = (attempt: number): Container => ({ attempt, status: 'Up 1 second', log: STARTS });
const idOf = ({ attempt }: Container) => String(attempt).repeat(64);
const lineOf = (one: Container) => `${idOf(one)} k8s_etcd_etcd-cluster-master1_kube-system_u_${one.attempt}`;

/** A host with these etcd containers at each query, the latest first. The last state repeats. */
function hostWith(...states: readonly (readonly Container[])[]) {
  let looks = 0;
  const now = () => states[Math.min(looks, states.length) - 1] ?? [];
  const host = new FakeHost()
    .answer(/^docker ps .*_etcd-init/, '')
    .answer(/^docker ps .*_etcd-cluster/, () => {
      looks += 1;
      return now()
        .map(one => `${lineOf(one)} ${one.status}\n`)
        .join('');
    })
    .answer(/^docker ps -a /, () => now().map(lineOf).join('\n'))
    .answer(/^docker logs /, ({ args }) => now().find(one => args.includes(idOf(one)))?.log ?? '');
  return { host, looks: () => looks };
}

describe("the cause of this host's etcd crash", () => {
  it.each<readonly [string, Container]>([
    ['created', { attempt: 1, status: 'Created', log: '' }],
    ['started', running(1)],
  ])('is found although the kubelet has just %s the next container', async (_, next) => {
    const { host } = hostWith([next, crashed(0)], [next, crashed(0)], [crashed(1)]);
    expect((await ownLogCause(host, dockerRuntime, 0))?.code).toBe('etcd-log-damaged');
  });

  it('is not taken from an earlier container while the latest one keeps running', async () => {
    const { host } = hostWith([running(1), crashed(0)]);
    expect(await ownLogCause(host, dockerRuntime, 0)).toBeUndefined();
  });

  it('is not waited for if no container has crashed', async () => {
    const { host, looks } = hostWith([running(1), { ...running(0), status: 'Exited (0) 1 hour ago' }]);
    expect(await ownLogCause(host, dockerRuntime, 0)).toBeUndefined();
    expect(looks()).toBe(1);
  });
});
