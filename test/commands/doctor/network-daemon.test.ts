import { expect, it } from 'vitest';
import { examineCluster } from '../../../source/commands/doctor';
import { networkDaemon } from '../../../source/commands/doctor/examinations/network-daemon';
import { certified } from '../certs/certified';
import { DoctorHost } from './doctor-host';

const named = (name: string, more = {}) => ({ metadata: { name, namespace: 'kube-system' }, ...more });
const on = (nodes: number) => named('kube-flannel-ds', { status: { desiredNumberScheduled: nodes } });
const installing = { spec: { template: { spec: { volumes: [{ hostPath: { path: '/etc/cni/net.d' } }] } } } };
const NONE = /has no DaemonSet of a pod network/;

it.each<[string, readonly object[], string, RegExp?]>([
  ['flannel was deleted', [named('kube-proxy')], '10-flannel.conflist', NONE],
  ['calico was deleted', [], '10-calico.conflist', NONE],
  ['flannel leaves a node out', [on(2)], '10-flannel.conflist', /only 2 of 3 Ready nodes/],
  ['flannel runs everywhere', [on(3)], '10-flannel.conflist'],
  ['calico takes its place', [on(1), named('calico-node')], '10-calico.conflist'],
  ['an unknown network runs', [named('agent', installing)], '10-flannel.conflist'],
  ['the site routes pods itself', [], '10-bridge.conf'],
])("the pod network's DaemonSet: %s", async (_, daemonSets, file, message) => {
  const host = new DoctorHost(await certified({ age: 0 }))
    .put(`/etc/cni/net.d/${file}`, '{}')
    .answer(/ flanneld\.service$/, 'LoadState=not-found\nActiveState=inactive\n');
  host.daemonSets = daemonSets;
  const { findings, verdict } = await examineCluster(host, { examinations: [networkDaemon] });
  expect(findings.map(one => one.message)).toEqual(message ? [expect.stringMatching(message)] : []);
  expect(verdict).toBe(message ? 'fatal' : 'ok');
});
