import { beforeAll, describe, expect, it } from 'vitest';
import { stages } from '../../../source/commands/install';
import { Schedule } from '../../../source/engine/schedule';
import type { Stage } from '../../../source/engine/step';
import { factsFor, MINORS } from '../../../source/versions/table';
import { settings } from '../../inputs/load-settings';
import { MASTER } from './cluster-host';
import { recorded } from '../../diagnosis/recorded';
import { drawn, graphs } from './graph';

beforeAll(recorded);

describe('the order of steps', () => {
  // If it differs, read the difference, and accept it with `npx vitest run --project unit -u test/commands/install/graph.test.ts` only if all of it is meant.
  it('matches the approved graph', async () => {
    await expect(drawn(await graphs())).toMatchFileSnapshot('graph.approved.txt');
  });

  it('tells the runner where a restore replaces the lease, and where a reset has to release it', async () => {
    const marks = [...(await graphs()).values()]
      .flatMap(all => all.flatMap(({ steps }) => steps))
      .flatMap(({ id, lease }) => (lease === undefined ? [] : `${id} ${lease}`));
    expect([...new Set(marks)].sort()).toEqual(['restore-swap replaced', 'stop-kubelet left']);
  });

  it('has no cycle, and no dependency on a missing step', async () => {
    for (const [name, stages] of await graphs()) expect(() => new Schedule(stages), name).not.toThrow();
  });

  it("deploys tiller only when CLUSTER_DNS is taken, since tiller's Service gets any free address", async () => {
    const text = 'DOCKER_REGISTRY=10.0.0.5:5000\nTILLER=yes\nCLUSTER_DNS=10.96.0.53\n';
    expect(transitive(stages(await settings({ text }), MASTER)).get('tiller')).toContain('cluster-dns');
  });

  it('is the same in every version, even if a step in between does not exist', async () => {
    const minors = MINORS.filter(minor => factsFor(`${minor}.0`)?.severalMasters);
    const orders = await Promise.all(minors.map(async minor => [minor, await orderFor(minor)] as const));
    const most = new Map(orders.map(([, order]) => [order.size, order])).get(
      Math.max(...orders.map(([, { size }]) => size)),
    );
    for (const [minor, order] of orders) {
      const expected = [...order.keys()].map(id => [
        id,
        [...(most?.get(id) ?? [])].filter(one => order.has(one)),
      ]);
      expect(
        [...order].map(([id, before]) => [id, [...before]]),
        minor,
      ).toEqual(expected);
    }
  });
});

/** The steps of an installation of three masters by id, each with all that it directly or indirectly comes after. */
async function orderFor(minor: string): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const text = `DOCKER_REGISTRY=10.0.0.5:5000\nCONTAINER_RUNTIME=containerd\nTILLER=yes\nKUBE_VERSION=${minor}.0\n`;
  const inputs = { vip: '10.0.0.100', masters: 'master1,master2,master3', text };
  return transitive(stages(await settings(inputs), MASTER));
}

function transitive(all: readonly Stage[]): ReadonlyMap<string, ReadonlySet<string>> {
  const found = new Map<string, ReadonlySet<string>>();
  const steps = all.flatMap(stage => stage.steps);
  // A step comes after others only, so that each pass completes at least one.
  while (found.size < steps.length) {
    for (const { id, after } of steps) {
      if (after.some(one => !found.has(one))) continue;
      found.set(id, new Set(after.flatMap(one => [one, ...(found.get(one) ?? [])]).sort()));
    }
  }
  return new Map([...found].sort(([one], [other]) => one.localeCompare(other)));
}
