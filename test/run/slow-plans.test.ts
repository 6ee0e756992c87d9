import { expect, it } from 'vitest';
import { etcdctl } from '../../source/steps/etcd/etcdctl';
import { pullStep } from '../../source/steps/node/pull-images';
import { waitingOnce } from '../../source/run/preflight';
import { containerdRuntime } from '../../source/runtime/containerd';
import { settings } from '../inputs/load-settings';
import { FakeHost } from '../support/fake-host';

it.each([
  // firewalld rejects single ports with the same error.
  ['connect EHOSTUNREACH', ['2:2381/health', '2:6443/healthz', '3:2381/health']],
  ['connect ECONNREFUSED', ['2:2381/health', '2:2381/metrics', '2:6443/healthz', '3:2381/health']],
])('a plan asks a port only once if there is no route to it: %s', async (error, sent) => {
  const host = new FakeHost().respond(/./, { error });
  const reader = waitingOnce(host);
  for (const end of ['2:2381/health', '2:2381/metrics', '2:6443/healthz', '3:2381/health'])
    expect(await reader.request({ url: `https://10.0.0.${end}` })).toEqual({ error });
  expect(host.calls.map(({ what }) => what.split('10.0.0.')[1])).toEqual(sent);
});

it.each([
  ['inactive', false],
  // systemd 219, for a unit that is not enabled.
  ['unknown', false],
  ['activating', true],
])('a plan waits for containerd only if it starts: %s', async (state, asks) => {
  const pull = pullStep({ id: 'pull', title: 'Pull' }, () => Promise.resolve(['etcd:3']), containerdRuntime);
  for (const step of [pull, etcdctl(await settings({}), containerdRuntime)]) {
    const host = new FakeHost()
      .answer(/./, { code: 1 })
      .answer('systemctl is-active containerd.service', { code: 3, stdout: `${state}\n` });
    expect(step.plan(await step.probe(host))).not.toEqual([]);
    expect(host.calls.some(({ what }) => /^(crictl|ctr) /.test(what))).toBe(asks);
  }
});
