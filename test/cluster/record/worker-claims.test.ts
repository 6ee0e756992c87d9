import { expect, it } from 'vitest';
import { kubeletCertificates } from '../../../source/cluster/certificates/kubelets';
import { apiAccess } from '../../../source/cluster/access';
import { notUpgraded } from '../../../source/cluster/record/control-plane-version';
import { automaticRenewals, RENEWAL_ANNOTATION } from '../../../source/cluster/certificates/renewals';
import { logCauseOf } from '../../../source/diagnosis/log-cause';
import { printResult } from '../../../source/run/process-context';
import { internalAddress } from '../../../source/kubernetes/masters/node';
import { dockerRuntime } from '../../../source/runtime/docker';
import { given } from '../../run/ports';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';

const here = { hostname: 'master1', address: '10.0.0.1' };
const annotations = { [RENEWAL_ANNOTATION]: '2026-12-01T00:00:00Z 0 - p m' };
const node = (name: string) => ({ metadata: { name, annotations }, status: {} });

it("a worker's annotation is not taken for a renewal", async () => {
  const body = JSON.stringify({ items: [node('master1'), node('worker1')] });
  const host = new FakeHost().respond(/nodes$/, { status: 200, headers: {}, roundTripMs: 1, body });
  expect(await automaticRenewals(host, { here, masters: [here] })).toMatchObject([{ hostname: 'master1' }]);
});

it("escape codes in a node's text do not reach the terminal", () => {
  let printed = '';
  printResult(given, { print: text => (printed += text) }, {}, ['worker1  v1.20.2\x1b[2J\x1b]0;x\x07\ra\nb']);
  expect(printed).toBe('worker1  v1.20.2 a b\n');
});

it("a node's address is used only if it is one", () => {
  const addresses = [{ type: 'InternalIP', address: '10.0.0.9 $(reboot)' }];
  expect(internalAddress({ ...node('worker1'), status: { addresses } }, '')).toBeUndefined();
});

it("a worker's pod is not taken for an apiserver", async () => {
  const pod = (nodeName: string, tag: string) => ({
    spec: { nodeName, containers: [{ image: `x:${tag}` }] },
  });
  const items = [pod('master1', 'v1.20.2'), pod('worker1', 'v9.9.9')];
  const host = new FakeHost().respond(/pods/, answer({ items }));
  expect(await notUpgraded(host, { here, masters: [here] })).toBeUndefined();
});

it.each([
  ['master2', 'etcd-log-damaged'],
  ['worker1', undefined],
])("the log of a pod with the name of master2's etcd on %s gives the cause %s", async (nodeName, code) => {
  const host = new FakeHost()
    .answer(/ logs etcd-cluster-master2 /, '')
    .answer(/ logs etcd-init-master2 /, 'panic: walpb: crc mismatch\n')
    .respond(/pods\/etcd-init-master2$/, answer({ spec: { nodeName } }));
  const ready = { ...node('master2'), status: { conditions: [{ type: 'Ready', status: 'True' }] } };
  const second = { hostname: 'master2', address: '10.0.0.2' };
  expect(
    (await logCauseOf(host, here, second, { answer: { healthy: false }, node: ready }, dockerRuntime))?.code,
  ).toBe(code);
});

it.each(['1e300', '1x'])("a kubelet's certificate that expires in %s seconds has no date", async value => {
  const body = `kubelet_certificate_manager_client_ttl_seconds ${value}\n`;
  const host = new FakeHost().respond(/proxy\/metrics$/, { ...answer({}), body });
  expect(await kubeletCertificates(host, apiAccess(here), [node('worker1')], new Date())).toEqual([
    { hostname: 'worker1', answers: true, certificate: undefined },
  ]);
});
