import { beforeAll, describe, expect, it } from 'vitest';
import type { EtcdView } from '../../../source/cluster/etcd/view';
import { readRecord } from '../../../source/cluster/record/record';
import { examine } from '../../../source/diagnosis/examine';
import { stopMember, removeOldMember } from '../../../source/steps/masters/remove-old-member';
import { installed, type Installed } from './installed';
import { ReaddHost } from './readd-host';

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

/** The inputs of a step that removes master3's member, with master2 healthy or not. */
async function outgoing(healthy: boolean) {
  const host = new ReaddHost(made);
  const record = await readRecord(host);
  const [here, second, third] = record?.masters ?? [];
  if (record === undefined || here === undefined || second === undefined || third === undefined)
    throw new Error('no record');
  const pending = { recorded: third, master: third, outgoing: (await examine(host))?.members[2]?.id ?? '' };
  const shared = {
    settings: record.settings,
    here,
    healthyMasters: [here, second],
    addressChanges: new Map(),
  };
  const readd = { ...shared, unavailable: [], unavailableIds: [], alarms: [], pending: [pending] };
  if (!healthy) host.broken.add('master2');
  return { host, pending, readd };
}

const ofLearner = (view: EtcdView, id: string): EtcdView => ({
  ...view,
  members: (view.members ?? []).map(one => (one.id === id ? { ...one, learner: true } : one)),
});

describe('the quorum check before a member is removed', () => {
  it.each([
    ['a voter, while both others are healthy', true, false],
    ['a voter, while another one is not healthy', false, false],
    ['a learner, while both voters are healthy', true, true],
    ['a learner, while one of two voters is not healthy', false, true],
  ])('%s', async (_, healthy, learner) => {
    const { host, pending, readd } = await outgoing(healthy);
    const step = removeOldMember(readd, pending);
    const view = (await step.probe(host)) as EtcdView;
    const plan = () => step.plan(learner ? ofLearner(view, pending.outgoing) : view);
    if (healthy) expect(plan()).not.toEqual([]);
    else expect(plan).toThrow(/1 of 2 remaining voters would be healthy, and the quorum is 2/);
  });

  it('also runs before its etcd is stopped, as the member counts until it is removed', async () => {
    const { host, pending, readd } = await outgoing(false);
    const step = stopMember(readd, pending);
    const observed = await step.probe(host);
    expect(() => step.plan(observed)).toThrow(
      /1 of 3 remaining voters would be healthy, and the quorum is 2/,
    );
  });
});
