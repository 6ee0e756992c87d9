import { describe, expect, it } from 'vitest';
import { resetRecipe } from '../../../source/commands/reset/recipe';
import { loadSettings, NO_INPUTS } from '../../../source/inputs/load';
import { given } from '../../run/ports';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { departure } from './departure';
import { reset, ResetHost, resetSteps } from './reset-host';

/** master1, while the Node of that name and address has these IDs. */
function withNode(nodeInfo: object): ResetHost {
  return Object.assign(new ResetHost(), { nodeInfo })
    .put('/etc/machine-id', 'aa\n')
    .put('/sys/class/dmi/id/product_uuid', 'B1-B2\n')
    .respond(/v1\/nodes\/master1$/, answer({ metadata: { name: 'master1' }, status: { nodeInfo } }))
    .respond(/v1\/pods\?|persistentvolumes$/, answer({ items: [] }));
}

describe("reset, with a Node of this host's name and address", () => {
  it.each([
    ['this machine', { machineID: 'aa', systemUUID: 'b1-b2' }, false],
    ['a reinstalled host', { machineID: 'cc', systemUUID: 'b1-b2' }, true],
    ['a clone of the same image', { machineID: 'aa', systemUUID: 'd1-d2' }, true],
  ])('that is %s, leaves it: %j, %s', async (_, nodeInfo, stays) => {
    const host = withNode(nodeInfo);
    await reset(host);
    expect(host.nodes.includes('master1')).toBe(stays);
  });

  it.each([
    ['cc', true],
    ['aa', false],
  ])('of the machine %s, advises a reboot of the replacement: %s', async (machineID, advises) => {
    const host = withNode({ machineID });
    host.broken.add('master1');
    const findings = await departure({ unasked: true, acceptsLoss: true }).run(host);
    expect(findings.some(({ fix }) => fix?.includes('reboot that machine'))).toBe(advises);
  });

  it("does not stop the replacement's etcd when it continues an interrupted run", async () => {
    const host = withNode({ machineID: 'cc' });
    await apply(
      (await resetSteps(host)).filter(({ id }) => id === 'leave-turn'),
      host,
    );
    expect(host.turns.get('master1')).not.toBe('wait');
  });

  it.each([
    ['cc', true, false],
    ['aa', true, true],
    ['cc', false, true],
  ])(
    'of the machine %s, while etcd here is down (%s), removes the member: %s',
    async (machineID, isDown, removes) => {
      const host = withNode({ machineID });
      if (isDown) host.broken.add('master1');
      const loaded = await loadSettings({ ...NO_INPUTS, registry: 'optional' }, new FakeHost());
      if ('problems' in loaded) throw new Error(JSON.stringify(loaded.problems));
      const { stages } = await resetRecipe.work(loaded.settings, host, given);
      expect(stages).not.toEqual([]);
      expect(stages.some(({ steps }) => steps.some(({ id }) => id === 'leave-etcd'))).toBe(removes);
    },
  );
});
