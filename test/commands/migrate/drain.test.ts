import { expect, it } from 'vitest';
import { leaves } from '../../../source/commands/migrate/steps/drain';

it.each([
  [{}, false],
  [{ effect: 'NoSchedule' }, false],
  [{ key: 'node.kubernetes.io/unschedulable' }, false],
  [{ effect: 'NoExecute' }, true],
  [{ key: 'node-role.kubernetes.io/master', effect: 'NoSchedule' }, true],
])(
  'a pod is evicted only if it cannot come back to the cordoned node: with %j, %s',
  (toleration, evicted) => {
    const metadata = { name: 'operator-1', ownerReferences: [{ kind: 'ReplicaSet', name: 'operator' }] };
    expect(leaves({ metadata, spec: { containers: [], tolerations: [toleration] } })).toBe(evicted);
  },
);
