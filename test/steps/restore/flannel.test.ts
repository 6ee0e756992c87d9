import { beforeAll, expect, it } from 'vitest';
import { restoreFinish } from '../../../source/steps/restore/start';
import { FakeHost } from '../../support/fake-host';
import { recorded, recordOf } from '../../diagnosis/recorded';
import { SNAPSHOT } from './restore-host';

beforeAll(recorded);

/** The arguments of the programs that the last step runs. `api` has the cluster's objects by their paths. */
async function commands(source: string, api: Record<string, object> = {}): Promise<readonly string[]> {
  const attempt = { id: '20261125T181553Z', source, revision: 500, known: 900, own: '' };
  const host = new FakeHost().respond(/:6443\//, ({ url }) => {
    const found = api[new URL(url).pathname];
    return { status: found ? 200 : 404, headers: {}, body: JSON.stringify(found ?? {}), roundTripMs: 1 };
  });
  const step = restoreFinish(recordOf(3), attempt);
  return step
    .plan(await step.probe(host))
    .flatMap(change => (change.kind === 'run' ? change.command.args.join(' ') : []));
}

it('flannel is restarted before the restore of a snapshot is recorded, without a wait for lost nodes', async () => {
  expect(await commands(SNAPSHOT)).toEqual([
    expect.stringMatching(/ delete pods --namespace kube-system --selector app=flannel --wait=false$/),
    expect.stringContaining(' annotate namespace '),
  ]);
});

it("flannel is not restarted again, or after a restore from the host's own data", async () => {
  const annotations = { 'kube-el7-install/restored': `20261125T181553Z from ${SNAPSHOT}, revision 500` };
  const noted = { '/api/v1/namespaces/kube-system': { metadata: { annotations } } };
  expect(await commands(SNAPSHOT, noted)).toEqual([]);
  expect(await commands('member')).toEqual([expect.stringContaining(' annotate namespace ')]);
});

it.each([
  ['v1/validating', 'pods', false],
  ['v1/mutating', '*', false],
  ['v1beta1/mutating', '*/*', false],
  ['v1/validating', 'pods/exec', true],
  ['v1/validating', 'ingresses', true],
])(
  "flannel's pods are deleted only if no webhook can refuse new ones: %s for %s",
  async (kind, resource, deleted) => {
    const items = [{}, { webhooks: [{}, { rules: [{ resources: [resource] }] }] }];
    const api = { [`/apis/admissionregistration.k8s.io/${kind}webhookconfigurations`]: { items } };
    expect((await commands(SNAPSHOT, api)).some(one => one.includes(' delete '))).toBe(deleted);
  },
);
