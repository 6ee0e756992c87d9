import { beforeAll, expect, it } from 'vitest';
import { workloads } from '../../../source/commands/masters/checks';
import { forget } from '../../../source/steps/masters/remove-master';
import { answer } from '../../support/http-answer';
import { MASTERS } from '../install/etcd-host';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { RenewHost } from '../certs/renew-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

it("names the site's pods and local volumes on a master that is removed", async () => {
  const pod = (name: string, more = {}, phase = 'Running') => ({
    metadata: { name, namespace: 'a', ...more },
    status: { phase },
  });
  const pods = [
    pod('shop'),
    pod('coredns-1'),
    pod('backup', {}, 'Succeeded'),
    pod('agent', { ownerReferences: [{ kind: 'DaemonSet' }] }),
    pod('etcd', { annotations: { 'kubernetes.io/config.mirror': '' } }),
  ];
  const volumes = ['master3', 'master30'].map(node => ({
    metadata: { name: `on-${node}` },
    spec: { nodeAffinity: { values: [node] } },
  }));
  const host = new RenewHost(installed)
    .respond(/v1\/pods\?/, answer({ items: pods }))
    .respond(/persistentvolumes/, answer({ items: volumes }));
  const found = await workloads(['Master3']).run(host);
  expect(found.map(({ message }) => message.split(': ')[1])).toEqual(['a/shop', 'on-master3']);
});

it.each([
  [{ deletionTimestamp: 'now' }, true],
  [{}, false],
])('blames the finalizers of a node with %j: %s', async (metadata, blames) => {
  const node = answer({ metadata: { ...metadata, finalizers: ['site/node'] } });
  const host = new RenewHost(installed).respond(/nodes\/master3$/, node);
  const report = await forget(MASTERS[0], MASTERS[2]).diagnose?.(host, { code: 'timed-out', message: '' });
  expect(report?.message.includes('site/node')).toBe(blames);
});
