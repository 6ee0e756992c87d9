import { beforeAll, expect, it } from 'vitest';
import { recorded } from '../../diagnosis/recorded';
import { installed, type Installed } from '../readd/installed';
import { SNAPSHOT } from '../../steps/restore/restore-host';
import { ANSWER, findings, threeOf, rollBackWork } from './three';

let made: Installed;

beforeAll(async () => {
  [made] = await Promise.all([installed(), recorded()]);
});

/** The warnings about nodes, if the third one was created in that year. */
async function warnings(year: number): Promise<readonly string[]> {
  const items = [2001, 2001, year].map((created, at) => ({
    metadata: { name: `master${at + 1}`, creationTimestamp: `${created}-01-01T00:00:00Z` },
    status: {
      addresses: [{ type: 'InternalIP', address: `10.0.0.${at + 1}` }],
      conditions: [{ type: 'Ready', status: 'True' }],
    },
  }));
  const host = threeOf(made).respond(/\/api\/v1\/nodes$/, { ...ANSWER, body: JSON.stringify({ items }) });
  return (await findings(host)).filter(one => one.includes('joined'));
}

it('the check names the nodes that joined after the snapshot', async () => {
  expect(await warnings(2099)).toEqual([expect.stringMatching(/^warning: master3 joined/)]);
  expect(await warnings(2001)).toEqual([]);
});

it('the check says that it cannot name them if the time of the snapshot is unknown', async () => {
  const host = threeOf(made).answer(/^sh -c # Finds renewals/, '');
  expect(await findings(host)).toContainEqual(expect.stringContaining('not checked: which nodes joined'));
});

it('the plan says what to do about such nodes', async () => {
  const { notes } = await rollBackWork(threeOf(made), SNAPSHOT);
  expect(notes).toContainEqual(expect.stringMatching(/reboot .* joined after the snapshot/));
  expect(notes).toContainEqual(expect.stringMatching(/webhook .* flannel is not restarted/));
});
