import { expect, it } from 'vitest';
import { migrateRecipe } from '../../../source/commands/migrate/recipe';
import { resetRecipe } from '../../../source/commands/reset/recipe';
import { undoRecipe } from '../../../source/commands/undo/recipe';
import { ownWorkloads } from '../../../source/cluster/workloads/leaving';
import { KUBELET_CLIENT, KUBELET_CONF } from '../../../source/hosts/paths';
import { MigratingHost } from '../../commands/migrate/migrating-host';
import { ResetHost } from '../../commands/reset/reset-host';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { loadSettings, NO_INPUTS } from '../../../source/inputs/load';

const pod = {
  metadata: { name: 'db-0', namespace: 'shop', ownerReferences: [{ kind: 'StatefulSet', controller: true }] },
  spec: { containers: [], volumes: [{ name: 'data', emptyDir: {} }] },
};
const withPod = host => host.respond(/v1\/pods\?/, answer({ items: [pod] }));
const serving = host =>
  withPod(host)
    .respond(/v1\/nodes\/\w+$/, answer({ metadata: { name: 'master1' } }))
    .respond(/persistentvolumes$/, answer({ items: [] }));
const named = expect.objectContaining({
  code: 'data-loss',
  level: 'warning',
  message: expect.stringContaining('shop/db-0 (emptyDir data)'),
});

async function losses(recipe, host, args = {}, shared = {}) {
  const { settings } = await (recipe === migrateRecipe
    ? recipe.settings(host, args)
    : loadSettings({ ...NO_INPUTS, registry: 'optional' }, new FakeHost()));
  const checks = await recipe.checks(settings, new Map(), args, shared);
  return checks.find(({ id }) => id === 'losses').run(host);
}

it('runtime migrate names the local data of the pods that it evicts', async () => {
  const host = withPod(new MigratingHost());
  expect(await losses(migrateRecipe, host)).toEqual([named]);
  host.others = [];
  expect(await losses(migrateRecipe, host)).toMatchObject([{ level: 'ok' }]);
});

it('reset names the local data on a master', async () => {
  const host = serving(new ResetHost());
  expect(await losses(resetRecipe, host)).toContainEqual(named);
});

it("a worker asks with its kubelet's identity", async () => {
  const conf = 'kind: Config\nclusters:\n- name: a\n  cluster:\n    server: https://10.0.0.100:6443\n';
  const host = serving(new FakeHost({ [KUBELET_CONF]: conf }));
  host.respond(
    ({ url, certFile }) => certFile !== KUBELET_CLIENT || !url.includes('10.0.0.100'),
    answer('', 401),
  );
  const found = await ownWorkloads(
    host,
    { own: { hostname: 'worker1' }, role: { kind: 'worker' } },
    { started: false },
  );
  expect(found).toMatchObject({ pods: [pod], unanswered: [] });
});

it.each([
  [false, 'inactive', 1],
  [true, 'active', 1],
  [true, 'inactive', undefined],
])(
  'a worker without an answer, whose reset has started (%s) and whose kubelet is %s, has %s open questions',
  async (started, kubelet, open) => {
    const conf = 'kind: Config\nclusters:\n- name: a\n  cluster:\n    server: https://10.0.0.100:6443\n';
    const host = new FakeHost({ [KUBELET_CONF]: conf }).answer(/^systemctl show/, `ActiveState=${kubelet}\n`);
    host.respond(/nodes/, { error: 'ENOENT' });
    const found = await ownWorkloads(
      host,
      { own: { hostname: 'worker1' }, role: { kind: 'worker' } },
      { started },
    );
    expect(found?.unanswered.length).toBe(open);
  },
);

it('undo of an installation names the cluster, and the local data of its pods', async () => {
  const cluster = {
    membership: { own: { hostname: 'a' }, role: { kind: 'master' } },
    keptData: { isKept: true, path: '/kept' },
  };
  const workloads = { hostname: 'a', node: { metadata: {} }, pods: [pod], volumes: [], unanswered: [] };
  const state = Promise.resolve({ kind: 'runs', cluster, workloads });
  expect(await losses(undoRecipe, new FakeHost(), {}, { state })).toMatchObject([
    { code: 'data-loss' },
    named,
  ]);
});
