import { expect, it } from 'vitest';
import { automaticRenewals, RENEWAL_ANNOTATION } from '../../source/cluster/renewals';
import { printResult } from '../../source/commands/run/process-context';
import { given } from '../commands/run/ports';
import { FakeHost } from '../support/fake-host';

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
  printResult(given, { print: text => (printed += text) }, {}, ['worker1  v1.20.2\x1b[2J\x1b]0;x\x07']);
  expect(printed).toBe('worker1  v1.20.2\n');
});
