import { expect, it } from 'vitest';
import { leaves } from '../../../source/steps/node/drain';

it.each([
  ['kube-controller-manager', false],
  ['before-first-apply', true],
])('a pod whose nodeName belongs to %s leaves its node: %s', (manager, expected) => {
  const metadata = {
    name: 'web-1',
    ownerReferences: [{ kind: 'ReplicaSet', name: 'web', controller: true }],
    managedFields: [{ manager, fieldsV1: { 'f:spec': { 'f:nodeName': {} } } }],
  };
  expect(leaves({ metadata })).toBe(expected);
});
