import { expect, it } from 'vitest';
import type { Arguments } from '../../../source/installer';
import { certified } from './certified';
import { RenewHost } from './renew-host';
import { renewalWork } from './work';

it("the command that renews a worker's certificate keeps its container runtime", async () => {
  const items = ['containerd://1.6.33', 'docker://20.10.24', 'containerd://1.7.24'].map(
    (containerRuntimeVersion, at) => ({
      metadata: { name: `worker${at + 1}` },
      status: { conditions: [], nodeInfo: { containerRuntimeVersion } },
    }),
  );
  const host = new RenewHost(await certified({ age: 1 }));
  host.respond(/\/api\/v1\/nodes$/, {
    status: 200,
    headers: {},
    body: JSON.stringify({ items }),
    roundTripMs: 1,
  });
  const { notes } = await renewalWork(host, { command: 'certs renew' } as Arguments);
  expect(notes?.slice(-4)).toEqual([
    expect.stringMatching(/^worker2: not Ready/),
    expect.stringMatching(/^kube-el7-install join-command .* kubelet-start\|'$/),
    expect.stringMatching(/^worker1 and worker3: not Ready/),
    expect.stringContaining("kubelet-start --cri-socket=unix:///run/containerd/containerd.sock|'"),
  ]);
}, 600_000);
