import { expect, it } from 'vitest';
import { rotateKeepalived } from '../../../../source/commands/certs/rotate/steps/keepalived';
import type { Rotation } from '../../../../source/commands/certs/rotate/rotation';
import { CLUSTER_CA, KEEPALIVED_MANIFEST } from '../../../../source/hosts/paths';
import { FakeHost } from '../../../support/fake-host';
import { MASTERS } from '../../install/etcd-host';

const [here] = MASTERS;

it.each([
  [`    kube-el7-install/ca: ${'0'.repeat(64)}\n`, ['write', 'await']],
  ['', []],
])('a single master restarts keepalived only for an old CA annotation: %j', async (annotation, changes) => {
  const host = new FakeHost();
  host.put(CLUSTER_CA.certPath, 'new');
  host.put(KEEPALIVED_MANIFEST, `kind: Pod\nmetadata:\n  annotations:\n${annotation}`);
  const step = rotateKeepalived({ here, masters: [here], settings: {} } as unknown as Rotation, here);
  expect(step.plan(await step.probe(host)).map(({ kind }) => kind)).toEqual(changes);
});
