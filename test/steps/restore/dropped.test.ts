import { beforeAll, expect, it } from 'vitest';
import { listMembers } from '../../../source/cluster/etcd/view';
import { restoreStages } from '../../../source/steps/restore/stages';
import { findLivePeers } from '../../../source/snapshots/live-peers';
import { openInstaller } from '../../../source/run/installation';
import { withOverrides } from '../../../source/engine/host';
import { ETCD_MEMBER } from '../../../source/hosts/paths';
import type { Arguments, Recipe } from '../../../source/installer';
import { recorded, recordOf } from '../../diagnosis/recorded';
import { given, portsOn, recipeOf } from '../../run/ports';
import { RestoreHost, SNAPSHOT, withSnapshot } from './restore-host';

const DROPPED = { error: 'no answer within 5 s' };
const OTHERS = /\/\/10\.0\.0\.[2-5]:/;
const attempt = { id: '20261125T181553Z', source: SNAPSHOT, revision: 500, known: 900, own: ETCD_MEMBER };

beforeAll(recorded);

/** The restore on a master whose packets to the others are dropped. */
async function behindFirewall(args: Partial<Arguments>) {
  const record = recordOf(3);
  const host = withSnapshot(new RestoreHost(record))
    .respond(/:2379\/.*alarm$/, { error: 'connect ECONNREFUSED' })
    .respond(OTHERS, DROPPED);
  const recipe: Recipe = {
    ...recipeOf(),
    settings: () => Promise.resolve({ settings: record.settings }),
    work: async (_, reader) => {
      // As the diagnosis does.
      await findLivePeers(reader, record);
      return { stages: restoreStages(record, { id: SNAPSHOT }, { attempt }) };
    },
  };
  const { installer } = await openInstaller({ ...given, ...args }, recipe, portsOn(host));
  const timeouts = () => host.calls.map(({ what }) => what).filter(what => OTHERS.test(what));
  return { host, timeouts, plan: () => installer.plan(record.settings) };
}

it('--plan waits only once for each request that a firewall drops', async () => {
  const { plan, timeouts } = await behindFirewall({ planOnly: true });
  await plan();
  expect(timeouts()).toHaveLength(4);
});

it('the steps of a plan on the screens wait once, and the next plan finds a master that is back', async () => {
  const { host, plan, timeouts } = await behindFirewall({ output: 'screens' });
  await plan();
  // Only the first four requests are repeated.
  expect(timeouts()).toHaveLength(4 + 8);
  await plan();
  expect(timeouts()).toHaveLength(4 + 8 + 8);
  host.respond('https://10.0.0.2:2380/members', { status: 200, headers: {}, body: '[]', roundTripMs: 1 });
  await expect(plan()).rejects.toMatchObject({ report: { code: 'quorum-not-lost' } });
});

it('the other masters are asked for the members at the same time if the first does not answer', async () => {
  const record = recordOf(5);
  let [open, most] = [0, 0];
  const host = withOverrides(new RestoreHost(record), {
    request: async () => {
      most = Math.max(most, (open += 1));
      await Promise.resolve();
      open -= 1;
      return DROPPED;
    },
  });
  expect(await listMembers(host, record.masters)).toBeUndefined();
  expect(most).toBe(4);
});
