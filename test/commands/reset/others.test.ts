import { describe, expect, it } from 'vitest';
import { ETCD_CLUSTER_ID, STATE } from '../../../source/hosts/paths';
import { apply } from '../../support/apply';
import { KEPT, reset, ResetHost, resetSteps } from './reset-host';

describe('the reset of a master whose kubeconfig names a load balancer', () => {
  /** Only the apiservers that match `answering` answer kubectl. */
  function answeringOnly(answering: RegExp): ResetHost {
    return new ResetHost().answer(({ file, args }) => file === 'kubectl' && !answering.test(args.join(' ')), {
      code: 1,
      stderr: 'Error from server (Timeout)',
    });
  }

  it.each([
    ['the load balancer still sends requests to this master', /--server=https:\/\/10\.0\.0\.[23]:6443 /],
    ['only the last of the other apiservers answers', /--server=https:\/\/10\.0\.0\.3:6443 /],
    ['only the load balancer reaches the others', /^(?!.*--server)/],
  ])('deletes the node and keeps its etcd stopped if %s', async (_, answering) => {
    const host = answeringOnly(answering);
    await reset(host);
    expect(host.nodes).toEqual(['master2', 'master3', 'worker1']);
    expect(host.turns.get('master1')).toBe('wait');
  });
});

it('reset asks no further apiserver once one has said that the node is gone', async () => {
  const host = new ResetHost();
  await reset(host);
  const asked = host.calls.filter(({ what }) => /^kubectl .* get node /.test(what));
  expect(asked.filter(({ what }) => !what.includes('--server=https://10.0.0.2:6443'))).toEqual([]);
});

it('reset removes the objects and tokens that interrupted steps have left', async () => {
  const left = ['former-objects', 'lost-object', 'kubeadm-phase', 'kubeadm-token'];
  const host = new ResetHost();
  for (const name of left) host.put(`${STATE}/${name}.yaml`, 'kind: ConfigMap\n');
  await reset(host);
  expect(left.filter(name => host.text(`${STATE}/${name}.yaml`) !== undefined)).toEqual([]);
});

it("reset says how to continue if etcd's data cannot be copied", async () => {
  const host = new ResetHost();
  const step = (await resetSteps(host)).find(({ id }) => id === 'etcd-data');
  const failure = { code: 'command-failed', message: 'cp: No space left on device' };
  const report = await step?.diagnose?.(host, failure);
  expect(report).toMatchObject(failure);
  expect(report?.hint).toMatch(new RegExp(`df -h ${KEPT}.* delete /var/lib/etcd/member\\.`));
});

it("reset --keep-nothing leaves an operator's copies of etcd's data, also with names like ours", async () => {
  const copies = (...ends: readonly string[]) =>
    ends.map(end => `/var/lib/etcd/member.before-${end}/snap/db`);
  const theirs = copies('upgrade', 'restore', '20260101', '20260101120000');
  // A learner's attempt is its member ID, without leading zeros.
  const byMemberId = ['8e9e05c52164694d', 'e9e05c52164694d.1795630560'];
  const ours = copies('restore-20261125T181553Z', '1795630553000.1795630560', ...byMemberId);
  const host = new ResetHost();
  for (const path of [...theirs, ...ours]) host.put(path, 'data');
  await apply(await resetSteps(host, false), host);
  expect([...theirs, ...ours].filter(path => host.text(path) !== undefined)).toEqual(theirs);
});

it.each([
  [[]],
  [['20261120T000000Z-scheduled-prod2-9f3a.db', '20261120T000000Z-scheduled-prod2-9f3a.json', 'nightly.db']],
])(
  'reset --keep-nothing deletes the snapshots that other masters have copied here, and leaves %j',
  async theirs => {
    const directory = '/var/lib/etcd/kube-el7-install-snapshots';
    const ours = ['before-readd-master3', 'scheduled-10.0.0.100-c1'].flatMap(name =>
      ['db', 'json', 'sha256'].map(end => `20261120T000000Z-${name}.${end}`),
    );
    const host = new ResetHost().put(ETCD_CLUSTER_ID, 'c1\n');
    for (const name of [...theirs, ...ours]) host.put(`${directory}/${name}`, 'data');
    await apply(await resetSteps(host, false), host);
    expect(await host.list(directory)).toEqual(theirs.length === 0 ? undefined : theirs);
  },
);
