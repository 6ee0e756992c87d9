import { beforeAll, expect, it } from 'vitest';
import { removeRecipe } from '../../../source/commands/masters/recipe';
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
    pod('coredns-1', { namespace: 'kube-system' }),
    pod('backup', {}, 'Succeeded'),
    pod('agent', { ownerReferences: [{ kind: 'DaemonSet' }] }),
    pod('etcd', { annotations: { 'kubernetes.io/config.mirror': '' } }),
  ];
  const volumes = ['master3', 'master30'].map(node => ({
    metadata: { name: `on-${node}` },
    spec: {
      nodeAffinity: {
        required: {
          nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', values: [node] }] }],
        },
      },
    },
  }));
  const host = new RenewHost(installed)
    .respond(/v1\/pods\?/, answer({ items: pods }))
    .respond(/persistentvolumes/, answer({ items: volumes }));
  const found = await findingsOn(host);
  expect(found.map(({ code, message }) => [code, message.split(': ')[1]])).toEqual([
    [undefined, 'a/shop'],
    ['data-loss', 'a/shop'],
    ['data-loss', 'on-master3'],
  ]);
});

it.each([
  ['Running', 'host-alive'],
  ['Succeeded', undefined],
])('a master whose etcd answers, whose kubelet is silent, and whose pod is %s: %s', async (phase, code) => {
  const node = {
    metadata: { name: 'master3' },
    status: { conditions: [{ type: 'Ready', status: 'Unknown' }] },
  };
  const host = new RenewHost(installed)
    .respond(/nodes\/master3$/, answer(node))
    .respond(
      /v1\/pods\?/,
      answer({ items: [{ metadata: { name: 'db-0', namespace: 'a' }, status: { phase } }] }),
    )
    .respond(/persistentvolumes/, answer({ items: [] }));
  const { refused } = await removeRecipe.work(installed.settings, host, { words: ['master3'] });
  expect(refused?.code).toBe(code);
});

async function findingsOn(host) {
  const args = { words: ['Master3'] };
  const checks = await removeRecipe.checks(installed.settings, new Map(), args, {});
  const own = checks.filter(({ id }) => ['workloads', 'losses'].includes(id));
  return (await Promise.all(own.map(one => one.run(host)))).flat();
}

it('gives no all-clear if the lists time out', async () => {
  const host = new RenewHost(installed).respond(/v1\/pods\?|persistentvolumes/, {
    error: 'no answer within 70 s',
  });
  expect(await findingsOn(host)).toMatchObject([
    { code: 'not-checked', confirm: true, message: expect.stringMatching(/pods.*PersistentVolumes.*70 s/) },
  ]);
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
