import { beforeAll, expect, it } from 'vitest';
import { addRecipe } from '../../../source/commands/masters/recipe';
import { apply } from '../../support/apply';
import { installed, type Installed } from '../readd/installed';
import { stepsOf, threeMasters } from './grow-host';

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

/** The steps that save and copy the snapshot before a fourth master is added, while the disks of some masters are full. */
async function saving(full: Set<string>) {
  const host = threeMasters(made)
    .answer(/^getent .*master4$/, '10.0.0.4 STREAM master4\n')
    .answer(
      ({ args }) => args[1]?.includes('Saves snapshots of etcd') === true && full.has(args.at(-2) ?? ''),
      ({ args }) => ({ code: 1, stderr: `not enough disk space in ${args.at(-2) ?? ''}\n` }),
    );
  const steps = await stepsOf(host, addRecipe, 'master4');
  return { host, steps: steps.filter(({ id }) => ['masters-save', 'masters-copy'].includes(id)) };
}

it('the snapshot is copied to a master that can take it, and only once', async () => {
  const full = new Set(['master2']);
  const { host, steps } = await saving(full);
  await apply(steps, host);
  expect([...host.copies].map(copy => copy.split(' ')[0])).toEqual(['master3']);
  full.clear();
  expect(await apply(steps, host)).toEqual([]);
});

it('if no master can take the snapshot, the failure has the cause for each, and the run can be continued', async () => {
  const full = new Set(['master2', 'master3']);
  const { host, steps } = await saving(full);
  await expect(apply(steps, host)).rejects.toThrow();
  const report = await steps[1]?.diagnose?.(host, { code: 'command-failed', message: 'sh failed' });
  expect(report?.message).toMatch(/disk space in master2.*disk space in master3/);
  expect(report?.hint).toMatch(/\/var\/lib\/etcd.*kubelet/);
  full.delete('master3');
  expect(await apply(steps, host)).toEqual(['masters-copy']);
});

it("the script is given each master's own pod, if the API lists it", async () => {
  const { host, steps } = await saving(new Set());
  await apply(steps.slice(0, 1), host);
  const items = ['master1', 'master3'].map(nodeName => ({
    metadata: { name: `on-${nodeName}` },
    spec: { nodeName },
  }));
  const given: Record<string, unknown> = {};
  host
    .respond(/pods\?.*install-masters/, {
      status: 200,
      headers: {},
      roundTripMs: 1,
      body: JSON.stringify({ items }),
    })
    .answer(/Saves snapshots of etcd/, ({ args, env }) => {
      given[args.at(-2) ?? ''] = env?.['MASTERS_POD'];
      return { code: 1 };
    });
  await steps[1]?.probe(host);
  expect(given).toEqual({ master2: '', master3: 'on-master3' });
});
