import { expect, it } from 'vitest';
import { attachedState } from '../../source/screens/state';
import { endRows, foldedRows } from '../../source/screens/summary/rows';
import { lost } from './support/diagnoses';

it.each([
  ['prepare', 1, 'master1 is prepared'],
  ['prepare', 0, 'master1 was prepared already'],
  ['readd-member', 1, 'All etcd members are up to date'],
] as const)('a run of %s with %i changes, that one is attached to, came to: %s', (command, changed, text) => {
  const state = attachedState('p', { columns: 80, rows: 24 }, 0);
  const end = { outcome: 'succeeded', changed, unchanged: 0, ms: 1 } as const;
  const [first = []] = endRows({ ...state, run: { ...state.run, command, host: 'master1', end } });
  expect(first.map(part => part.text).join('')).toContain(text);
});

it.each([
  [1, false],
  [3, true],
])('a restored cluster of %i masters is told to replace the others: %s', (masters, told) => {
  const state = attachedState('p', { columns: 80, rows: 24 }, 0);
  const [restored] = lost.sources ?? [];
  if (restored === undefined) throw new Error('there is no source');
  const end = { outcome: 'succeeded', changed: 1, unchanged: 0, ms: 1 } as const;
  const rows = endRows({
    ...state,
    aim: { restored },
    examination: { found: { ...lost, members: lost.members.slice(0, masters) } },
    run: { ...state.run, command: 'readd-member', end },
  });
  expect(JSON.stringify(rows).includes('Replace the other masters')).toBe(told);
});

it('the summary of a large cluster is cut to the masters and the workers that are not Ready', () => {
  const { run } = attachedState('p', { columns: 80, rows: 24 }, 0);
  const nodes = Array.from({ length: 200 }, (_, at) => ({
    ...{ name: `node${at}`, address: `10.0.0.${at}`, version: 'v1.20.2' },
    roles: at > 196 ? 'master' : 'worker',
    status: at % 50 === 9 ? 'NotReady' : 'Ready',
  }));
  const summary = { nodes, kubeconfig: '', join: { command: '', file: '' }, certificates: [], notes: [] };
  const rows = foldedRows(
    { ...run, end: { outcome: 'succeeded', changed: 1, unchanged: 0, ms: 1, summary } },
    80,
  );
  const text = JSON.stringify(rows);
  expect(rows.length).toBeLessThan(22);
  expect(text.match(/(?<=node)\d+/g)).toEqual(['197', '198', '199', '9', '59', '109']);
  expect(text).toContain('194 more, 193 of them Ready');
});
